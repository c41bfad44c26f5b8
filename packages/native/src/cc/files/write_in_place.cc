// Files whose blocks stay theirs: on a file system that copies on write, bytes that are written again need new blocks, which it may
// not have.
#include <sys/ioctl.h>
#ifdef __linux__
#include <linux/fs.h>
#endif

#include "../addon.h"

namespace daos {
namespace {

// writeInPlace(fd): asks for that; true when the file system has such a choice. For an empty file.
Napi::Value WriteInPlace(const Napi::CallbackInfo& info) {
#if defined(FS_IOC_SETFLAGS) && defined(FS_NOCOW_FL)
  const int fd = info[0].As<Napi::Number>().Int32Value();
  int flags = 0;
  if (ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0) {
    flags |= FS_NOCOW_FL;
    return Napi::Boolean::New(info.Env(), ioctl(fd, FS_IOC_SETFLAGS, &flags) == 0);
  }
#endif
  return Napi::Boolean::New(info.Env(), false);
}

}  // namespace

void InitWriteInPlace(Napi::Env env, Napi::Object exports) {
  exports.Set("writeInPlace", Napi::Function::New(env, WriteInPlace));
}

}  // namespace daos
