// MD5 (RFC 1321) of several streams at once. Each step of a stream waits for the one before, so one stream leaves most of a core's
// execution units idle, and three take little longer than one. Vector registers gain only with more than four streams.
#pragma once
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace daos {

constexpr size_t kMd5Words = 4;
constexpr size_t kMd5BlockBytes = 64;
// The states of more do not fit into the registers of x86-64.
constexpr size_t kMd5LanesMax = 3;

// floor(2^32 * abs(sin(step + 1)))
constexpr uint32_t kMd5Sines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
    0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
    0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
    0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
    0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
    0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
};
constexpr int kMd5Shifts[4][4] = {{7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};

// Section 3.4. The four words change roles from step to step.
inline __attribute__((always_inline)) void Md5Step(int step, uint32_t* words, const uint8_t* block) {
  uint32_t& a = words[(64 - step) & 3];
  const uint32_t b = words[(65 - step) & 3], c = words[(66 - step) & 3], d = words[(67 - step) & 3];
  const int round = step / 16;
  const int index = (round == 0 ? step : round == 1 ? 5 * step + 1 : round == 2 ? 3 * step + 5 : 7 * step) & 15;
  uint32_t input;
  std::memcpy(&input, block + 4 * index, sizeof input);
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
  input = __builtin_bswap32(input);
#endif
  a += input + kMd5Sines[step];
  // `b` is the result of the previous step, so it is used last.
  if (round == 0) a += d ^ (b & (c ^ d));
  else if (round == 1) a = (a + (c & ~d)) + (b & d);
  else if (round == 2) a += b ^ (c ^ d);
  else a += c ^ (b | ~d);
  const int shift = kMd5Shifts[round][step & 3];
  a = b + ((a << shift) | (a >> (32 - shift)));
}

// Goes on from each of `states` over `length` bytes of its `data`, which are whole blocks.
template <size_t kLanes>
void Md5Blocks(uint32_t* const* states, const uint8_t* const* data, size_t length) {
  uint32_t sums[kLanes][kMd5Words];
  for (size_t lane = 0; lane < kLanes; lane++) std::memcpy(sums[lane], states[lane], sizeof sums[lane]);
  for (size_t at = 0; at < length; at += kMd5BlockBytes) {
    uint32_t words[kLanes][kMd5Words];
    for (size_t lane = 0; lane < kLanes; lane++) {
      for (size_t i = 0; i < kMd5Words; i++) words[lane][i] = sums[lane][i];
    }
#pragma GCC unroll 64
    for (int step = 0; step < 64; step++) {
#pragma GCC unroll 3
      for (size_t lane = 0; lane < kLanes; lane++) Md5Step(step, words[lane], data[lane] + at);
    }
    for (size_t lane = 0; lane < kLanes; lane++) {
      for (size_t i = 0; i < kMd5Words; i++) sums[lane][i] += words[lane][i];
    }
  }
  for (size_t lane = 0; lane < kLanes; lane++) std::memcpy(states[lane], sums[lane], sizeof sums[lane]);
}

}  // namespace daos
