// Places in files, as JavaScript gives them.
#pragma once
#include <napi.h>
#include <sys/types.h>

#include <cmath>
#include <limits>

namespace daos {

constexpr double kOffsetMax = 9007199254740991.0;  // Number.MAX_SAFE_INTEGER

// A negative number, or one that is not whole, becomes an offset that the kernel refuses (EINVAL), as it does those behind it: -1
// would be the current position to io_uring and preadv2.
inline off_t FileOffset(const Napi::Value& value) {
  const double offset = value.As<Napi::Number>().DoubleValue();
  const bool valid = offset >= 0 && offset <= kOffsetMax && std::trunc(offset) == offset;
  return valid ? static_cast<off_t>(offset) : std::numeric_limits<off_t>::min();
}

}  // namespace daos
