export type { PeerCredentials, UserNames } from './addon.js';
export { BusyPoll } from './busy_poll.js';
export { crc32c, crc32cChunks, crc32cImplementation, fastCrc32, fastCrc32c } from './checksum.js';
export { MD5_LANES_MAX, digestUpdate, md5Update } from './digest.js';
export { DurableFile } from './files/durable_file.js';
export {
  fileXattr,
  fileXattrs,
  makeSpecialFile,
  nextFileData,
  removeFileXattr,
  setFileModified,
  setFileXattr,
} from './files/file_attributes.js';
export {
  alignedBuffer,
  fileAllocate,
  filePunchHole,
  fileRead,
  fileReadNow,
  fileSize,
  fileStartWriteback,
  fileWrite,
  isAligned,
  type FileRun,
} from './files/file_io.js';
export { FuseDevice, type FuseHandlers, type FuseMountOptions } from './fuse.js';
export { galoisMultiply } from './galois.js';
export { mapFile } from './files/memory_map.js';
export { ProcessLock } from './files/process_lock.js';
export { GrowthReserve, openInPlace } from './files/room.js';
export {
  PACKET_BYTES_MAX,
  SOCKET_PATH_BYTES_MAX,
  SeqPacketServer,
  SeqPacketSocket,
  checkSocketPath,
  receiveDescriptors,
  type SeqPacketHandlers,
} from './seqpacket.js';
export { setSendBuffer, setUserTimeout } from './socket_buffer.js';
export { Uring } from './files/uring.js';
export { userNames } from './user.js';
export { dropCachedFiles } from './files/page_cache.js';
export { bindMount, detachMount, mountTable, remount, visibleAt, type MountEntry } from './mount_table.js';
