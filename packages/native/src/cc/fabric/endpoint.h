// A connected endpoint with a domain and queues of its own. See `FabricEndpoint` in fabric.ts.
#pragma once
#include <rdma/fi_rma.h>

#include <algorithm>
#include <unordered_map>

#include "listener.h"

namespace daos::fabric {

class Endpoint : public Napi::ObjectWrap<Endpoint> {
 public:
  static Napi::Function Define(Napi::Env env) {
    return DefineClass(env, "FabricEndpoint",
                       {InstanceMethod<&Endpoint::Connect>("connect"), InstanceMethod<&Endpoint::TakeEvent>("nextEvent"),
                        InstanceMethod<&Endpoint::Register>("register"), InstanceMethod<&Endpoint::Expose>("expose"),
                        InstanceMethod<&Endpoint::Revoke>("revoke"), InstanceMethod<&Endpoint::Receive>("receive"),
                        InstanceMethod<&Endpoint::Send>("send"), InstanceMethod<&Endpoint::Read>("read"),
                        InstanceMethod<&Endpoint::Poll>("poll"), InstanceMethod<&Endpoint::MayWait>("mayWait"),
                        InstanceMethod<&Endpoint::Close>("close")});
  }

  explicit Endpoint(const Napi::CallbackInfo& call) : ObjectWrap(call), parts_(std::make_unique<Parts>()) {
    const Napi::Env env = call.Env();
    const Napi::Object origin = call[0].As<Napi::Object>();
    Parts& parts = *parts_;
    Listener* listener = origin.Has("provider") ? nullptr : Listener::Unwrap(origin);
    if (listener == nullptr) parts.info = FindInfo(origin, 0);
    fi_info* info = listener ? listener->request().get() : parts.info.get();
    if (info == nullptr) throw Napi::Error::New(env, "the listener has no connection request");
    info->tx_attr->size = info->rx_attr->size = kOperationsMax;
    parts.fabric = listener ? listener->fabric() : OpenFabric(env, *info);
    parts.events = OpenEvents(env, parts.fabric.get());
    parts.domain = Open<fid_domain>(env, "fi_domain", [&](auto out) { return fi_domain(parts.fabric.get(), info, out, nullptr); });
    fi_cq_attr queue{};
    queue.size = 2 * kOperationsMax;
    queue.format = FI_CQ_FORMAT_MSG;
    queue.wait_obj = FI_WAIT_FD;
    parts.completions = Open<fid_cq>(env, "fi_cq_open", [&](auto out) { return fi_cq_open(parts.domain.get(), &queue, out, nullptr); });
    if (listener) parts.info = std::move(listener->request());
    parts.endpoint = Open<fid_ep>(env, "fi_endpoint", [&](auto out) { return fi_endpoint(parts.domain.get(), info, out, nullptr); });
    Check(env, fi_ep_bind(parts.endpoint.get(), &parts.events->fid, 0), "fi_ep_bind");
    Check(env, fi_ep_bind(parts.endpoint.get(), &parts.completions->fid, FI_TRANSMIT | FI_RECV), "fi_ep_bind");
    Check(env, fi_enable(parts.endpoint.get()), "fi_enable");
    is_accepted_ = listener != nullptr;
    Napi::Object self = call.This().As<Napi::Object>();
    self.Set("eventFd", DescriptorOf(env, &parts.events->fid));
    self.Set("completionFd", DescriptorOf(env, &parts.completions->fid));
  }

 private:
  static constexpr size_t kOperationsMax = 32;

  // What a peer needs to read a region.
  struct RemoteKey {
    uint64_t address;
    uint64_t key;
  };

  struct Region {
    Napi::Reference<Napi::Uint8Array> keep;
    uint8_t* data;
    size_t bytes;
    Owned<fid_mr> registration;
  };

  // Destroyed from the last to the first: transfers stop before their memory is released.
  struct Parts {
    Owned<fi_info> info;
    std::shared_ptr<fid_fabric> fabric;
    Owned<fid_eq> events;
    Owned<fid_domain> domain;
    Owned<fid_cq> completions;
    std::unordered_map<int64_t, Region> regions;
    Owned<fid_ep> endpoint;
  };

  // The arguments (tag, region, offset, length) of an operation.
  struct Operation {
    fid_ep* endpoint;
    void* tag;
    uint8_t* data;
    size_t bytes;
    void* descriptor;
  };

  static int64_t Integer(Napi::Value value) { return value.As<Napi::Number>().Int64Value(); }

  static uint8_t* KeyBytes(Napi::Value value) {
    Napi::Uint8Array bytes = value.As<Napi::Uint8Array>();
    if (bytes.ByteLength() != sizeof(RemoteKey)) throw Napi::RangeError::New(value.Env(), "a remote key has 16 bytes");
    return bytes.Data();
  }

  Parts& Opened() {
    if (!parts_) throw Napi::Error::New(Env(), "the endpoint is closed");
    return *parts_;
  }

  void Connect(const Napi::CallbackInfo&) {
    fid_ep* endpoint = Opened().endpoint.get();
    if (is_accepted_) return Check(Env(), fi_accept(endpoint, nullptr, 0), "fi_accept");
    Check(Env(), fi_connect(endpoint, parts_->info->dest_addr, nullptr, 0), "fi_connect");
  }

  Napi::Value TakeEvent(const Napi::CallbackInfo&) {
    const Parts& parts = Opened();
    const int type = NextEvent(parts.fabric.get(), parts.events.get()).type;
    if (type == -FI_EAGAIN) return Env().Undefined();
    Check(Env(), type, "fi_eq_read");
    return Napi::String::New(Env(), type == FI_CONNECTED ? "connected" : "shutdown");
  }

  const Region& Add(Napi::Uint8Array memory, uint64_t access) {
    Parts& parts = Opened();
    // It is also the key where the provider chooses none, and is never used again.
    const int64_t id = ++last_region_;
    Owned<fid_mr> registration = Open<fid_mr>(Env(), "fi_mr_reg", [&](auto out) {
      return fi_mr_reg(parts.domain.get(), memory.Data(), memory.ByteLength(), access, 0, id, 0, out, nullptr);
    });
    return parts.regions.emplace(id, Region{Napi::Persistent(memory), memory.Data(), memory.ByteLength(), std::move(registration)}).first->second;
  }

  Napi::Value Register(const Napi::CallbackInfo& call) {
    Add(call[0].As<Napi::Uint8Array>(), FI_SEND | FI_RECV | FI_READ);
    return Napi::Number::New(Env(), last_region_);
  }

  Napi::Value Expose(const Napi::CallbackInfo& call) {
    uint8_t* out = KeyBytes(call[1]);
    const Region& region = Add(call[0].As<Napi::Uint8Array>(), FI_REMOTE_READ);
    const bool is_virtual = parts_->info->domain_attr->mr_mode & FI_MR_VIRT_ADDR;
    const RemoteKey key{is_virtual ? reinterpret_cast<uintptr_t>(region.data) : 0, fi_mr_key(region.registration.get())};
    std::memcpy(out, &key, sizeof key);
    return Napi::Number::New(Env(), last_region_);
  }

  void Revoke(const Napi::CallbackInfo& call) { Opened().regions.erase(Integer(call[0])); }

  Operation OperationOf(const Napi::CallbackInfo& call) {
    const Parts& parts = Opened();
    const auto found = parts.regions.find(Integer(call[1]));
    const size_t offset = Integer(call[2]);
    const size_t bytes = Integer(call[3]);
    if (found == parts.regions.end() || offset > found->second.bytes || bytes > found->second.bytes - offset) {
      throw Napi::RangeError::New(Env(), "the range is not registered");
    }
    const Region& region = found->second;
    return {parts.endpoint.get(), reinterpret_cast<void*>(Integer(call[0])), region.data + offset, bytes, fi_mr_desc(region.registration.get())};
  }

  void Receive(const Napi::CallbackInfo& call) {
    const Operation op = OperationOf(call);
    Check(Env(), fi_recv(op.endpoint, op.data, op.bytes, op.descriptor, 0, op.tag), "fi_recv");
  }

  void Send(const Napi::CallbackInfo& call) {
    const Operation op = OperationOf(call);
    Check(Env(), fi_send(op.endpoint, op.data, op.bytes, op.descriptor, 0, op.tag), "fi_send");
  }

  void Read(const Napi::CallbackInfo& call) {
    const Operation op = OperationOf(call);
    RemoteKey remote{};
    std::memcpy(&remote, KeyBytes(call[4]), sizeof remote);
    Check(Env(), fi_read(op.endpoint, op.data, op.bytes, op.descriptor, 0, remote.address + Integer(call[5]), remote.key, op.tag), "fi_read");
  }

  Napi::Value Poll(const Napi::CallbackInfo& call) {
    fid_cq* queue = Opened().completions.get();
    Napi::Uint32Array out = call[0].As<Napi::Uint32Array>();
    fi_cq_msg_entry entries[kOperationsMax];
    ssize_t count = fi_cq_read(queue, entries, std::min(kOperationsMax, out.ElementLength() / 2));
    if (count == -FI_EAGAIN) count = 0;
    if (count == -FI_EAVAIL) {
      fi_cq_err_entry error{};
      fi_cq_readerr(queue, &error, 0);
      // operations are canceled when their connection ends
      count = error.err == 0 || error.err == FI_ECANCELED ? -FI_ECONNRESET : -std::abs(error.err);
    }
    Check(Env(), count, "fi_cq_read");
    for (ssize_t i = 0; i < count; i++) {
      out[2 * i] = reinterpret_cast<uintptr_t>(entries[i].op_context);
      out[2 * i + 1] = entries[i].len;
    }
    return Napi::Number::New(Env(), count);
  }

  Napi::Value MayWait(const Napi::CallbackInfo&) {
    fid* queue = &Opened().completions->fid;
    const int result = fi_trywait(parts_->fabric.get(), &queue, 1);
    if (result != -FI_EAGAIN) Check(Env(), result, "fi_trywait");
    return Napi::Boolean::New(Env(), result == 0);
  }

  // Without fi_shutdown, which blocks in the TCP provider until the peer has taken what is buffered.
  void Close(const Napi::CallbackInfo&) { parts_.reset(); }

  std::unique_ptr<Parts> parts_;
  bool is_accepted_ = false;
  int64_t last_region_ = 0;
};

}  // namespace daos::fabric
