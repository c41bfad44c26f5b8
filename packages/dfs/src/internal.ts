// For the packages of this project only: not part of the public API.
export { xattrKey } from './entry.js';
export { handOverFiles } from './handover.js';
export { ClientState, clientRecordAt, dataChanges } from './history/client_state.js';
export { checkSnapshots, diffSnapshots, type PathChange } from './history/diff.js';
export { EpochWriter, readChangedTimes, type CommonSnapshot, type ObjectEpoch } from './history/entry_times.js';
export { markAlive, treeChanges } from './history/tree_changes.js';
export { TreeView } from './history/tree_view.js';
export { AnnotationOffset } from './keyspace/annotation.js';
export { Xattr } from './keyspace/entries.js';
export { CustodyKind, CustodyOffset } from './keyspace/versions/custody.js';
export { historyUsage, type HistoryUsage } from './keyspace/versions/usage.js';
export {
  AKEY_INODE,
  AKEY_SYMLINK,
  InodeOffset,
  OTYPE_DIRECTORY,
  ROOT_NAME,
  SUPERBLOCK_DKEY,
  XATTR_PREFIX,
  decodeOid,
  encodeOid,
  isDirectory,
  isFile,
  isHistoryName,
} from './layout.js';
export { isInodeKey, isReference, sharedIdOf } from './namespace/shared_inodes.js';
export { hintOf } from './rules/placement.js';
export { effectiveTimes } from './stat.js';
export { damageSubject, dfsNameDamage, type NamedDamage } from './check/damage.js';
