export { dfsCheck, type DfsCheckOptions, type DfsCheckResult } from './check/check.js';
export { DfsConnection, dfsConnect, dfsConnectionFromGlobal, type DfsConnectOptions } from './sharing/connection.js';
export { dfsFromGlobal, dfsHandleFromGlobal, dfsHandleToGlobal, dfsToGlobal } from './sharing/global_handle.js';
export { Dfs, type AccessMask, type DfsDefaults } from './dfs.js';
export { DfsDirectory } from './handles/directory.js';
export type { DirectoryEntry, DirectoryEntryPlus, DirectoryEntryWithContent } from './handles/listed.js';
export { dfsReadTimes, dfsWriteTimes, type DirectoryTimes, type EntryTimes } from './history/entry_times.js';
export { DfsError, ERRNO, errnoOfDer, isDfsError, type ErrnoName } from './error.js';
export { DfsFile, PUNCH_TO_END, type Fate, type FileAccess, type FileRange, type Offset, type Sighting } from './handles/file.js';
export { DfsHandle, needsLook, type AttributeChange, type EntryPlace, type SetAttributesOptions } from './handles/handle.js';
export {
  CHUNK_SIZE_DEFAULT,
  NAME_BYTES_MAX,
  OTYPE_FILE,
  S_IFDIR,
  S_IFLNK,
  S_IFMT,
  S_IFREG,
  decodeInode,
  encodeInode,
  splitTime,
  type Inode,
} from './layout.js';
export { forEachLimit } from '@daos/gurt';
export { MOUNT_USER_XATTR, dunsCreateLinked, dunsCreatePath, dunsDestroyPath, dunsLinkCont, dunsRemoveLink } from './links/create.js';
export * from './links/index.js';
export { FileLocks, type LockRequest } from './locks/file_locks.js';
export { LOCK_END_MAX, conflictOf, withLock, withoutRange, type Lock } from './locks/lock_list.js';
export { LockWaiters } from './locks/waiters.js';
export { dfsContCreate, dfsMount, type DfsContCreateOptions, type DfsFormat, type DfsMountOptions } from './mount.js';
export type { PathLike } from './name.js';
export type { CreatedEntry, EntryAttributes, EntryBatches, EntryBody, EntryUpdate, NewEntry } from './names/batch.js';
export type { MkdirOptions, ModeOptions, OpenOptions, OwnerOptions, SpecialOptions } from './names/create.js';
export type { PathOpenOptions } from './path_files.js';
export { dfsPromises, type DfsPromises } from './promises/index.js';
export { dfsFixChunkSize, dfsFixType, dfsRecreateSuperblock, dfsRelinkRoot } from './repair.js';
export { DfsSpecial } from './handles/special.js';
export { DfsStat, type ContentState } from './stat.js';
export { DfsSymlink } from './handles/symlink.js';
export type { FoundEntry } from './entry.js';
export { sharedName } from './namespace/shared_inodes.js';
export { XattrStore } from './xattr.js';
export type { RemoveOptions } from './names/remove.js';
export type { RenameOptions } from './names/rename.js';
export type { Shelter } from './names/shelter.js';
