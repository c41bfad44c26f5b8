import type { Dfs } from '../../dfs.js';
import { HISTORY_NAMES } from '../../layout.js';
import { Fields, entryFetch, isEntry, lookUp } from '../../namespace/lookup.js';
import { namesOf } from '../../namespace/walk.js';
import { decodeAnnotation } from '../annotation.js';
import { Xattr } from '../entries.js';
import { KEPT_XATTR, decodeKept } from './kept.js';

const FIELDS = new Fields([Xattr.annotation, KEPT_XATTR], false);

export interface HistoryUsage {
  readonly versions: number;
  readonly markers: number;
  /** The sizes of the versions when they were replaced. */
  readonly bytes: number;
  /** False when the signal has ended the count. */
  readonly isComplete: boolean;
}

/** Counts the old versions of a keyspace, with two requests per page of them. Undefined unless it keeps versions. */
export async function historyUsage({ fs }: Dfs, signal?: AbortSignal): Promise<HistoryUsage | undefined> {
  const top = await entryFetch(fs.shared, HISTORY_NAMES.table);
  if (!top) return undefined;
  const table = fs.openDirectoryObject(top.oid);
  const usage = { versions: 0, markers: 0, bytes: 0 };
  for await (const names of namesOf(table)) {
    if (signal?.aborted) return { ...usage, isComplete: false };
    // The lists of slots have no address in their names.
    const kept = names.filter((name) => name.includes('.'));
    for (const { xattrs } of (await lookUp(table, kept, FIELDS, {})).filter(isEntry)) {
      usage[decodeKept(xattrs.get(KEPT_XATTR)).isMarker ? 'markers' : 'versions']++;
      usage.bytes += decodeAnnotation(xattrs.get(Xattr.annotation))?.size ?? 0;
    }
  }
  return { ...usage, isComplete: true };
}
