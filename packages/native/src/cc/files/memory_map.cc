// Files as memory that processes share: what one writes there, others see, also after its end.
#include <sys/mman.h>

#include <cerrno>

#include "../addon.h"
#include "../errno_error.h"

namespace daos {
namespace {

// map(fd, length): ArrayBuffer
Napi::Value Map(const Napi::CallbackInfo& info) {
  const int fd = info[0].As<Napi::Number>().Int32Value();
  const auto length = static_cast<size_t>(info[1].As<Napi::Number>().Int64Value());
  void* memory = mmap(nullptr, length, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (memory == MAP_FAILED) throw ErrnoError(info.Env(), errno, "mmap");
  return Napi::ArrayBuffer::New(info.Env(), memory, length, [length](Napi::Env, void* mapped) { munmap(mapped, length); });
}

}  // namespace

void InitMemoryMap(Napi::Env env, Napi::Object exports) { exports.Set("map", Napi::Function::New(env, Map)); }

}  // namespace daos
