#include "../addon.h"
#include "digest_kernels.h"
#include "md5_kernel.h"

namespace daos {
namespace {

// Numbers of container property `cksum`.
enum Type : uint32_t { kCrc64 = 3, kSha1 = 4, kSha256 = 5, kAdler32 = 7 };

size_t StateWords(uint32_t type) {
  switch (type) {
    case kAdler32: return 1;
    case kCrc64: return 2;
    case kSha1: return kSha1Words * kMultiHashLanes;
    case kSha256: return kSha256Words * kMultiHashLanes;
    default: return 0;
  }
}

void Update(uint32_t type, uint32_t* state, const uint8_t* data, size_t length) {
  switch (type) {
    case kAdler32: state[0] = Adler32Sums(state[0], data, length); break;
    case kCrc64: {
      const uint64_t crc = Crc64Register(uint64_t{state[1]} << 32 | state[0], data, length);
      state[0] = static_cast<uint32_t>(crc);
      state[1] = static_cast<uint32_t>(crc >> 32);
      break;
    }
    case kSha1: MultiHashSha1(state, data, length / kMultiHashBlockBytes); break;
    default: MultiHashSha256(state, data, length / kMultiHashBlockBytes); break;
  }
}

// digestUpdate(type, state: Int32Array, data: Uint8Array): goes on from the state, in place.
void DigestUpdate(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  const uint32_t type = info[0].As<Napi::Number>().Uint32Value();
  Napi::Int32Array state = info[1].As<Napi::Int32Array>();
  const Napi::Uint8Array data = info[2].As<Napi::Uint8Array>();
  const size_t words = StateWords(type);
  if (words == 0) throw Napi::RangeError::New(env, "no such type of digest");
  if (state.ElementLength() != words) throw Napi::RangeError::New(env, "the state of this digest has another length");
  if ((type == kSha1 || type == kSha256) && data.ByteLength() % kMultiHashBlockBytes != 0) {
    throw Napi::RangeError::New(env, "a multi-hash takes whole blocks");
  }
  Update(type, reinterpret_cast<uint32_t*>(state.Data()), data.Data(), data.ByteLength());
}

// md5Update(states: Int32Array[], data: Uint8Array[], length): goes on from each state, in place, over the start of its data.
void Md5Update(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  const Napi::Array given_states = info[0].As<Napi::Array>();
  const Napi::Array given_data = info[1].As<Napi::Array>();
  const size_t length = info[2].As<Napi::Number>().Uint32Value();
  const uint32_t lanes = given_states.Length();
  if (lanes == 0 || lanes > kMd5LanesMax) throw Napi::RangeError::New(env, "MD5 takes one to three streams");
  if (length % kMd5BlockBytes != 0) throw Napi::RangeError::New(env, "MD5 takes whole blocks");
  uint32_t* states[kMd5LanesMax];
  const uint8_t* data[kMd5LanesMax];
  for (uint32_t lane = 0; lane < lanes; lane++) {
    Napi::Int32Array state = given_states.Get(lane).As<Napi::Int32Array>();
    const Napi::Uint8Array bytes = given_data.Get(lane).As<Napi::Uint8Array>();
    if (state.ElementLength() != kMd5Words) throw Napi::RangeError::New(env, "the state of this digest has another length");
    if (bytes.ElementLength() < length) throw Napi::RangeError::New(env, "the data is shorter than the length");
    states[lane] = reinterpret_cast<uint32_t*>(state.Data());
    data[lane] = bytes.Data();
  }
  if (lanes == 1) Md5Blocks<1>(states, data, length);
  else if (lanes == 2) Md5Blocks<2>(states, data, length);
  else Md5Blocks<kMd5LanesMax>(states, data, length);
}

}  // namespace

void InitDigest(Napi::Env env, Napi::Object exports) {
  exports.Set("digestUpdate", Napi::Function::New(env, DigestUpdate));
  exports.Set("md5Update", Napi::Function::New(env, Md5Update));
}

}  // namespace daos
