import { constants } from 'node:fs';

import { S_IFDIR, S_IFLNK, S_IFMT, S_IFREG, isDfsError, type DfsDirectory, type DfsHandle } from '@daos/dfs';

import type { DFS_SYS } from '../../api/functions/dfs_sys.js';
import type { Arguments, Handlers } from '../../api/table.js';
import { DAOS_FS_SYS } from '../../api/types/daos_fs.js';
import type { Frame } from '../../wire/frame.js';
import type { Mount } from '../../wire/session.js';
import { oidBytes } from '../../wire/values.js';
import {
  changeOwner,
  getXattr,
  listXattrs,
  removeXattr,
  returnTarget,
  setAttributes,
  setXattr,
  statBytes,
  type SizedBuffer,
} from './attributes.js';
import { ENTRY_HANDLERS } from './entry.js';
import { MOUNT_HANDLERS } from './mount.js';
import { asDirectory, asFile, creationOptions, entryOf, failure, lookupPath, openName, truncates, withoutPrefix } from './open.js';

const { O_RDWR, O_CREAT, O_EXCL, O_NOFOLLOW } = constants;
const { DFS_SYS_NO_CACHE, DFS_SYS_NO_LOCK } = DAOS_FS_SYS.constants;
const SIZE_MAX = 2n ** 64n - 1n;

interface Place {
  readonly dfs: Mount;
  readonly path: Buffer;
}

export const SYS_HANDLERS: Handlers<typeof DFS_SYS> = {
  dfs_sys_connect: withSysFlags(MOUNT_HANDLERS.dfs_connect),
  dfs_sys_disconnect: MOUNT_HANDLERS.dfs_disconnect,
  dfs_sys_mount: withSysFlags(MOUNT_HANDLERS.dfs_mount),
  dfs_sys_umount: MOUNT_HANDLERS.dfs_umount,
  dfs_sys_local2global: MOUNT_HANDLERS.dfs_local2global,
  dfs_sys_global2local: withSysFlags(MOUNT_HANDLERS.dfs_global2local),
  dfs_sys_local2global_all: MOUNT_HANDLERS.dfs_local2global_all,
  dfs_sys_global2local_all: withSysFlags(MOUNT_HANDLERS.dfs_global2local_all),
  dfs_sys_set_prefix: MOUNT_HANDLERS.dfs_set_prefix,
  dfs_sys2base: ({ dfs, base }, { session }) => base.set(session.idOf(dfs)),

  dfs_sys_access: (args) => at(args, (handle) => handle.checkAccess(args.mask)),
  dfs_sys_chmod: ({ dfs, path, mode }) => dfs.dfs.chmod(withoutPrefix(dfs, path), mode),
  dfs_sys_chown: (args) => at(args, (handle) => changeOwner(handle, args)),
  dfs_sys_utimens: (args) => at(args, (handle) => handle.changeAttributes(args.times)),
  async dfs_sys_stat({ dfs, path, flags, stbuf }) {
    const inside = withoutPrefix(dfs, path);
    const stat = await (flags & O_NOFOLLOW ? dfs.dfs.lstat(inside) : dfs.dfs.stat(inside));
    if (!stbuf.isNull) stbuf.write(statBytes(stat));
  },
  dfs_sys_getxattr: (args) => at(args, (handle) => getXattr(handle, args).then(() => requireRoom(args))),
  dfs_sys_listxattr: (args) => at(args, (handle) => listXattrs(handle, args).then(() => requireRoom(args))),
  dfs_sys_setxattr: (args) => at(args, (handle) => setXattr(handle, args.name, args.value, args.xattr_flags)),
  dfs_sys_removexattr: (args) => at(args, (handle) => removeXattr(handle, args.name)),
  dfs_sys_readlink: (args) => at({ ...args, flags: O_NOFOLLOW }, (handle) => returnTarget(handle, args)),
  dfs_sys_setattr: (args) => at(args, (handle) => setAttributes(handle, args.stbuf, args.fields), O_RDWR),
  dfs_sys_punch: (args) => at({ ...args, flags: 0 }, (handle) => asFile(handle).punch(args.offset, args.length), O_RDWR),

  dfs_sys_symlink: ({ dfs, target, path }) => dfs.dfs.symlink(target, withoutPrefix(dfs, path)),
  dfs_sys_open: async (args) => args.obj.set(entryOf(await open(args))),
  dfs_sys_mknod: async (args) => (await open({ ...args, flags: O_CREAT | O_EXCL, value: undefined })).close(),
  async dfs_sys_read_small({ dfs, paths, buffers }) {
    const contents = await dfs.dfs.files.readManySmall(paths.map((path) => withoutPrefix(dfs, path)));
    for (const [i, { data, size }] of buffers.entries()) {
      const content = contents[i];
      const fits = content !== undefined && content.length <= data.capacity;
      if (fits) data.write(content);
      size.set(fits ? content.length : SIZE_MAX);
    }
  },
  dfs_sys_create_small: ({ dfs, path, mode, cid, chunk_size, value }) =>
    dfs.dfs.files.createSmall(withoutPrefix(dfs, path), value.bytes, {
      ...creationOptions(mode, cid),
      ...(chunk_size !== 0 && { chunkSize: chunk_size }),
    }),
  dfs_sys_rename: ({ dfs, path, new_path, no_replace }) =>
    dfs.dfs.rename(withoutPrefix(dfs, path), withoutPrefix(dfs, new_path), { noReplace: no_replace }),
  dfs_sys_close: ENTRY_HANDLERS.dfs_release,
  dfs_sys_remove: (args) => remove({ ...args, mode: 0 }),
  dfs_sys_remove_type: remove,
  dfs_sys_mkdir: ({ dfs, path, mode, cid }) => dfs.dfs.mkdir(withoutPrefix(dfs, path), creationOptions(mode, cid)),
  dfs_sys_mkdir_p: makeDirectories,
};

async function makeDirectories(args: Arguments<typeof DFS_SYS.dfs_sys_mkdir_p.parameters>): Promise<void> {
  const { dfs, path, mode, cid } = args;
  try {
    await dfs.dfs.mkdir(withoutPrefix(dfs, path), { ...creationOptions(mode, cid), recursive: true });
  } catch (error) {
    // `split` fails with ENOTDIR too, unless the entry that is no directory is the last of the path.
    if (isDfsError(error, 'ENOTDIR') && (await split(args))) throw failure('EEXIST', 'the entry exists and is not a directory');
    throw error;
  }
}

/** Unlike `dfs_*`, these calls fail also when they are only asked for the size, which they return all the same. */
function requireRoom({ buffer, size }: SizedBuffer): void {
  if (size.value > buffer.capacity) throw failure('ERANGE', `${size.value} bytes do not fit the buffer`);
}

function withSysFlags<Args>(
  handler: (args: Args, frame: Frame) => unknown,
): (args: Args & { readonly sys_flags: number }, frame: Frame) => unknown {
  return (args, frame) => {
    if (args.sys_flags & ~(DFS_SYS_NO_CACHE | DFS_SYS_NO_LOCK)) throw failure('EINVAL', 'unknown DFS_SYS flags');
    return handler(args, frame);
  };
}

async function at(
  { dfs, path, flags }: Place & { readonly flags: number },
  use: (handle: DfsHandle) => unknown,
  access = 0,
): Promise<void> {
  await use(await lookupPath(dfs, path, (flags & O_NOFOLLOW) | access));
}

/** The directory and the last name of a path; undefined for the root. */
async function split({ dfs, path }: Place): Promise<{ directory: DfsDirectory; name: Buffer } | undefined> {
  const text = withoutPrefix(dfs, path).toString('latin1');
  if (!text.startsWith('/')) throw failure('EINVAL', 'the path must be absolute');
  const [, parent, name] = /^(.*\/)([^/]+)\/*$/s.exec(text) ?? [];
  if (parent === undefined || name === undefined) return undefined;
  return { directory: await dfs.dfs.directory(Buffer.from(parent, 'latin1'), 'lookup'), name: Buffer.from(name, 'latin1') };
}

async function open(args: Omit<Arguments<typeof DFS_SYS.dfs_sys_open.parameters>, 'obj'>): Promise<DfsHandle> {
  const mode = args.mode & S_IFMT ? args.mode : args.mode | S_IFREG;
  const place = await split(args);
  if (place) {
    return openName(place.directory, place.name, { ...args, mode }).catch(async (error: unknown) => {
      const mayBeLink = (mode & S_IFMT) !== S_IFLNK && isDfsError(error, 'EINVAL', 'ELOOP', 'ENOTDIR');
      if (!mayBeLink || args.flags & (O_CREAT | O_NOFOLLOW) || !(await place.directory.find(place.name, 'open'))?.target) throw error;
      const target = await lookupPath(args.dfs, args.path, args.flags);
      if ((mode & S_IFMT) === S_IFDIR) return asDirectory(target);
      if (truncates(args.flags)) await asFile(target).truncate(0);
      return asFile(target);
    });
  }
  if (args.flags & O_CREAT && args.flags & O_EXCL) throw failure('EEXIST', 'the root exists');
  if ((mode & S_IFMT) !== S_IFDIR) throw failure('ENOTDIR', 'the root is a directory');
  return args.dfs.dfs.root.duplicate();
}

async function remove(args: Arguments<typeof DFS_SYS.dfs_sys_remove_type.parameters>): Promise<void> {
  const place = await split(args);
  if (!place) throw failure('EBUSY', 'the root cannot be removed');
  const { directory, name } = place;
  const found = args.mode & S_IFMT ? await directory.find(name, 'remove') : undefined;
  if (found && (found.inode.mode ^ args.mode) & S_IFMT) throw failure('EINVAL', 'the entry is of another type');
  args.oid.write(oidBytes([await directory.remove(name, { force: args.force })]));
}
