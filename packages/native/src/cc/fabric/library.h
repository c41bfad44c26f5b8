// libfabric, loaded at first use so that the addon does not depend on it, and owners of its objects.
#pragma once
#include <dlfcn.h>
#include <napi.h>
#include <netdb.h>
#include <rdma/fabric.h>
#include <rdma/fi_cm.h>
#include <rdma/fi_errno.h>

#include <cstdlib>
#include <cstring>
#include <memory>
#include <string>

#include "../errno_error.h"

namespace daos::fabric {

// The few functions that libfabric exports. All others are inline, and call through its objects.
struct Library {
  Library() {
    // Otherwise a library that libfabric links replaces the process's signal handlers.
    setenv("IPATH_NO_BACKTRACE", "1", 0);
    // A cached registration keeps its key valid after it is closed.
    setenv("FI_MR_CACHE_MAX_COUNT", "0", 1);
    setenv("FI_MR_CACHE_MONITOR", "disabled", 1);
    void* library = dlopen("libfabric.so.1", RTLD_NOW);
    const auto find = [&](auto& function, const char* name) { return (reinterpret_cast<void*&>(function) = dlsym(library, name)) != nullptr; };
    if (library == nullptr || !find(getinfo, "fi_getinfo") || !find(dupinfo, "fi_dupinfo") || !find(freeinfo, "fi_freeinfo") ||
        !find(fabric, "fi_fabric") || !find(strerror, "fi_strerror")) {
      failure = dlerror();
    }
  }

  // Empty when it is loaded.
  std::string failure;
  decltype(&fi_getinfo) getinfo = nullptr;
  decltype(&fi_dupinfo) dupinfo = nullptr;
  decltype(&fi_freeinfo) freeinfo = nullptr;
  decltype(&fi_fabric) fabric = nullptr;
  decltype(&fi_strerror) strerror = nullptr;
};

inline const Library& Lib() {
  static const Library library;
  return library;
}

// Throws for a negative result. Most of libfabric's error numbers are the system's.
inline void Check(Napi::Env env, ssize_t result, const char* call) {
  if (result >= 0) return;
  if (-result < FI_ERRNO_OFFSET) throw ErrnoError(env, -result, call);
  throw Napi::Error::New(env, std::string(Lib().strerror(-result)) + ", " + call);
}

struct Release {
  void operator()(fi_info* info) const { Lib().freeinfo(info); }
  template <typename T>
  void operator()(T* object) const {
    fi_close(&object->fid);
  }
};

template <typename T>
using Owned = std::unique_ptr<T, Release>;

template <typename T, typename Create>
Owned<T> Open(Napi::Env env, const char* call, Create create) {
  T* object = nullptr;
  Check(env, create(&object), call);
  return Owned<T>(object);
}

struct Address {
  explicit Address(Napi::Object from)
      : provider(from.Get("provider").ToString()), host(from.Get("host").ToString()), port(from.Get("port").ToString()) {}

  std::string provider;
  std::string host;
  std::string port;
};

// Connected endpoints with ordered messages and RMA reads. `flags`: FI_SOURCE for a local address. For any thread.
inline int GetInfo(const Address& address, uint64_t flags, fi_info** out) {
  const Owned<fi_info> hints(Lib().dupinfo(nullptr));
  hints->caps = FI_MSG | FI_RMA | FI_SEND | FI_RECV | FI_READ | FI_REMOTE_READ;
  hints->mode = FI_RX_CQ_DATA;
  hints->ep_attr->type = FI_EP_MSG;
  hints->tx_attr->msg_order = hints->rx_attr->msg_order = FI_ORDER_SAS;
  hints->domain_attr->resource_mgmt = FI_RM_ENABLED;
  hints->domain_attr->threading = FI_THREAD_DOMAIN;
  hints->domain_attr->data_progress = FI_PROGRESS_MANUAL;
  hints->domain_attr->mr_mode = FI_MR_LOCAL | FI_MR_VIRT_ADDR | FI_MR_ALLOCATED | FI_MR_PROV_KEY;
  hints->fabric_attr->prov_name = strdup(address.provider.c_str());
  return Lib().getinfo(FI_VERSION(1, 11), address.host.c_str(), address.port.c_str(), flags, hints.get(), out);
}

inline Owned<fi_info> FindInfo(Napi::Object address, uint64_t flags) {
  return Open<fi_info>(address.Env(), "fi_getinfo", [&](auto out) { return GetInfo(Address(address), flags, out); });
}

inline std::shared_ptr<fid_fabric> OpenFabric(Napi::Env env, const fi_info& info) {
  return Open<fid_fabric>(env, "fi_fabric", [&](auto out) { return Lib().fabric(info.fabric_attr, out, nullptr); });
}

inline Owned<fid_eq> OpenEvents(Napi::Env env, fid_fabric* fabric) {
  fi_eq_attr attributes{};
  attributes.wait_obj = FI_WAIT_FD;
  return Open<fid_eq>(env, "fi_eq_open", [&](auto out) { return fi_eq_open(fabric, &attributes, out, nullptr); });
}

// Callers conclude from ECONNREFUSED that no engine runs at an address, so a listener's own rejection has to differ from that.
constexpr char kRejection[] = "DAOS";

inline bool IsRejection(const fi_eq_err_entry& error) {
  constexpr int kIbConsumerReject = 28;
  const bool is_marked = error.err_data_size >= sizeof kRejection && std::memcmp(error.err_data, kRejection, sizeof kRejection) == 0;
  return error.err == FI_ECONNREFUSED && (is_marked || std::abs(error.prov_errno) == kIbConsumerReject);
}

struct Event {
  // Negative: an error, or -FI_EAGAIN when the queue is empty and its descriptor will report the next event.
  int type;
  Owned<fi_info> request;
};

inline Event NextEvent(fid_fabric* fabric, fid_eq* queue) {
  // with space for the private data that a peer may attach
  alignas(fi_eq_cm_entry) char entry[sizeof(fi_eq_cm_entry) + 256];
  uint32_t type = 0;
  fid* waited = &queue->fid;
  ssize_t result;
  do {
    result = fi_eq_read(queue, &type, entry, sizeof entry, 0);
  } while (result == -FI_EAGAIN && fi_trywait(fabric, &waited, 1) == -FI_EAGAIN);
  if (result == -FI_EAVAIL) {
    fi_eq_err_entry error{};
    fi_eq_readerr(queue, &error, 0);
    result = error.err == 0 || error.err == FI_EAGAIN ? -FI_EIO : -std::abs(error.err);
    if (IsRejection(error)) result = -FI_EBUSY;
  }
  if (result < 0) return {static_cast<int>(result), nullptr};
  fi_info* request = nullptr;
  if (type == FI_CONNREQ) std::memcpy(&request, entry + offsetof(fi_eq_cm_entry, info), sizeof request);
  return {static_cast<int>(type), Owned<fi_info>(request)};
}

inline int DescriptorOf(Napi::Env env, fid* queue) {
  int descriptor = -1;
  Check(env, fi_control(queue, FI_GETWAIT, &descriptor), "fi_control");
  return descriptor;
}

// {host, port}
inline Napi::Object AddressOf(Napi::Env env, const void* address, size_t bytes) {
  char host[NI_MAXHOST] = "unknown";
  char port[NI_MAXSERV] = "0";
  getnameinfo(static_cast<const sockaddr*>(address), bytes, host, sizeof host, port, sizeof port, NI_NUMERICHOST | NI_NUMERICSERV);
  Napi::Object result = Napi::Object::New(env);
  result.Set("host", std::string(host));
  result.Set("port", std::atoi(port));
  return result;
}

}  // namespace daos::fabric
