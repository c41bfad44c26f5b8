import type { Container } from '@daos/client';
import { QueryFlag, objectIdParse, objectIdToString, objectIdType, type ObjectId } from '@daos/common';

import type { Dfs } from '../dfs.js';
import { OTYPE_FILE } from '../layout.js';
import { markBelow } from './mark.js';

/** Where leaked objects are put, as by checkers of other file systems. */
const LOST_AND_FOUND = '/lost+found';
/** Below this akey is the data of a file. */
const DATA_AKEY = '0';

/**
 * Gives leaked objects names in `/lost+found/NAME`: files and the topmost of folders, whose entries come along. Returns what was done.
 */
export async function relink(files: Dfs, leaked: readonly string[], name: string, signal: AbortSignal): Promise<string> {
  if (leaked.length === 0) return 'nothing to relink';
  const held = new Set<string>();
  for (const oid of leaked.map(objectIdParse)) {
    if (isFile(oid) || held.has(objectIdToString(oid))) continue;
    await markBelow(files.fs, oid, held, signal);
  }
  const path = `${LOST_AND_FOUND}/${name}`;
  await files.mkdir(path, { recursive: true, mode: 0o700 });
  const place = await files.directory(path);
  const linked = leaked.filter((id) => !held.has(id));
  for (const oid of linked.map(objectIdParse)) {
    signal.throwIfAborted();
    await place.adopt(
      objectIdToString(oid),
      oid,
      isFile(oid) ? { chunkSize: await chunkSizeOf(files.container, oid, files.chunkSize) } : {},
    );
  }
  return `linked ${linked.length} in ${path}`;
}

function isFile(oid: ObjectId): boolean {
  return objectIdType(oid) === OTYPE_FILE;
}

/** Only the lost inode knew it. At least what a chunk holds, and what files have that choose none. */
async function chunkSizeOf(container: Container, oid: ObjectId, least: number): Promise<number> {
  const object = container.objOpen(oid, { mode: 'ro' });
  let found = least;
  for await (const dkey of object.dkeys()) {
    const { recx } = await object.queryKey(undefined, QueryFlag.MAX | QueryFlag.RECX, { dkey, akey: DATA_AKEY });
    if (recx) found = Math.max(found, Number(recx.idx + recx.nr));
  }
  return found;
}
