import { byteStrings, globalIn, globalOut, values } from '../compound_parameters.js';
import {
  bigint,
  boolean,
  byteString,
  container,
  int,
  items,
  mapped,
  newHandle,
  optionalByteString,
  optionalText,
  out,
  pointer,
  pool,
  text,
  unused,
} from '../parameters.js';
import { connecting, remote } from '../table.js';
import { attr, changedStat, chunkSize, cid, mode, newObj, obj, oidOut, owner, sizedBuffer, stats, timeNsOf } from './dfs_parameters.js';

const dfs = pointer('dfs_sys_t *', 'mount');
const newDfs = newHandle('mount', 'dfs_sys_t **');
const at = { dfs, path: byteString };
const modes = { flags: int, sys_flags: int };
const [UTIME_NOW, UTIME_OMIT] = [2n ** 30n - 1n, 2n ** 30n - 2n];
const times = mapped(items('const struct timespec *', 'IN', '2'), ({ bytes }) => ({
  ...changedTime('atimeNs', bytes.subarray(0, 16)),
  ...changedTime('mtimeNs', bytes.subarray(16)),
}));

function changedTime(field: 'atimeNs' | 'mtimeNs', timespec: Buffer): { atimeNs?: bigint; mtimeNs?: bigint } {
  const nanoseconds = timespec.readBigInt64LE(8);
  if (nanoseconds === UTIME_OMIT) return {};
  return { [field]: nanoseconds === UTIME_NOW ? BigInt(Date.now()) * 1_000_000n : timeNsOf(timespec) };
}

export const DFS_SYS = {
  dfs_sys_connect: connecting(
    'As dfs_connect. The DFS_SYS flags change nothing: the directory cache is validated by each call, and thread-safe.',
    {
      pool: text,
      sys: optionalText(),
      cont: text,
      ...modes,
      attr,
      dfs: newDfs,
    },
  ),
  dfs_sys_disconnect: remote('As dfs_disconnect.', { dfs }),
  dfs_sys_mount: remote('As dfs_mount.', { poh: pool, coh: container, ...modes, dfs: newDfs }),
  dfs_sys_umount: remote('As dfs_umount.', { dfs }),
  dfs_sys_local2global: remote('As dfs_local2global.', { dfs, glob: globalOut }),
  dfs_sys_global2local: remote('As dfs_global2local.', { poh: pool, coh: container, ...modes, glob: globalIn, dfs: newDfs }),
  dfs_sys_local2global_all: remote('As dfs_local2global_all.', { dfs, glob: globalOut }),
  dfs_sys_global2local_all: connecting('As dfs_global2local_all.', { ...modes, glob: globalIn, dfs: newDfs }),
  dfs_sys_set_prefix: remote('As dfs_set_prefix.', { dfs, prefix: optionalByteString }),
  dfs_sys2base: remote('The same mount, for the functions of daos_fs.h.', { dfs, base: out('dfs_t *') }),
  dfs_sys_access: remote('As dfs_access. `flags`: O_NOFOLLOW, here and below.', { ...at, mask: int, flags: int }),
  dfs_sys_chmod: remote('As chmod(2).', { ...at, mode }),
  dfs_sys_chown: remote('As chown(2).', { ...at, ...owner, flags: int }),
  dfs_sys_setattr: remote('As dfs_osetattr.', { ...at, stbuf: changedStat, fields: int, flags: int }),
  dfs_sys_utimens: remote('As utimensat(2). The access time is stored only with the POSIX extension.', { ...at, times, flags: int }),
  dfs_sys_stat: remote('As stat(2).', { ...at, flags: int, stbuf: stats() }),
  dfs_sys_mknod: remote('Creates an empty file or directory.', { ...at, mode, cid, chunk_size: chunkSize }),
  dfs_sys_listxattr: remote('As dfs_listxattr, but a short or missing buffer gives ERANGE.', {
    ...at,
    ...sizedBuffer('char *'),
    flags: int,
  }),
  dfs_sys_getxattr: remote('As dfs_getxattr, but a missing buffer gives ERANGE too.', {
    ...at,
    name: byteString,
    ...sizedBuffer('void *'),
    flags: int,
  }),
  dfs_sys_setxattr: remote('As dfs_setxattr.', {
    ...at,
    name: byteString,
    value: items('const void *', 'IN', 'size'),
    size: unused('daos_size_t'),
    xattr_flags: int,
    flags: int,
  }),
  dfs_sys_removexattr: remote('As dfs_removexattr.', { ...at, name: byteString, flags: int }),
  dfs_sys_readlink: remote('As dfs_get_symlink_value.', { ...at, ...sizedBuffer('char *') }),
  dfs_sys_symlink: remote('As symlink(2).', { dfs, target: byteString, path: byteString }),
  dfs_sys_open: remote('As dfs_open. A mode without a type is that of a file.', {
    ...at,
    mode,
    flags: int,
    cid,
    chunk_size: chunkSize,
    value: optionalByteString,
    obj: newObj,
  }),
  dfs_sys_read_small: remote(
    'An extension: reads whole files of up to 64 KiB, with one request per target. `sizes` are those of the buffers, and become ' +
      'those of the files, or SIZE_MAX for a path that has to be opened and read on its own.',
    { dfs, n: int, paths: byteStrings('n'), buffers: values('void *const *', 'OUT'), sizes: unused('size_t *') },
  ),
  dfs_sys_create_small: remote('An extension: creates a file with its content in one commit. EEXIST; EFBIG if it does not fit one.', {
    ...at,
    mode,
    cid,
    chunk_size: chunkSize,
    value: items('const void *', 'IN', 'size'),
    size: unused('daos_size_t'),
  }),
  dfs_sys_rename: remote('An extension: as rename(2). EEXIST if `no_replace` is set and the new path exists.', {
    ...at,
    new_path: byteString,
    no_replace: boolean(),
  }),
  dfs_sys_close: remote('As dfs_release.', { obj }),
  dfs_sys_punch: remote('As dfs_punch.', { ...at, offset: bigint('daos_off_t'), length: bigint('daos_off_t') }),
  dfs_sys_remove: remote('As dfs_remove.', { ...at, force: boolean(), oid: oidOut }),
  dfs_sys_remove_type: remote('As dfs_remove. EINVAL unless the entry has the type of `mode`, if that has one.', {
    ...at,
    force: boolean(),
    mode,
    oid: oidOut,
  }),
  dfs_sys_mkdir: remote('As mkdir(2).', { ...at, mode, cid }),
  dfs_sys_mkdir_p: remote('Creates a directory and its missing ancestors.', { ...at, mode, cid }),
};
