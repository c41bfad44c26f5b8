import { decodeGlobalHandle, f, messageCodec } from '@daos/cart';
import type { Container } from '@daos/client';

import type { Dfs } from '../dfs.js';
import { DfsError, dfsCall } from '../error.js';
import { FileSystem } from '../file_system.js';
import { DfsDirectory } from '../handles/directory.js';
import { DfsFile, type FileAccess } from '../handles/file.js';
import type { DfsHandle } from '../handles/handle.js';
import { DfsSymlink } from '../handles/symlink.js';
import { decodeInode, encodeInode } from '../layout.js';
import { mounted } from '../mount.js';

const MOUNT_MAGIC = 0xda05_df51;
const HANDLE_MAGIC = 0xda05_df52;

const mountCodec = messageCodec({
  magic: f.u32,
  container: f.uuid,
  writable: f.bool,
  snapshot: f.nullable(f.u64),
  superblockOid: f.oid,
  superblock: f.struct({
    chunkSize: f.u32,
    objectClass: f.u32,
    directoryClass: f.u32,
    fileClass: f.u32,
    mode: f.u32,
    hints: f.str,
    extension: f.nullable(f.u32),
  }),
  root: f.bytes,
});

const handleCodec = messageCodec({
  magic: f.u32,
  container: f.uuid,
  /** The directories from below the root down to the handle, if that is one. A rename checks them to rule out a cycle. */
  directories: f.array(f.struct({ name: f.bytes, inode: f.bytes })),
  leaf: f.nullable(f.struct({ parent: f.oid, name: f.bytes, path: f.str, inode: f.bytes, target: f.nullable(f.bytes), access: f.str })),
});

/** A mount as bytes, for `dfsFromGlobal` in another process. */
export function dfsToGlobal({ container, writable, fs, root }: Dfs): Uint8Array {
  return mountCodec.encode({
    magic: MOUNT_MAGIC,
    container: container.uuid,
    writable,
    snapshot: fs.snapshot?.epoch,
    superblockOid: fs.shared.oid,
    superblock: { ...fs.superblock, extension: fs.superblock.extension },
    root: directoryBytes(root),
  });
}

/** Mounts without an RPC, by default in the mode of the exported mount. EINVAL for other bytes or another container. */
export function dfsFromGlobal(container: Container, bytes: Uint8Array, { mode }: { readonly mode?: 'ro' | 'rw' } = {}): Promise<Dfs> {
  const label = container.label ?? container.uuid;
  return dfsCall('dfs_global2local', label, async () => {
    const found = decodeGlobalHandle(mountCodec, MOUNT_MAGIC, bytes, 'mount');
    checkContainer(container, found.container);
    const mayWrite = container.writable && found.snapshot === undefined;
    if (mode === 'rw' && !mayWrite) throw new DfsError('EPERM', 'dfs_global2local', label, 'the container or snapshot is read-only');
    const writable = mayWrite && (mode ? mode === 'rw' : found.writable);
    const at = found.snapshot === undefined ? undefined : container.txOpenSnap(found.snapshot);
    const superblockObject = container.objOpen(found.superblockOid, { mode: writable ? 'rw' : 'ro', at });
    return mounted(new FileSystem(container, found.superblock, writable, superblockObject, at), decodeInode(found.root));
  });
}

/** An open file, directory or symlink as bytes, for `dfsHandleFromGlobal` in another process. */
export function dfsHandleToGlobal(dfs: Dfs, handle: DfsHandle): Uint8Array {
  const head = { magic: HANDLE_MAGIC, container: dfs.container.uuid };
  if (handle instanceof DfsDirectory) {
    const directories = handle.lineage().map((directory) => ({ name: directory.place.name, inode: directoryBytes(directory) }));
    return handleCodec.encode({ ...head, directories, leaf: undefined });
  }
  const { folder, name, path } = handle.place;
  const target = handle instanceof DfsSymlink ? handle.target : undefined;
  const access = handle instanceof DfsFile ? handle.access : 'r';
  return handleCodec.encode({
    ...head,
    directories: [],
    leaf: { parent: folder.oid, name, path, inode: encodeInode(handle.inode), target, access },
  });
}

/** Opens it without an RPC; a file by default with the access of the exported handle. EINVAL for other bytes or another container. */
export function dfsHandleFromGlobal(dfs: Dfs, bytes: Uint8Array, access?: FileAccess): Promise<DfsDirectory | DfsFile | DfsSymlink> {
  return dfsCall('dfs_obj_global2local', '/', async () => {
    const { container, directories, leaf } = decodeGlobalHandle(handleCodec, HANDLE_MAGIC, bytes, 'file');
    checkContainer(dfs.container, container);
    if (!leaf) {
      return directories.reduce((at, { name, inode }) => at.child(at.entryPlace(name, 'open'), decodeInode(inode)), dfs.root.duplicate());
    }
    const place = { folder: dfs.fs.openDirectoryObject(leaf.parent), name: Buffer.from(leaf.name), path: leaf.path };
    const found = { inode: decodeInode(leaf.inode), target: leaf.target && Buffer.from(leaf.target) };
    const handle = dfs.root.handleOf(place, found, access ?? (leaf.access as FileAccess));
    if (handle instanceof DfsFile) handle.reader.distrust();
    return handle;
  });
}

/** With the defaults for new entries as they are now, which may have changed since it was opened. */
function directoryBytes({ inode, creationDefaults }: DfsDirectory): Uint8Array {
  return encodeInode({ ...inode, ...creationDefaults });
}

function checkContainer({ uuid, label }: Container, exported: string): void {
  if (exported !== uuid) throw new DfsError('EINVAL', 'global2local', label ?? uuid, `the handle is for container ${exported}`);
}
