// The optional part of the addon: it is compiled where libfabric's headers are installed, and exports nothing elsewhere.
#include "../addon.h"

#if __has_include(<rdma/fabric.h>)
#include "endpoint.h"

namespace daos::fabric {
namespace {

// probe({provider, host, port}): throws unless the provider has a device with that local address
void Probe(const Napi::CallbackInfo& call) { FindInfo(call[0].As<Napi::Object>(), FI_SOURCE); }

// loadFabric(): {Listener, Endpoint, probe}
Napi::Value Load(const Napi::CallbackInfo& call) {
  const Napi::Env env = call.Env();
  if (!Lib().failure.empty()) throw Napi::Error::New(env, Lib().failure);
  Napi::Object result = Napi::Object::New(env);
  result.Set("Listener", Listener::Define(env));
  result.Set("Endpoint", Endpoint::Define(env));
  result.Set("probe", Napi::Function::New(env, Probe));
  return result;
}

}  // namespace
}  // namespace daos::fabric

void daos::InitFabric(Napi::Env env, Napi::Object exports) { exports.Set("loadFabric", Napi::Function::New(env, fabric::Load)); }
#else
void daos::InitFabric(Napi::Env, Napi::Object) {}
#endif
