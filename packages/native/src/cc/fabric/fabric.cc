// The optional part of the addon: it is compiled where libfabric's headers are installed, and exports nothing elsewhere.
#include "../addon.h"

#if __has_include(<rdma/fabric.h>)
#include "endpoint.h"

namespace daos::fabric {
namespace {

// probe({provider, host, port}): throws unless the provider has a device with that local address
void Probe(const Napi::CallbackInfo& call) { FindInfo(call[0].As<Napi::Object>(), FI_SOURCE); }

class ResolveJob : public Napi::AsyncWorker {
 public:
  explicit ResolveJob(Napi::Object address) : AsyncWorker(address.Env()), address_(address), result_(address.Env()) {}

  Napi::Promise Start() {
    Queue();
    return result_.Promise();
  }

 private:
  void Execute() override {
    fi_info* info = nullptr;
    is_found_ = GetInfo(address_, 0, &info) == 0;
    if (is_found_) Lib().freeinfo(info);
  }

  void OnOK() override { result_.Resolve(Napi::Boolean::New(Env(), is_found_)); }

  Address address_;
  Napi::Promise::Deferred result_;
  bool is_found_ = false;
};

// resolve({provider, host, port}): Promise<boolean>
Napi::Value Resolve(const Napi::CallbackInfo& call) { return (new ResolveJob(call[0].As<Napi::Object>()))->Start(); }

// loadFabric(): {Listener, Endpoint, probe, resolve}
Napi::Value Load(const Napi::CallbackInfo& call) {
  const Napi::Env env = call.Env();
  if (!Lib().failure.empty()) throw Napi::Error::New(env, Lib().failure);
  Napi::Object result = Napi::Object::New(env);
  result.Set("Listener", Listener::Define(env));
  result.Set("Endpoint", Endpoint::Define(env));
  result.Set("probe", Napi::Function::New(env, Probe));
  result.Set("resolve", Napi::Function::New(env, Resolve));
  return result;
}

}  // namespace
}  // namespace daos::fabric

void daos::InitFabric(Napi::Env env, Napi::Object exports) { exports.Set("loadFabric", Napi::Function::New(env, fabric::Load)); }
#else
void daos::InitFabric(Napi::Env, Napi::Object) {}
#endif
