#include "galois_kernel.h"

#include <algorithm>

#if defined(__x86_64__)
#include <immintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

// Vectors never cross a call (everything is inlined), so their calling convention is no matter.
#pragma GCC diagnostic ignored "-Wpsabi"

namespace daos {
namespace {

constexpr unsigned kModulus = 0x11d;  // x^8 + x^4 + x^3 + x^2 + 1

uint8_t Times(unsigned a, unsigned b) {
  unsigned product = 0;
  for (; b > 0; b >>= 1) {
    if (b & 1) product ^= a;
    a = a & 0x80 ? (a << 1) ^ kModulus : a << 1;
  }
  return static_cast<uint8_t>(product);
}

// The products of a coefficient with what the lower and the upper half of a byte stand for: their sum is that of the byte.
struct Products {
  uint8_t low[16];
  uint8_t high[16];

  explicit Products(uint8_t coefficient) {
    for (unsigned half = 0; half < 16; half++) {
      low[half] = Times(coefficient, half);
      high[half] = Times(coefficient, half << 4);
    }
  }
};

// Targets that are made in one pass over the sources; more would not stay in registers.
constexpr size_t kTargetsMax = 4;

#if defined(__x86_64__)
#define DAOS_GALOIS_TARGET __attribute__((target("avx2")))
#define DAOS_GALOIS_INLINE DAOS_GALOIS_TARGET inline __attribute__((always_inline))
using Bytes = __m256i;
DAOS_GALOIS_INLINE Bytes Load(const uint8_t* at) { return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(at)); }
DAOS_GALOIS_INLINE void Store(uint8_t* at, Bytes x) { _mm256_storeu_si256(reinterpret_cast<__m256i*>(at), x); }
DAOS_GALOIS_INLINE Bytes LowHalves(Bytes x) { return _mm256_and_si256(x, _mm256_set1_epi8(0x0f)); }
DAOS_GALOIS_INLINE Bytes HighHalves(Bytes x) { return LowHalves(_mm256_srli_epi16(x, 4)); }
DAOS_GALOIS_INLINE Bytes LookUp(const uint8_t* table, Bytes halves) {
  return _mm256_shuffle_epi8(_mm256_broadcastsi128_si256(_mm_loadu_si128(reinterpret_cast<const __m128i*>(table))), halves);
}
const bool kHasVectors = __builtin_cpu_supports("avx2");
#elif defined(__aarch64__)
#define DAOS_GALOIS_TARGET
#define DAOS_GALOIS_INLINE inline __attribute__((always_inline))
using Bytes = uint8x16_t;
DAOS_GALOIS_INLINE Bytes Load(const uint8_t* at) { return vld1q_u8(at); }
DAOS_GALOIS_INLINE void Store(uint8_t* at, Bytes x) { vst1q_u8(at, x); }
DAOS_GALOIS_INLINE Bytes LowHalves(Bytes x) { return vandq_u8(x, vdupq_n_u8(0x0f)); }
DAOS_GALOIS_INLINE Bytes HighHalves(Bytes x) { return vshrq_n_u8(x, 4); }
DAOS_GALOIS_INLINE Bytes LookUp(const uint8_t* table, Bytes halves) { return vqtbl1q_u8(vld1q_u8(table), halves); }
const bool kHasVectors = true;
#endif

#ifdef DAOS_GALOIS_TARGET
// Makes the bytes that fill whole vectors; the result is how many.
template <size_t kTargets>
DAOS_GALOIS_TARGET size_t MultiplyVectors(const Products* products, const std::vector<const uint8_t*>& sources, uint8_t* const* targets,
                                          size_t length) {
  const size_t count = sources.size();
  size_t at = 0;
  for (; at + sizeof(Bytes) <= length; at += sizeof(Bytes)) {
    Bytes sums[kTargets] = {};
    for (size_t s = 0; s < count; s++) {
      const Bytes x = Load(sources[s] + at);
      const Bytes low = LowHalves(x);
      const Bytes high = HighHalves(x);
      for (size_t t = 0; t < kTargets; t++) {
        const Products& product = products[t * count + s];
        sums[t] ^= LookUp(product.low, low) ^ LookUp(product.high, high);
      }
    }
    for (size_t t = 0; t < kTargets; t++) Store(targets[t] + at, sums[t]);
  }
  return at;
}

size_t MultiplyVectors(size_t target_count, const Products* products, const std::vector<const uint8_t*>& sources,
                       uint8_t* const* targets, size_t length) {
  if (!kHasVectors) return 0;
  switch (target_count) {
    case 1: return MultiplyVectors<1>(products, sources, targets, length);
    case 2: return MultiplyVectors<2>(products, sources, targets, length);
    case 3: return MultiplyVectors<3>(products, sources, targets, length);
    default: return MultiplyVectors<kTargetsMax>(products, sources, targets, length);
  }
}
#else
size_t MultiplyVectors(size_t, const Products*, const std::vector<const uint8_t*>&, uint8_t* const*, size_t) { return 0; }
#endif

}  // namespace

void GaloisMultiply(const uint8_t* rows, const std::vector<const uint8_t*>& sources, const std::vector<uint8_t*>& targets,
                    size_t length) {
  const size_t count = sources.size();
  const std::vector<Products> products(rows, rows + targets.size() * count);
  for (size_t first = 0; first < targets.size(); first += kTargetsMax) {
    const size_t target_count = std::min(kTargetsMax, targets.size() - first);
    const Products* const of_targets = products.data() + first * count;
    const size_t done = MultiplyVectors(target_count, of_targets, sources, targets.data() + first, length);
    for (size_t t = 0; t < target_count; t++) {
      for (size_t at = done; at < length; at++) {
        uint8_t sum = 0;
        for (size_t s = 0; s < count; s++) {
          const Products& product = of_targets[t * count + s];
          sum ^= product.low[sources[s][at] & 0x0f] ^ product.high[sources[s][at] >> 4];
        }
        targets[first + t][at] = sum;
      }
    }
  }
}

}  // namespace daos
