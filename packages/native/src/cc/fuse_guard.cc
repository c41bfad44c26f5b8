// The process that aborts a FUSE connection when its server dies; see fuse_connection.ts.
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "addon.h"
#include "errno_error.h"

namespace daos {
namespace {

// The mount API of Linux 5.2, which older headers lack. These numbers are the same on all architectures.
constexpr long kSysFsopen = 430;
constexpr long kSysFsconfig = 431;
constexpr long kSysFsmount = 432;
constexpr unsigned kFsCloexec = 1;
constexpr unsigned kFsconfigCreate = 6;

constexpr int kGuardAbortFd = 3;

// fuseOpenControl(name): a file of fusectl, open for writing, through a mount that is attached nowhere. For the superuser.
Napi::Value OpenFuseControl(const Napi::CallbackInfo& info) {
  const std::string name = info[0].As<Napi::String>().Utf8Value();
  const int context = syscall(kSysFsopen, "fusectl", kFsCloexec);
  if (context < 0) throw ErrnoError(info.Env(), errno, "fsopen");
  const bool is_created = syscall(kSysFsconfig, context, kFsconfigCreate, nullptr, nullptr, 0) == 0;
  const int root = is_created ? syscall(kSysFsmount, context, kFsCloexec, 0) : -1;
  const int fd = root < 0 ? -1 : openat(root, name.c_str(), O_WRONLY | O_CLOEXEC);
  const int error = errno;
  if (root >= 0) close(root);
  close(context);
  if (fd < 0) throw ErrnoError(info.Env(), error, root < 0 ? "fsmount" : "openat");
  return Napi::Number::New(info.Env(), fd);
}

// Runs between vfork and exec, so it makes only system calls. Returns when one fails.
void ExecGuard(const char* script, int input, int abort_file) {
  // signals for the server's terminal or process group must not end the guard first
  setsid();
  for (const int ignored : {SIGINT, SIGTERM, SIGHUP}) signal(ignored, SIG_IGN);
  signal(SIGUSR1, SIG_DFL);
  if (prctl(PR_SET_PDEATHSIG, SIGUSR1) != 0 || chdir("/") != 0) return;
  const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
  if (dup2(input, STDIN_FILENO) < 0 || dup2(null, STDOUT_FILENO) < 0 || dup2(null, STDERR_FILENO) < 0) return;
  if (dup2(abort_file, kGuardAbortFd) < 0 || fcntl(kGuardAbortFd, F_SETFD, 0) != 0) return;
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  char* const environment[] = {nullptr};
  execle("/bin/sh", "fuse-guard", "-c", script, static_cast<char*>(nullptr), environment);
}

// The guard's process ID, or a negative errno. posix_spawn cannot set a parent-death signal.
pid_t SpawnGuard(const char* script, int input, int abort_file) {
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  volatile int error = 0;
  const pid_t pid = vfork();
  if (pid == 0) {
    ExecGuard(script, input, abort_file);
    error = errno;
    _exit(127);
  }
  if (pid < 0) error = errno;
  else if (error != 0) waitpid(pid, nullptr, 0);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return error == 0 ? pid : -error;
}

// fuseGuardStart(script, abortFd): { pid, pipe }
Napi::Value StartGuard(const Napi::CallbackInfo& info) {
  const std::string script = info[0].As<Napi::String>().Utf8Value();
  const int abort_file = info[1].As<Napi::Number>().Int32Value();
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) throw ErrnoError(info.Env(), errno, "pipe");
  const pid_t pid = SpawnGuard(script.c_str(), ends[0], abort_file);
  close(ends[0]);
  if (pid < 0) {
    close(ends[1]);
    throw ErrnoError(info.Env(), -pid, "spawn /bin/sh");
  }
  Napi::Object guard = Napi::Object::New(info.Env());
  guard.Set("pid", pid);
  guard.Set("pipe", ends[1]);
  return guard;
}

// fuseGuardStop(pid, pipe): returns when the guard has aborted the connection and exited, or is stopped
Napi::Value StopGuard(const Napi::CallbackInfo& info) {
  close(info[1].As<Napi::Number>().Int32Value());
  while (waitpid(info[0].As<Napi::Number>().Int32Value(), nullptr, WUNTRACED) < 0 && errno == EINTR) {
  }
  return info.Env().Undefined();
}

}  // namespace

void InitFuseGuard(Napi::Env env, Napi::Object exports) {
  exports.Set("fuseOpenControl", Napi::Function::New(env, OpenFuseControl));
  exports.Set("fuseGuardStart", Napi::Function::New(env, StartGuard));
  exports.Set("fuseGuardStop", Napi::Function::New(env, StopGuard));
}

}  // namespace daos
