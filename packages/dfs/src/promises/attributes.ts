import type { Dfs } from '../dfs.js';
import type { AttributeChange } from '../handles/handle.js';
import { S_ISGID, S_ISUID, S_ISVTX, isDirectory, type Inode } from '../layout.js';
import type { PathLike } from '../name.js';
import { ENTRY, TARGET } from '../path_walk.js';
import { timeArgument } from './arguments.js';
import { absolute } from './paths.js';
import type { InodeStat } from './stats.js';

const S_IXGRP = 0o010;

/** A change of attributes, which may depend on the current ones. */
export type Edit = (current: Inode) => Pick<AttributeChange, 'mode' | 'uid' | 'gid' | 'atimeNs' | 'mtimeNs'>;

export function fixedEdit(change: ReturnType<Edit>): Edit {
  return () => change;
}

export function timesEdit(atime: unknown, mtime: unknown): Edit {
  return fixedEdit({ atimeNs: timeArgument(atime, 'atime'), mtimeNs: timeArgument(mtime, 'mtime') });
}

/** A chown. As in Linux, a file loses setuid and setgid, so that it cannot run as its new owner. */
export function ownerEdit(owner: { uid?: number; gid?: number }): Edit {
  return (inode) => {
    const cleared = isDirectory(inode) ? 0 : inode.mode & (inode.mode & S_IXGRP ? S_ISUID | S_ISGID : S_ISUID);
    return cleared === 0 ? owner : { ...owner, mode: inode.mode & ~cleared };
  };
}

/** Evaluates an edit, and enables the POSIX extension if only that can store it. */
export async function prepareEdit(dfs: Dfs, edit: Edit, current: Inode): Promise<ReturnType<Edit>> {
  const change = edit(current);
  if (change.atimeNs !== undefined || (change.mode ?? 0) & S_ISVTX) await dfs.fs.enableExtension();
  return change;
}

export async function editPath(dfs: Dfs, path: PathLike, follow: boolean, edit: Edit): Promise<void> {
  await dfs.entries.change(absolute(path), 'setattr', follow ? TARGET : ENTRY, async (handle, links) => {
    await handle.changeWhile(links, await prepareEdit(dfs, edit, handle.inode));
  });
}

export async function statPath(dfs: Dfs, path: PathLike, follow: boolean): Promise<InodeStat> {
  return dfs.entries.read(absolute(path), 'stat', follow ? TARGET : ENTRY, async (handle, tx, { inode }) => ({
    oid: inode.oid,
    stat: await handle.statFrom(inode, tx),
  }));
}

/** The inode at a path: one round trip less than `statPath`. */
export async function inodeAt(dfs: Dfs, path: PathLike, follow: boolean): Promise<Inode> {
  return (await dfs.entries.find(absolute(path), 'stat', follow ? TARGET : ENTRY)).found.inode;
}

export function checkAccess(dfs: Dfs, path: PathLike, wanted: number): Promise<void> {
  return dfs.entries.read(absolute(path), 'access', TARGET, (handle, tx) => handle.checkAccess(wanted, tx));
}
