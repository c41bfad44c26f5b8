// Anonymous memory that two processes share. Its descriptor travels to a mailbox: a datagram socket with an abstract name.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "addon.h"
#include "errno_error.h"

namespace daos {
namespace {

// Closes its descriptor at the end of the scope.
class ScopedFd {
 public:
  explicit ScopedFd(int fd) : fd_(fd) {}
  ScopedFd(const ScopedFd&) = delete;
  ScopedFd& operator=(const ScopedFd&) = delete;
  ~ScopedFd() {
    if (fd_ >= 0) close(fd_);
  }
  int get() const { return fd_; }
  int release() {
    const int fd = fd_;
    fd_ = -1;
    return fd;
  }

 private:
  int fd_;
};

// Returns the length of the address.
socklen_t MailboxAddress(const Napi::Value& value, sockaddr_un* address) {
  const std::string name = value.As<Napi::String>().Utf8Value();
  if (name.size() >= sizeof address->sun_path) throw ErrnoError(value.Env(), ENAMETOOLONG, "bind");
  address->sun_family = AF_UNIX;
  address->sun_path[0] = '\0';
  memcpy(address->sun_path + 1, name.data(), name.size());
  return static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
}

int OpenDatagramSocket(Napi::Env env) {
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) throw ErrnoError(env, errno, "socket");
  return fd;
}

// Unmaps its memory when it is destroyed.
class SharedMapping {
 public:
  SharedMapping(void* memory, size_t length) : memory_(memory), length_(length) {}
  SharedMapping(const SharedMapping&) = delete;
  SharedMapping& operator=(const SharedMapping&) = delete;
  ~SharedMapping() { munmap(memory_, length_); }

 private:
  void* memory_;
  size_t length_;
};

// The buffer's object owns the mapping. The finalizer of its contents would run only in a later turn of the event loop, until which a peer
// could make this process exceed its limit of mappings.
Napi::ArrayBuffer MapSealed(Napi::Env env, int fd, size_t length) {
  void* memory = mmap(nullptr, length, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (memory == MAP_FAILED) throw ErrnoError(env, errno, "mmap");
  auto mapping = std::make_unique<SharedMapping>(memory, length);
  const Napi::ArrayBuffer buffer = Napi::ArrayBuffer::New(env, memory, length);
  const napi_finalize unmap = [](napi_env, void* owned, void*) { delete static_cast<SharedMapping*>(owned); };
  if (napi_wrap(env, buffer, mapping.get(), unmap, nullptr, nullptr) != napi_ok) throw Napi::Error::New(env);
  static_cast<void>(mapping.release());
  return buffer;
}

// mailboxOpen(name): fd
Napi::Value MailboxOpen(const Napi::CallbackInfo& info) {
  sockaddr_un address{};
  const socklen_t address_length = MailboxAddress(info[0], &address);
  ScopedFd mailbox(OpenDatagramSocket(info.Env()));
  if (bind(mailbox.get(), reinterpret_cast<sockaddr*>(&address), address_length) != 0) throw ErrnoError(info.Env(), errno, "bind");
  return Napi::Number::New(info.Env(), mailbox.release());
}

// memorySend(name, token, length): ArrayBuffer
Napi::Value MemorySend(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  sockaddr_un address{};
  const socklen_t address_length = MailboxAddress(info[0], &address);
  Napi::Uint8Array token = info[1].As<Napi::Uint8Array>();
  const int64_t length = info[2].As<Napi::Number>().Int64Value();

  const ScopedFd memory(memfd_create("daos", MFD_CLOEXEC | MFD_ALLOW_SEALING));
  const int fd = memory.get();
  if (fd < 0) throw ErrnoError(env, errno, "memfd_create");
  if (ftruncate(fd, length) != 0) throw ErrnoError(env, errno, "ftruncate");
  // An access beyond the end of a truncated file would end this process with SIGBUS.
  if (fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0) throw ErrnoError(env, errno, "fcntl");

  iovec vector{token.Data(), token.ByteLength()};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof fd)] = {};
  msghdr message{};
  message.msg_name = &address;
  message.msg_namelen = address_length;
  message.msg_iov = &vector;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = sizeof control;
  cmsghdr* header = CMSG_FIRSTHDR(&message);
  header->cmsg_level = SOL_SOCKET;
  header->cmsg_type = SCM_RIGHTS;
  header->cmsg_len = CMSG_LEN(sizeof fd);
  memcpy(CMSG_DATA(header), &fd, sizeof fd);
  const ScopedFd sender(OpenDatagramSocket(env));
  if (sendmsg(sender.get(), &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0) throw ErrnoError(env, errno, "sendmsg");
  return MapSealed(env, fd, static_cast<size_t>(length));
}

// Returns the first descriptor of the next datagram, or -1 if it has none.
int ReceiveDescriptor(Napi::Env env, int mailbox) {
  int fd = -1;
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof fd)] = {};
  msghdr message{};
  message.msg_control = control;
  // Without the padding, into which the kernel would put a second descriptor.
  message.msg_controllen = CMSG_LEN(sizeof fd);
  if (recvmsg(mailbox, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 0) throw ErrnoError(env, errno, "recvmsg");
  const cmsghdr* header = CMSG_FIRSTHDR(&message);
  if (header != nullptr && header->cmsg_level == SOL_SOCKET && header->cmsg_type == SCM_RIGHTS) memcpy(&fd, CMSG_DATA(header), sizeof fd);
  return fd;
}

// memoryReceive(mailbox, token, length): ArrayBuffer
Napi::Value MemoryReceive(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  const int mailbox = info[0].As<Napi::Number>().Int32Value();
  const Napi::Uint8Array token = info[1].As<Napi::Uint8Array>();
  const int64_t length = info[2].As<Napi::Number>().Int64Value();

  // Any process can send to the mailbox, so no descriptor is accepted before the token is checked.
  std::vector<uint8_t> text(token.ByteLength());
  const ssize_t got = recv(mailbox, text.data(), text.size(), MSG_DONTWAIT | MSG_PEEK | MSG_TRUNC);
  if (got < 0) throw ErrnoError(env, errno, "recv");
  if (static_cast<size_t>(got) != text.size() || memcmp(text.data(), token.Data(), text.size()) != 0) throw ErrnoError(env, EACCES, "recv");

  const ScopedFd memory(ReceiveDescriptor(env, mailbox));
  const int seals = fcntl(memory.get(), F_GET_SEALS);
  struct stat status {};
  if (seals < 0 || fstat(memory.get(), &status) != 0) throw ErrnoError(env, errno, "fcntl");
  if ((seals & F_SEAL_SHRINK) == 0 || status.st_size != length) throw ErrnoError(env, EINVAL, "fcntl");
  return MapSealed(env, memory.get(), static_cast<size_t>(length));
}

// memoryUnmap(buffer)
void MemoryUnmap(const Napi::CallbackInfo& info) {
  Napi::ArrayBuffer buffer = info[0].As<Napi::ArrayBuffer>();
  void* mapping = nullptr;
  if (napi_unwrap(info.Env(), buffer, &mapping) != napi_ok) return;
  buffer.Detach();
  if (napi_remove_wrap(info.Env(), buffer, &mapping) == napi_ok) delete static_cast<SharedMapping*>(mapping);
}

}  // namespace

void InitSharedMemory(Napi::Env env, Napi::Object exports) {
  exports.Set("mailboxOpen", Napi::Function::New(env, MailboxOpen));
  exports.Set("memorySend", Napi::Function::New(env, MemorySend));
  exports.Set("memoryReceive", Napi::Function::New(env, MemoryReceive));
  exports.Set("memoryUnmap", Napi::Function::New(env, MemoryUnmap));
}

}  // namespace daos
