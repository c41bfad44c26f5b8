// For the packages of this project only: not part of the public API.
export { pinProcess, pinThread } from './affinity.js';
export { replaceReserved, reserveBlocks, reserveReplacement } from './files/reserved_file.js';
export { cannotAllocate } from './files/room.js';
export { REMOTE_KEY_BYTES, libfabric, watchReadable, type FabricEndpoint, type FabricListener, type Libfabric } from './fabric.js';
export { fileTryLock, fileZeroRange } from './files/file_io.js';
export { awaitDirectWrites } from './files/durable_file.js';
export { MemoryMailbox, sendSharedMemory, unmapSharedMemory } from './shared_memory.js';
