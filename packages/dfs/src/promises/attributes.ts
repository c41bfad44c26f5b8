import type { Dfs } from '../dfs.js';
import type { AttributeChange } from '../handles/handle.js';
import { S_ISVTX, isDirectory, type Inode } from '../layout.js';
import type { PathLike } from '../name.js';
import { ENTRY, TARGET } from '../path_walk.js';
import { withoutSetId } from '../rules/access.js';
import { UINT32_MAX, integerArgument, timeArgument } from './arguments.js';
import { absolute } from './paths.js';
import type { InodeStat } from './stats.js';

type Fields = Pick<AttributeChange, 'mode' | 'uid' | 'gid' | 'atimeNs' | 'mtimeNs'>;
/** A change of attributes. */
export type Edit = Fields & { readonly isChown?: true };

export function timesEdit(atime: unknown, mtime: unknown): Edit {
  return { atimeNs: timeArgument(atime, 'atime'), mtimeNs: timeArgument(mtime, 'mtime') };
}

/** -1, also as an unsigned number, keeps an ID. */
export function ownerEdit(uid: unknown, gid: unknown): Edit {
  const [user, group] = [integerArgument(uid, 'uid', -1, UINT32_MAX) >>> 0, integerArgument(gid, 'gid', -1, UINT32_MAX) >>> 0];
  return { isChown: true, ...(user !== UINT32_MAX && { uid: user }), ...(group !== UINT32_MAX && { gid: group }) };
}

/** As in Linux, a chown also clears setuid and setgid, so that a file cannot run as its new owner. */
export function fieldsOf({ isChown, ...fields }: Edit, { mode }: Inode): Fields {
  return isChown && !isDirectory({ mode }) && withoutSetId(mode) !== mode ? { ...fields, mode: withoutSetId(mode) } : fields;
}

/** Evaluates an edit, and enables the POSIX extension if only that can store it. */
export async function prepareEdit(dfs: Dfs, edit: Edit, current: Inode): Promise<Fields> {
  const change = fieldsOf(edit, current);
  if (change.atimeNs !== undefined || (change.mode ?? 0) & S_ISVTX) await dfs.fs.enableExtension();
  return change;
}

export async function editPath(dfs: Dfs, path: PathLike, follow: boolean, edit: Edit): Promise<void> {
  await dfs.entries.change(absolute(path), 'setattr', follow ? TARGET : ENTRY, async (handle, links) => {
    await handle.changeWhile(links, await prepareEdit(dfs, edit, handle.inode));
  });
}

export async function statPath(dfs: Dfs, path: PathLike, follow: boolean): Promise<InodeStat> {
  return dfs.entries.stat(absolute(path), follow);
}

/** The inode at a path, without reading its data. */
export async function inodeAt(dfs: Dfs, path: PathLike, follow: boolean): Promise<Inode> {
  return (await dfs.entries.find(absolute(path), 'stat', follow ? TARGET : ENTRY)).found.inode;
}

export function checkAccess(dfs: Dfs, path: PathLike, wanted: number): Promise<void> {
  return dfs.entries.read(absolute(path), 'access', TARGET, (handle, tx) => handle.checkAccess(wanted, tx));
}
