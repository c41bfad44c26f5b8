// CRC-32C (Castagnoli) and CRC-32 (IEEE) with what the processor has for them.
#pragma once
#include <cstddef>
#include <cstdint>

namespace daos {
// Continues `crc` (0 at the start) over `length` bytes.
uint32_t Crc32c(uint32_t crc, const uint8_t* data, size_t length);
// "sse4.2", "armv8" or "table".
const char* Crc32cImplementation();
// As `Crc32c`, with the polynomial of zlib.
uint32_t Crc32(uint32_t crc, const uint8_t* data, size_t length);
// False: it goes byte by byte here.
bool IsCrc32Fast();
}  // namespace daos
