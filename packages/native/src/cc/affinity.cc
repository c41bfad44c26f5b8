#include <sched.h>

#include <cerrno>
#include <vector>

#include "addon.h"
#include "errno_error.h"

namespace daos {
namespace {

// The largest CONFIG_NR_CPUS. One cpu_set_t holds only 1,024.
constexpr size_t kCpusMax = 8192;

// setAffinity(threadId, cpus)
void SetAffinity(const Napi::CallbackInfo& info) {
  const pid_t thread = info[0].As<Napi::Number>().Int32Value();
  const Napi::Array cpus = info[1].As<Napi::Array>();
  std::vector<cpu_set_t> mask(kCpusMax / CPU_SETSIZE);
  const size_t bytes = mask.size() * sizeof(cpu_set_t);
  for (uint32_t i = 0; i < cpus.Length(); i++) {
    const uint32_t cpu = cpus.Get(i).As<Napi::Number>().Uint32Value();
    CPU_SET_S(cpu, bytes, mask.data());
  }
  if (sched_setaffinity(thread, bytes, mask.data()) != 0) throw ErrnoError(info.Env(), errno, "sched_setaffinity");
}

}  // namespace

void InitAffinity(Napi::Env env, Napi::Object exports) { exports.Set("setAffinity", Napi::Function::New(env, SetAffinity)); }

}  // namespace daos
