#include "addon.h"

static Napi::Object Init(Napi::Env env, Napi::Object exports) {
  daos::InitAffinity(env, exports);
  daos::InitBusyPoll(env, exports);
  daos::InitChecksum(env, exports);
  daos::InitDigest(env, exports);
  daos::InitFabric(env, exports);
  daos::InitFdWatcher(env, exports);
  daos::InitFileAttributes(env, exports);
  daos::InitFileIo(env, exports);
  daos::InitFuse(env, exports);
  daos::InitFuseGuard(env, exports);
  daos::InitFuseNotifier(env, exports);
  daos::InitGalois(env, exports);
  daos::InitMemoryMap(env, exports);
  daos::InitProcessLock(env, exports);
  daos::InitSeqPacket(env, exports);
  daos::InitSharedMemory(env, exports);
  daos::InitSocketBuffer(env, exports);
  daos::InitUring(env, exports);
  daos::InitUser(env, exports);
  daos::InitWriteInPlace(env, exports);
  return exports;
}

// NODE_API_MODULE keeps no state of its own, and what the parts keep is each thread's or guarded (locks of the process),
// so the addon loads in any number of worker threads.
NODE_API_MODULE(daos_native, Init)
