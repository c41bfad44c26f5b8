// Threads that write FUSE notifications. A write can block on a kernel lock that is released only after another notification, so none may
// queue behind a blocked one, as it would in libuv's fixed pool.
#include <sys/uio.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

#include "addon.h"
#include "errno_error.h"

namespace daos {
namespace {

constexpr std::chrono::seconds kNotifierIdleTime{1};

struct Notification {
  double id;
  std::vector<uint8_t> message;
  // One more byte follows, which the kernel cannot read.
  bool isTruncated;
};

// Invariant: while the queue is not empty, a thread is free to take from it, unless the system refuses new threads.
class Notifier : public std::enable_shared_from_this<Notifier> {
 public:
  explicit Notifier(int fd) : fd_(fd) {}

  void Open(Napi::Env env, const Napi::Function& onWritten) {
    // The finalizer also runs when the environment ends before `Close`.
    onWritten_ = Napi::ThreadSafeFunction::New(env, onWritten, "fuseNotifier", 0, 1, [self = shared_from_this()](Napi::Env) { self->Stop(); });
  }

  // False when it has no thread and cannot start one.
  bool Submit(Notification notification) {
    const std::lock_guard<std::mutex> lock(mutex_);
    EnsureFreeThread();
    if (threads_ == 0) return false;
    queue_.push_back(std::move(notification));
    changed_.notify_one();
    return true;
  }

  void Close() {
    if (Stop()) onWritten_.Release();
  }

 private:
  // Whether it was open.
  bool Stop() {
    const std::lock_guard<std::mutex> lock(mutex_);
    const bool wasOpen = isOpen_;
    isOpen_ = false;
    changed_.notify_all();
    return wasOpen;
  }

  // With the mutex held.
  void EnsureFreeThread() {
    if (threads_ > writing_) return;
    try {
      std::thread([self = shared_from_this()] { self->Work(); }).detach();
      threads_++;
    } catch (const std::system_error&) {
      // The queue waits for a thread that is writing.
    }
  }

  void Work() {
    std::unique_lock<std::mutex> lock(mutex_);
    while (changed_.wait_for(lock, kNotifierIdleTime, [this] { return !isOpen_ || !queue_.empty(); }) && isOpen_) {
      Notification notification = std::move(queue_.front());
      queue_.pop_front();
      writing_++;
      if (!queue_.empty()) EnsureFreeThread();
      lock.unlock();
      const iovec vectors[] = {{notification.message.data(), notification.message.size()}, {nullptr, 1}};
      const int error = writev(fd_, vectors, notification.isTruncated ? 2 : 1) < 0 ? errno : 0;
      lock.lock();
      writing_--;
      if (!isOpen_) break;
      onWritten_.NonBlockingCall([id = notification.id, error](Napi::Env env, Napi::Function onWritten) {
        onWritten.Call({Napi::Number::New(env, id), Napi::Number::New(env, error)});
      });
    }
    threads_--;
  }

  const int fd_;
  Napi::ThreadSafeFunction onWritten_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Notification> queue_;
  size_t threads_ = 0;
  size_t writing_ = 0;
  bool isOpen_ = true;
};

using NotifierHandle = Napi::External<std::shared_ptr<Notifier>>;

// fuseNotifierOpen(fd, onWritten): handle. `onWritten` gets the ID of each message, and 0 or the errno.
Napi::Value NotifierOpen(const Napi::CallbackInfo& info) {
  const auto notifier = std::make_shared<Notifier>(info[0].As<Napi::Number>().Int32Value());
  notifier->Open(info.Env(), info[1].As<Napi::Function>());
  return NotifierHandle::New(info.Env(), new std::shared_ptr<Notifier>(notifier), [](Napi::Env, std::shared_ptr<Notifier>* held) { delete held; });
}

// fuseNotifierSend(handle, id, message, isTruncated)
Napi::Value NotifierSend(const Napi::CallbackInfo& info) {
  const Napi::Uint8Array message = info[2].As<Napi::Uint8Array>();
  Notification notification{info[1].As<Napi::Number>().DoubleValue(),
                            std::vector<uint8_t>(message.Data(), message.Data() + message.ByteLength()), info[3].As<Napi::Boolean>().Value()};
  if (!(*info[0].As<NotifierHandle>().Data())->Submit(std::move(notification))) throw ErrnoError(info.Env(), EAGAIN, "pthread_create");
  return info.Env().Undefined();
}

// fuseNotifierClose(handle): queued messages are dropped, and not reported.
Napi::Value NotifierClose(const Napi::CallbackInfo& info) {
  (*info[0].As<NotifierHandle>().Data())->Close();
  return info.Env().Undefined();
}

}  // namespace

void InitFuseNotifier(Napi::Env env, Napi::Object exports) {
  exports.Set("fuseNotifierOpen", Napi::Function::New(env, NotifierOpen));
  exports.Set("fuseNotifierSend", Napi::Function::New(env, NotifierSend));
  exports.Set("fuseNotifierClose", Napi::Function::New(env, NotifierClose));
}

}  // namespace daos
