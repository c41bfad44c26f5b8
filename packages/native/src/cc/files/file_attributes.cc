// What a file has besides its bytes, and Node.js does not reach: extended attributes, holes, times to the nanosecond. Symlinks
// are not followed. All of it is in the inode, which the caller has just read.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/xattr.h>
#endif

#include <cerrno>
#include <string>
#include <vector>

#include "../addon.h"
#include "../errno_error.h"
#include "file_offset.h"

namespace daos {
namespace {

// Paths and attribute names come as bytes: they need not be UTF-8.
std::string Text(const Napi::Value& value) {
  const Napi::Uint8Array bytes = value.As<Napi::Uint8Array>();
  return std::string(reinterpret_cast<const char*>(bytes.Data()), bytes.ByteLength());
}

#ifdef __linux__

// Calls `get(buffer, size)`, which tells the size that it needs when it is given none, until the buffer is large enough:
// what is read may grow in between. Returns 0 or an error number.
template <typename Get>
int ReadAll(std::vector<char>& into, Get get) {
  for (;;) {
    const ssize_t needed = get(nullptr, 0);
    if (needed < 0) return errno;
    into.resize(static_cast<size_t>(needed));
    if (needed == 0) return 0;
    const ssize_t got = get(into.data(), into.size());
    if (got >= 0) {
      into.resize(static_cast<size_t>(got));
      return 0;
    }
    if (errno != ERANGE) return errno;
  }
}

// xattrList(path): names
Napi::Value XattrList(const Napi::CallbackInfo& info) {
  const std::string path = Text(info[0]);
  std::vector<char> names;
  const int failed = ReadAll(names, [&](char* data, size_t size) { return llistxattr(path.c_str(), data, size); });
  if (failed != 0) throw ErrnoError(info.Env(), failed, "llistxattr");
  Napi::Array list = Napi::Array::New(info.Env());
  for (size_t at = 0; at < names.size();) {
    const std::string name(names.data() + at);
    list.Set(list.Length(), Napi::Buffer<char>::Copy(info.Env(), name.data(), name.size()));
    at += name.size() + 1;
  }
  return list;
}

// xattrGet(path, name, mayBeAbsent): value
Napi::Value XattrGet(const Napi::CallbackInfo& info) {
  const std::string path = Text(info[0]);
  const std::string name = Text(info[1]);
  std::vector<char> value;
  const int failed =
      ReadAll(value, [&](char* data, size_t size) { return lgetxattr(path.c_str(), name.c_str(), data, size); });
  if (failed == ENODATA && info[2].ToBoolean().Value()) return info.Env().Undefined();
  if (failed != 0) throw ErrnoError(info.Env(), failed, "lgetxattr");
  return Napi::Buffer<char>::Copy(info.Env(), value.data(), value.size());
}

// xattrSet(path, name, value)
void XattrSet(const Napi::CallbackInfo& info) {
  const std::string name = Text(info[1]);
  const Napi::Uint8Array value = info[2].As<Napi::Uint8Array>();
  if (lsetxattr(Text(info[0]).c_str(), name.c_str(), value.Data(), value.ByteLength(), 0) != 0) {
    throw ErrnoError(info.Env(), errno, "lsetxattr");
  }
}

// xattrRemove(path, name)
void XattrRemove(const Napi::CallbackInfo& info) {
  const std::string name = Text(info[1]);
  if (lremovexattr(Text(info[0]).c_str(), name.c_str()) != 0) throw ErrnoError(info.Env(), errno, "lremovexattr");
}

#else

Napi::Value XattrNone(const Napi::CallbackInfo& info) { throw ErrnoError(info.Env(), ENOTSUP, "xattr"); }

#endif

// seekData(fd, offset): where the next bytes that take space begin, and where the hole behind them; the offset itself and
// -1 where the file system tells nothing, -1 twice when there are none
Napi::Value SeekData(const Napi::CallbackInfo& info) {
  const int fd = info[0].As<Napi::Number>().Int32Value();
  const off_t offset = FileOffset(info[1]);
  if (offset < 0) throw ErrnoError(info.Env(), EINVAL, "lseek");
  off_t start = offset;
  off_t end = -1;
#if defined(SEEK_DATA) && defined(SEEK_HOLE)
  start = lseek(fd, offset, SEEK_DATA);
  if (start >= 0) {
    end = lseek(fd, start, SEEK_HOLE);
  } else if (errno == EINVAL) {
    start = offset;
  } else if (errno != ENXIO) {
    throw ErrnoError(info.Env(), errno, "lseek");
  }
#endif
  Napi::Array range = Napi::Array::New(info.Env(), 2);
  range.Set(0u, Napi::Number::New(info.Env(), static_cast<double>(start)));
  range.Set(1u, Napi::Number::New(info.Env(), static_cast<double>(end)));
  return range;
}

// setModified(path, seconds, nanoseconds): the time of the last access stays
void SetModified(const Napi::CallbackInfo& info) {
  struct timespec times[2] = {};
  times[0].tv_nsec = UTIME_OMIT;
  bool is_lossless = false;
  times[1].tv_sec = static_cast<time_t>(info[1].As<Napi::BigInt>().Int64Value(&is_lossless));
  if (!is_lossless) throw ErrnoError(info.Env(), EOVERFLOW, "utimensat");
  times[1].tv_nsec = static_cast<long>(info[2].As<Napi::Number>().Int64Value());
  if (utimensat(AT_FDCWD, Text(info[0]).c_str(), times, AT_SYMLINK_NOFOLLOW) != 0) {
    throw ErrnoError(info.Env(), errno, "utimensat");
  }
}

// makeNode(path, mode, device)
void MakeNode(const Napi::CallbackInfo& info) {
  const mode_t mode = static_cast<mode_t>(info[1].As<Napi::Number>().Uint32Value());
  const dev_t device = static_cast<dev_t>(info[2].As<Napi::Number>().Uint32Value());
  if (mknod(Text(info[0]).c_str(), mode, device) != 0) throw ErrnoError(info.Env(), errno, "mknod");
}

}  // namespace

void InitFileAttributes(Napi::Env env, Napi::Object exports) {
#ifdef __linux__
  exports.Set("xattrList", Napi::Function::New(env, XattrList));
  exports.Set("xattrGet", Napi::Function::New(env, XattrGet));
  exports.Set("xattrSet", Napi::Function::New(env, XattrSet));
  exports.Set("xattrRemove", Napi::Function::New(env, XattrRemove));
#else
  for (const char* name : {"xattrList", "xattrGet", "xattrSet", "xattrRemove"}) {
    exports.Set(name, Napi::Function::New(env, XattrNone));
  }
#endif
  exports.Set("makeNode", Napi::Function::New(env, MakeNode));
  exports.Set("seekData", Napi::Function::New(env, SeekData));
  exports.Set("setModified", Napi::Function::New(env, SetModified));
}

}  // namespace daos
