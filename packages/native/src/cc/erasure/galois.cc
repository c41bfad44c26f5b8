#include <optional>

#include "../addon.h"
#include "galois_kernel.h"

namespace daos {
namespace {

// Where the bytes of each array of a list are. All of them have `length` bytes, which the first one of all says.
template <typename Byte>
std::vector<Byte*> BytesOf(const Napi::Value& list, std::optional<size_t>& length) {
  const Napi::Array arrays = list.As<Napi::Array>();
  std::vector<Byte*> bytes;
  bytes.reserve(arrays.Length());
  for (uint32_t i = 0; i < arrays.Length(); i++) {
    Napi::Uint8Array array = Napi::Value(arrays[i]).As<Napi::Uint8Array>();
    if (array.ByteLength() != length.value_or(array.ByteLength())) throw Napi::RangeError::New(list.Env(), "the cells differ in length");
    length = array.ByteLength();
    bytes.push_back(array.Data());
  }
  return bytes;
}

// galoisMultiply(rows: Uint8Array, sources: Uint8Array[], targets: Uint8Array[])
void Multiply(const Napi::CallbackInfo& info) {
  const Napi::Uint8Array rows = info[0].As<Napi::Uint8Array>();
  std::optional<size_t> length;
  const std::vector<const uint8_t*> sources = BytesOf<const uint8_t>(info[1], length);
  const std::vector<uint8_t*> targets = BytesOf<uint8_t>(info[2], length);
  if (rows.ByteLength() != sources.size() * targets.size()) {
    throw Napi::RangeError::New(info.Env(), "there must be a coefficient for each source of each target");
  }
  GaloisMultiply(rows.Data(), sources, targets, length.value_or(0));
}

}  // namespace

void InitGalois(Napi::Env env, Napi::Object exports) {
  exports.Set("galoisMultiply", Napi::Function::New(env, Multiply));
}

}  // namespace daos
