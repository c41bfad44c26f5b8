// The kernel's end of a mount in user space: mounting, and the device over which requests and replies go. What they mean is in TypeScript.
#include <fcntl.h>
#include <linux/loop.h>
#include <sched.h>
#include <spawn.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <thread>
#include <vector>

#include "addon.h"
#include "errno_error.h"

extern char** environ;

namespace daos {
namespace {

int DeviceOf(const Napi::Value& value) { return value.As<Napi::Number>().Int32Value(); }

std::string TextOf(const Napi::Value& value) { return value.As<Napi::String>().Utf8Value(); }

void MakeNonBlocking(int fd) { fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK); }

// mount(2) in another working directory, without changing that of the process. Returns the errno.
int MountFrom(const std::string& cwd, const std::string& source, const std::string& directory, const std::string& type,
              unsigned long flags, const std::string& data) {
  int error = 0;
  std::thread([&] {
    if (!cwd.empty() && (unshare(CLONE_FS) != 0 || chdir(cwd.c_str()) != 0)) error = errno;
    if (error == 0 && mount(source.c_str(), directory.c_str(), type.c_str(), flags, data.c_str()) != 0) error = errno;
  }).join();
  return error;
}

// fuseMount(directory, source, type, flags, options, cwd): fd of the device. For the superuser. `cwd`: where a relative source is; may be "".
Napi::Value Mount(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  const int fd = open("/dev/fuse", O_RDWR | O_CLOEXEC);
  if (fd < 0) throw ErrnoError(env, errno, "open");
  const std::string data = "fd=" + std::to_string(fd) + "," + TextOf(info[4]);
  const unsigned long flags = info[3].As<Napi::Number>().Uint32Value();
  const int error = MountFrom(TextOf(info[5]), TextOf(info[1]), TextOf(info[0]), TextOf(info[2]), flags, data);
  if (error != 0) {
    close(fd);
    throw ErrnoError(env, error, "mount");
  }
  MakeNonBlocking(fd);
  return Napi::Number::New(env, fd);
}

// fuseLoopAttach(): { fd, path } of an empty loop device, which detaches itself when its last user closes it.
Napi::Value LoopAttach(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  const int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
  if (control < 0) throw ErrnoError(env, errno, "open");
  const int backing = memfd_create("daos", MFD_CLOEXEC);
  int error = backing < 0 ? errno : EBUSY;
  int fd = -1;
  std::string path;
  // EBUSY: another process has taken the free device first
  for (int attempts = 0; error == EBUSY && attempts < 16; attempts++) {
    path = "/dev/loop" + std::to_string(ioctl(control, LOOP_CTL_GET_FREE));
    fd = open(path.c_str(), O_RDWR | O_CLOEXEC);
    loop_info64 status{};
    status.lo_flags = LO_FLAGS_AUTOCLEAR;
    error = fd < 0 || ioctl(fd, LOOP_SET_FD, backing) != 0 ? errno : 0;
    if (error == 0 && ioctl(fd, LOOP_SET_STATUS64, &status) != 0) {
      error = errno;
      ioctl(fd, LOOP_CLR_FD);
    }
    if (error != 0 && fd >= 0) close(fd);
  }
  close(control);
  if (backing >= 0) close(backing);
  if (error != 0) throw ErrnoError(env, error, "ioctl");
  Napi::Object result = Napi::Object::New(env);
  result.Set("fd", fd);
  result.Set("path", path);
  return result;
}

// The descriptor that the helper sends over its socket, or -1.
int ReceiveFd(int from) {
  char byte;
  iovec vector{&byte, 1};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))];
  msghdr message{};
  message.msg_iov = &vector;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = sizeof control;
  ssize_t got;
  do {
    got = recvmsg(from, &message, MSG_CMSG_CLOEXEC);
  } while (got < 0 && errno == EINTR);
  const cmsghdr* header = got > 0 ? CMSG_FIRSTHDR(&message) : nullptr;
  if (header == nullptr || header->cmsg_type != SCM_RIGHTS) return -1;
  return *reinterpret_cast<const int*>(CMSG_DATA(header));
}

// fuseMountHelper(helper, directory, options): fd, or what the helper wrote to standard error when it refused.
Napi::Value MountHelper(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  int pair[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) throw ErrnoError(env, errno, "socketpair");
  const std::string helper = TextOf(info[0]);
  const std::string options = TextOf(info[2]);
  const std::string directory = TextOf(info[1]);
  char* const arguments[] = {const_cast<char*>(helper.c_str()), const_cast<char*>("-o"), const_cast<char*>(options.c_str()),
                             const_cast<char*>("--"), const_cast<char*>(directory.c_str()), nullptr};
  std::vector<char*> environment;
  std::string passed = "_FUSE_COMMFD=3";
  environment.push_back(&passed[0]);
  for (char** entry = environ; *entry != nullptr; entry++) environment.push_back(*entry);
  environment.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  const int messages = memfd_create("stderr", MFD_CLOEXEC);
  if (messages >= 0) posix_spawn_file_actions_adddup2(&actions, messages, STDERR_FILENO);
  posix_spawn_file_actions_adddup2(&actions, pair[0], 3);
  pid_t child;
  const int error = posix_spawnp(&child, helper.c_str(), &actions, nullptr, arguments, environment.data());
  posix_spawn_file_actions_destroy(&actions);
  close(pair[0]);
  if (error != 0) {
    close(pair[1]);
    close(messages);
    throw ErrnoError(env, error, "spawn");
  }
  const int fd = ReceiveFd(pair[1]);
  close(pair[1]);
  int status;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  char reason[1024];
  const ssize_t length = pread(messages, reason, sizeof reason, 0);
  close(messages);
  if (fd < 0) return Napi::String::New(env, reason, length < 0 ? 0 : length);
  MakeNonBlocking(fd);
  return Napi::Number::New(env, fd);
}

// fuseUnmount(directory): also while it is in use; it goes from the tree at once. For the superuser.
Napi::Value Unmount(const Napi::CallbackInfo& info) {
  if (umount2(TextOf(info[0]).c_str(), MNT_DETACH) != 0) throw ErrnoError(info.Env(), errno, "umount");
  return info.Env().Undefined();
}

// bindMount(source, directory, flags): mount(2) with MS_BIND. For the superuser.
Napi::Value BindMount(const Napi::CallbackInfo& info) {
  const unsigned long flags = MS_BIND | info[2].As<Napi::Number>().Uint32Value();
  const int error = MountFrom("", TextOf(info[0]), TextOf(info[1]), "", flags, "");
  if (error != 0) throw ErrnoError(info.Env(), error, "mount");
  return info.Env().Undefined();
}

// fuseReceive(fd, into): length of the next request, -1 when there is none now, 0 when the file system was unmounted
Napi::Value FuseReceive(const Napi::CallbackInfo& info) {
  Napi::Uint8Array into = info[1].As<Napi::Uint8Array>();
  ssize_t got;
  do {
    // ENOENT: the request was taken back while it was read
    got = read(DeviceOf(info[0]), into.Data(), into.ByteLength());
  } while (got < 0 && (errno == ENOENT || errno == EINTR));
  if (got < 0 && errno == ENODEV) return Napi::Number::New(info.Env(), 0);
  if (got < 0 && errno != EAGAIN) throw ErrnoError(info.Env(), errno, "read");
  return Napi::Number::New(info.Env(), static_cast<double>(got));
}

// fuseSend(fd, parts): 0, or the number of the error: ENOENT when nobody waits for the reply any more
Napi::Value FuseSend(const Napi::CallbackInfo& info) {
  const Napi::Array parts = info[1].As<Napi::Array>();
  std::vector<iovec> vectors(parts.Length());
  for (uint32_t i = 0; i < vectors.size(); i++) {
    const Napi::Uint8Array part = parts.Get(i).As<Napi::Uint8Array>();
    vectors[i] = {const_cast<uint8_t*>(part.Data()), part.ByteLength()};
  }
  ssize_t put;
  do {
    put = writev(DeviceOf(info[0]), vectors.data(), static_cast<int>(vectors.size()));
  } while (put < 0 && errno == EINTR);
  return Napi::Number::New(info.Env(), put < 0 ? errno : 0);
}

}  // namespace

void InitFuse(Napi::Env env, Napi::Object exports) {
  exports.Set("fuseMount", Napi::Function::New(env, Mount));
  exports.Set("fuseLoopAttach", Napi::Function::New(env, LoopAttach));
  exports.Set("fuseMountHelper", Napi::Function::New(env, MountHelper));
  exports.Set("bindMount", Napi::Function::New(env, BindMount));
  exports.Set("fuseUnmount", Napi::Function::New(env, Unmount));
  exports.Set("fuseReceive", Napi::Function::New(env, FuseReceive));
  exports.Set("fuseSend", Napi::Function::New(env, FuseSend));
}

}  // namespace daos
