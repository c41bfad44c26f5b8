import { DfsSymlink, splitTime, type DfsHandle, type DfsStat } from '@daos/dfs';
import { decodeByteText, encodeByteText } from '@daos/gurt';

import type { changedStat } from '../../api/functions/dfs_parameters.js';
import { DAOS_FS } from '../../api/types/daos_fs.js';
import { WIRE } from '../../api/types/wire.js';
import type { Region } from '../../wire/frame.js';
import { structBytes } from '../../wire/struct.js';
import { stringBytes, type Cell } from '../../wire/values.js';
import { writeNames } from '../daos/attributes.js';
import { failure } from './open.js';

/** What `dfs_*` and `dfs_sys_*` do alike with the attributes of an entry, once each has found it in its own way. */

const C = DAOS_FS.constants;
const [XATTR_CREATE, XATTR_REPLACE] = [1, 2];
/** `(uid_t)-1` */
const KEEP_ID = 0xffff_ffff;

export interface SizedBuffer {
  readonly buffer: Region;
  readonly size: Cell;
}

export function statBytes(stat: DfsStat): Buffer {
  const { mode, nlink, uid, gid, size, blocks, blockSize } = stat;
  const [atime, mtime, ctime] = [timespec(stat.atimeNs), timespec(stat.mtimeNs), timespec(stat.ctimeNs)];
  return structBytes(WIRE.structs['struct daos_wire_stat'], {
    mode,
    nlink,
    uid,
    gid,
    size,
    blocks,
    block_size: blockSize,
    atime,
    mtime,
    ctime,
  });
}

function timespec(ns: bigint): bigint[] {
  const { sec, nsec } = splitTime(ns);
  return [sec, nsec];
}

/** Of a handle that was just opened, whose inode need not be read again. */
export async function returnStat(handle: DfsHandle, stbuf: Region): Promise<void> {
  if (stbuf.isNull) return;
  // A directory's handle may be a copy of an older one.
  stbuf.write(statBytes(await ('readdir' in handle ? handle.stat() : handle.statFrom(handle.inode))));
}

export async function setAttributes(handle: DfsHandle, stbuf: ReturnType<typeof changedStat.read>, fields: number): Promise<void> {
  const known =
    C.DFS_SET_ATTR_MODE | C.DFS_SET_ATTR_ATIME | C.DFS_SET_ATTR_MTIME | C.DFS_SET_ATTR_SIZE | C.DFS_SET_ATTR_UID | C.DFS_SET_ATTR_GID;
  if (fields & ~known) throw failure('EINVAL', `unknown attribute flags 0x${fields.toString(16)}`);
  const field = (flag: number, name: Exclude<keyof typeof stbuf, 'result'>) => (fields & flag ? { [name]: stbuf[name] } : {});
  const stat = await handle.setAttributes({
    ...field(C.DFS_SET_ATTR_MODE, 'mode'),
    ...field(C.DFS_SET_ATTR_ATIME, 'atimeNs'),
    ...field(C.DFS_SET_ATTR_MTIME, 'mtimeNs'),
    ...field(C.DFS_SET_ATTR_SIZE, 'size'),
    ...field(C.DFS_SET_ATTR_UID, 'uid'),
    ...field(C.DFS_SET_ATTR_GID, 'gid'),
  });
  stbuf.result.write(statBytes(stat));
}

export async function changeOwner(handle: DfsHandle, { uid, gid }: { uid: number; gid: number }): Promise<void> {
  await handle.changeAttributes({ ...(uid !== KEEP_ID && { uid }), ...(gid !== KEEP_ID && { gid }) });
}

export function returnTarget(handle: DfsHandle, { buffer, size }: SizedBuffer): void {
  if (!(handle instanceof DfsSymlink)) throw failure('EINVAL', `${handle.path} is not a symlink`);
  if (buffer.capacity > 0) buffer.write(stringBytes([handle.target.subarray(0, buffer.capacity - 1)]));
  size.set(handle.target.length + 1);
}

export function setXattr(handle: DfsHandle, name: Buffer, value: Region, flags: number): Promise<void> {
  return handle.xattrs.set(decodeByteText(name), value.bytes, {
    create: (flags & XATTR_CREATE) !== 0,
    replace: (flags & XATTR_REPLACE) !== 0,
  });
}

export async function getXattr(handle: DfsHandle, { name, buffer, size }: SizedBuffer & { readonly name: Buffer }): Promise<void> {
  const value = await handle.xattrs.get(decodeByteText(name));
  size.set(value.length);
  if (buffer.capacity === 0) return;
  if (value.length > buffer.capacity) throw failure('ERANGE', `a value of ${value.length} bytes does not fit the buffer`);
  buffer.write(value);
}

export function removeXattr(handle: DfsHandle, name: Buffer): Promise<void> {
  return handle.xattrs.remove(decodeByteText(name));
}

/** False if some names did not fit. */
export async function listXattrs(handle: DfsHandle, { buffer, size }: SizedBuffer): Promise<boolean> {
  return writeNames((await handle.xattrs.list()).map(encodeByteText), buffer, size);
}
