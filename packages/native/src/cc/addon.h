// Registration of the addon's parts; each adds its functions to `exports`.
#pragma once
#include <napi.h>

namespace daos {
void InitAffinity(Napi::Env env, Napi::Object exports);
void InitBusyPoll(Napi::Env env, Napi::Object exports);
void InitChecksum(Napi::Env env, Napi::Object exports);
void InitDigest(Napi::Env env, Napi::Object exports);
void InitFabric(Napi::Env env, Napi::Object exports);
void InitFdWatcher(Napi::Env env, Napi::Object exports);
void InitFileAttributes(Napi::Env env, Napi::Object exports);
void InitFileIo(Napi::Env env, Napi::Object exports);
void InitFuse(Napi::Env env, Napi::Object exports);
void InitFuseGuard(Napi::Env env, Napi::Object exports);
void InitFuseNotifier(Napi::Env env, Napi::Object exports);
void InitGalois(Napi::Env env, Napi::Object exports);
void InitMemoryMap(Napi::Env env, Napi::Object exports);
void InitProcessLock(Napi::Env env, Napi::Object exports);
void InitSeqPacket(Napi::Env env, Napi::Object exports);
void InitSharedMemory(Napi::Env env, Napi::Object exports);
void InitSocketBuffer(Napi::Env env, Napi::Object exports);
void InitUring(Napi::Env env, Napi::Object exports);
void InitUser(Napi::Env env, Napi::Object exports);
void InitWriteInPlace(Napi::Env env, Napi::Object exports);
}  // namespace daos
