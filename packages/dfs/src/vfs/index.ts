export { vfsMount, type MountedVfs, type VfsMountOptions } from './mount.js';
export type { VfsFile } from './ops/data.js';
export * from './types.js';
export { Vfs } from './vfs.js';
export { ACCESS_ACL, DEFAULT_ACL } from '../rules/acl.js';
