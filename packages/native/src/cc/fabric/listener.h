// A passive endpoint: it takes connection requests. See `FabricListener` in fabric.ts.
#pragma once
#include "library.h"

namespace daos::fabric {

class Listener : public Napi::ObjectWrap<Listener> {
 public:
  static Napi::Function Define(Napi::Env env) {
    return DefineClass(env, "FabricListener", {InstanceMethod<&Listener::NextRequest>("nextRequest"), InstanceMethod<&Listener::Close>("close")});
  }

  explicit Listener(const Napi::CallbackInfo& call) : ObjectWrap(call) {
    const Napi::Env env = call.Env();
    info_ = FindInfo(call[0].As<Napi::Object>(), FI_SOURCE);
    fabric_ = OpenFabric(env, *info_);
    events_ = OpenEvents(env, fabric_.get());
    endpoint_ = Open<fid_pep>(env, "fi_passive_ep", [&](auto out) { return fi_passive_ep(fabric_.get(), info_.get(), out, nullptr); });
    Check(env, fi_pep_bind(endpoint_.get(), &events_->fid, 0), "fi_pep_bind");
    Check(env, fi_listen(endpoint_.get()), "fi_listen");
    sockaddr_storage address{};
    size_t bytes = sizeof address;
    Check(env, fi_getname(&endpoint_->fid, &address, &bytes), "fi_getname");
    Napi::Object self = call.This().As<Napi::Object>();
    self.Set("address", AddressOf(env, &address, bytes));
    self.Set("eventFd", DescriptorOf(env, &events_->fid));
  }

  ~Listener() override { Reject(); }

  const std::shared_ptr<fid_fabric>& fabric() const { return fabric_; }

  // The request that `nextRequest` has returned. It is rejected unless an endpoint moves it out.
  Owned<fi_info>& request() { return request_; }

 private:
  Napi::Value NextRequest(const Napi::CallbackInfo& call) {
    Reject();
    while (events_) {
      Event event = NextEvent(fabric_.get(), events_.get());
      if (event.type == -FI_EAGAIN) break;
      Check(call.Env(), event.type, "fi_eq_read");
      request_ = std::move(event.request);
      if (request_) return AddressOf(call.Env(), request_->dest_addr, request_->dest_addrlen);
    }
    return call.Env().Undefined();
  }

  void Close(const Napi::CallbackInfo&) {
    Reject();
    endpoint_.reset();
    events_.reset();
    fabric_.reset();
  }

  void Reject() {
    if (request_) fi_reject(endpoint_.get(), request_->handle, kRejection, sizeof kRejection);
    request_.reset();
  }

  Owned<fi_info> info_;
  std::shared_ptr<fid_fabric> fabric_;
  Owned<fid_eq> events_;
  Owned<fid_pep> endpoint_;
  Owned<fi_info> request_;
};

}  // namespace daos::fabric
