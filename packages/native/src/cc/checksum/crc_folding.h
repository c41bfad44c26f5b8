// Shortens a message by carry-less multiplication to 16 bytes with the same CRC. For CRCs of 32 bits whose lowest bit comes first.
#pragma once
#if defined(__x86_64__)
#define DAOS_HAS_CRC_FOLDING 1

#include <immintrin.h>

#include <cstddef>
#include <cstdint>

namespace daos::folding {

constexpr size_t kBlockBytes = 16;
// Four vectors go side by side, since a multiplication takes several cycles.
constexpr size_t kNarrowBytes = 4 * sizeof(__m128i);
constexpr size_t kWideBytes = 4 * sizeof(__m512i);

inline const bool kHasNarrow = __builtin_cpu_supports("pclmul");
inline const bool kHasWide = kHasNarrow && __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("vpclmulqdq");

// The remainder of x^n.
constexpr uint32_t Power(uint32_t polynomial, size_t n) {
  uint32_t rest = 0x80000000;
  for (; n > 0; n--) rest = (rest & 1) ? (rest >> 1) ^ polynomial : rest >> 1;
  return rest;
}

// What the two halves of a block are multiplied by to stand so many bytes later. The instruction's product has 33 more powers of x.
template <uint32_t kPolynomial, size_t kBytes>
inline __m128i Factors() {
  constexpr uint32_t first = Power(kPolynomial, 8 * kBytes + 64 - 33);
  constexpr uint32_t second = Power(kPolynomial, 8 * kBytes - 33);
  return _mm_set_epi64x(second, first);
}

inline __m128i Load(const uint8_t* at) { return _mm_loadu_si128(reinterpret_cast<const __m128i*>(at)); }

#define DAOS_NARROW __attribute__((target("pclmul")))
#define DAOS_WIDE __attribute__((target("pclmul,avx512f,vpclmulqdq")))

DAOS_NARROW inline __m128i Onto(__m128i earlier, __m128i factors, __m128i later) {
  return _mm_clmulepi64_si128(earlier, factors, 0x00) ^ _mm_clmulepi64_si128(earlier, factors, 0x11) ^ later;
}

DAOS_WIDE inline __m512i Onto(__m512i earlier, __m512i factors, __m512i later) {
  return _mm512_clmulepi64_epi128(earlier, factors, 0x00) ^ _mm512_clmulepi64_epi128(earlier, factors, 0x11) ^ later;
}

// Makes one block of `count` that stand in a row, and of all whole blocks that are left behind them.
template <uint32_t kPolynomial>
DAOS_NARROW inline void Join(const __m128i* blocks, size_t count, const uint8_t*& data, size_t& length, uint8_t* out) {
  const __m128i factors = Factors<kPolynomial, kBlockBytes>();
  __m128i sum = blocks[0];
  for (size_t i = 1; i < count; i++) sum = Onto(sum, factors, blocks[i]);
  for (; length >= kBlockBytes; data += kBlockBytes, length -= kBlockBytes) sum = Onto(sum, factors, Load(data));
  _mm_storeu_si128(reinterpret_cast<__m128i*>(out), sum);
}

// Takes all whole blocks, of at least `kNarrowBytes`. `out` then has the remainder from 0 that they have from `crc`.
template <uint32_t kPolynomial>
DAOS_NARROW void Narrow(uint32_t crc, const uint8_t*& data, size_t& length, uint8_t (&out)[kBlockBytes]) {
  const __m128i factors = Factors<kPolynomial, kNarrowBytes>();
  __m128i sums[4];
  for (size_t i = 0; i < 4; i++) sums[i] = Load(data + i * kBlockBytes);
  sums[0] ^= _mm_cvtsi32_si128(static_cast<int>(crc));
  size_t at = kNarrowBytes;
  for (; at + kNarrowBytes <= length; at += kNarrowBytes) {
    for (size_t i = 0; i < 4; i++) sums[i] = Onto(sums[i], factors, Load(data + at + i * kBlockBytes));
  }
  data += at;
  length -= at;
  Join<kPolynomial>(sums, 4, data, length, out);
}

// As `Narrow`, of at least `kWideBytes`.
template <uint32_t kPolynomial>
DAOS_WIDE void Wide(uint32_t crc, const uint8_t*& data, size_t& length, uint8_t (&out)[kBlockBytes]) {
  constexpr size_t kVectorBytes = sizeof(__m512i);
  constexpr __mmask16 kAll = 0xffff;
  const __m512i factors = _mm512_maskz_broadcast_i32x4(kAll, Factors<kPolynomial, kWideBytes>());
  const __m512i next = _mm512_maskz_broadcast_i32x4(kAll, Factors<kPolynomial, kVectorBytes>());
  __m512i sums[4];
  for (size_t i = 0; i < 4; i++) sums[i] = _mm512_loadu_si512(data + i * kVectorBytes);
  sums[0] ^= _mm512_maskz_set1_epi32(1, static_cast<int>(crc));
  size_t at = kWideBytes;
  for (; at + kWideBytes <= length; at += kWideBytes) {
    for (size_t i = 0; i < 4; i++) sums[i] = Onto(sums[i], factors, _mm512_loadu_si512(data + at + i * kVectorBytes));
  }
  data += at;
  length -= at;
  __m128i blocks[4];
  _mm512_storeu_si512(blocks, Onto(Onto(Onto(sums[0], next, sums[1]), next, sums[2]), next, sums[3]));
  Join<kPolynomial>(blocks, 4, data, length, out);
}

#undef DAOS_NARROW
#undef DAOS_WIDE

}  // namespace daos::folding
#endif
