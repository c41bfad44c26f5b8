/** Paths that lead to containers, for programs that are to start fast: nothing else of the library is loaded. */
export {
  LINK_XATTR,
  decodeContainerLink,
  encodeContainerLink,
  fetchContainerLink,
  isEmptyDirectory,
  type ContainerLink,
} from './container_link.js';
export { MOUNT_OBJECT_XATTR, encodeMountedObject, hostMounts, mountedObject, type MountedObject } from './host_mounts.js';
export { physicalPath, resolveHostPath, type HostPathOptions, type HostPlace } from './host_path.js';
export { dunsResolvePath, type DunsPath, type DunsResolveOptions } from './resolve.js';
