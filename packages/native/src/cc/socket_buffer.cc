// Options of stream sockets that Node cannot set.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>

#include "addon.h"
#include "errno_error.h"

namespace daos {
namespace {

// setSendBuffer(fd, bytes): the size that the kernel granted
Napi::Value SetSendBuffer(const Napi::CallbackInfo& info) {
  const int fd = info[0].As<Napi::Number>().Int32Value();
  const int wanted = info[1].As<Napi::Number>().Int32Value();
  int granted = 0;
  socklen_t length = sizeof granted;
  if (setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &wanted, sizeof wanted) != 0 ||
      getsockopt(fd, SOL_SOCKET, SO_SNDBUF, &granted, &length) != 0) {
    throw ErrnoError(info.Env(), errno, "setsockopt");
  }
  return Napi::Number::New(info.Env(), granted);
}

// setUserTimeout(fd, ms)
void SetUserTimeout(const Napi::CallbackInfo& info) {
  const int fd = info[0].As<Napi::Number>().Int32Value();
  const unsigned int ms = info[1].As<Napi::Number>().Uint32Value();
  if (setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms) != 0) throw ErrnoError(info.Env(), errno, "setsockopt");
}

}  // namespace

void InitSocketBuffer(Napi::Env env, Napi::Object exports) {
  exports.Set("setSendBuffer", Napi::Function::New(env, SetSendBuffer));
  exports.Set("setUserTimeout", Napi::Function::New(env, SetUserTimeout));
}

}  // namespace daos
