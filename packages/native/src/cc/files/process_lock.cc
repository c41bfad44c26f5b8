// Locks that keep other processes out, on a file or folder. The kernel gives a lock back when the process ends, however
// it ends, and knows nothing of process ids, which differ from one container to the next.
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "../addon.h"
#include "../errno_error.h"

namespace daos {
namespace {

// A lock belongs to an open file, so that threads would keep each other out: the process opens each file once.
class Registry {
 public:
  using Key = std::pair<dev_t, ino_t>;

  // Returns 0, or an error number and the system call that failed. EWOULDBLOCK: another process has it.
  int Take(const std::string& path, Key& key, const char*& syscall) {
    const std::lock_guard<std::mutex> guard(mutex_);
    const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) return Failed("open", syscall);
    struct stat found;
    if (fstat(fd, &found) != 0) return Close(fd, Failed("fstat", syscall));
    key = {found.st_dev, found.st_ino};
    const auto held = held_.find(key);
    if (held != held_.end()) {
      held->second.holders++;
      return Close(fd, 0);
    }
    while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
      if (errno != EINTR) return Close(fd, Failed("flock", syscall));
    }
    held_[key] = {fd, 1};
    return 0;
  }

  void Release(const Key& key) {
    const std::lock_guard<std::mutex> guard(mutex_);
    const auto held = held_.find(key);
    if (held == held_.end() || --held->second.holders > 0) return;
    close(held->second.fd);
    held_.erase(held);
  }

 private:
  struct Held {
    int fd;
    int holders;
  };

  static int Failed(const char* name, const char*& syscall) {
    syscall = name;
    return errno;
  }

  static int Close(int fd, int result) {
    close(fd);
    return result;
  }

  std::mutex mutex_;
  std::map<Key, Held> held_;
};

// Never destroyed: threads may end after the process began to exit.
Registry& TheRegistry() {
  static Registry* const registry = new Registry();
  return *registry;
}

// One thread's share of a lock. It goes with the thread, at the latest.
class Share {
 public:
  Share(napi_env env, Registry::Key key) : env_(env), key_(key) { napi_add_env_cleanup_hook(env_, AtEnd, this); }

  void Release() {
    if (!isHeld_) return;
    napi_remove_env_cleanup_hook(env_, AtEnd, this);
    GiveBack();
  }

  // The handle is gone without having been released: the lock stays until the thread ends.
  void Forget() {
    if (isHeld_) isForgotten_ = true;
    else delete this;
  }

 private:
  static void AtEnd(void* share) {
    auto* self = static_cast<Share*>(share);
    self->GiveBack();
    if (self->isForgotten_) delete self;
  }

  void GiveBack() {
    isHeld_ = false;
    TheRegistry().Release(key_);
  }

  napi_env env_;
  Registry::Key key_;
  bool isHeld_ = true;
  bool isForgotten_ = false;
};

// lockTake(path): handle. Throws EAGAIN when another process has it.
Napi::Value LockTake(const Napi::CallbackInfo& info) {
  Registry::Key key;
  const char* syscall = "";
  const int error = TheRegistry().Take(info[0].As<Napi::String>().Utf8Value(), key, syscall);
  if (error != 0) throw ErrnoError(info.Env(), error, syscall);
  auto* share = new Share(info.Env(), key);
  return Napi::External<Share>::New(info.Env(), share, [](Napi::Env, Share* gone) { gone->Forget(); });
}

// lockRelease(handle): nothing the second time.
void LockRelease(const Napi::CallbackInfo& info) { info[0].As<Napi::External<Share>>().Data()->Release(); }

}  // namespace

void InitProcessLock(Napi::Env env, Napi::Object exports) {
  exports.Set("lockTake", Napi::Function::New(env, LockTake));
  exports.Set("lockRelease", Napi::Function::New(env, LockRelease));
}

}  // namespace daos
