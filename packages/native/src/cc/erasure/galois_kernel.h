// Sums of products in GF(2^8), as erasure codes need them.
#pragma once
#include <cstddef>
#include <cstdint>
#include <vector>

namespace daos {
// Byte i of target t becomes the sum of rows[t * sources.size() + s] times byte i of source s. Nothing overlaps.
void GaloisMultiply(const uint8_t* rows, const std::vector<const uint8_t*>& sources, const std::vector<uint8_t*>& targets,
                    size_t length);
}  // namespace daos
