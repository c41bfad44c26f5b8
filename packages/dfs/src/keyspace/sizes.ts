// What an entry's key names, with the size and epoch of its file as one transaction sees them.
import type { ArrayObject, Tx } from '@daos/client';
import { forEachLimit } from '@daos/gurt';

import type { FileSystem } from '../file_system.js';
import { NO_CONTENT, decodeAnnotation, infoOf, type KeyInfo, type Location } from './annotation.js';
import { kindOf, type Entry } from './entries.js';

const STATS_IN_FLIGHT = 32;

export interface Located {
  readonly location: Location;
  readonly entry: Entry;
  /** Where it is known without a request. */
  readonly content?: typeof NO_CONTENT | undefined;
}

/** Undefined for a directory that was not stored as a key. */
export async function currentInfo(
  fs: FileSystem,
  at: Location,
  entry: Entry | undefined,
  tx: Tx,
  opened?: ArrayObject,
): Promise<KeyInfo | undefined> {
  if (!entry) return undefined;
  if (kindOf(entry) === 'directory') return entry.annotation && infoOf(at, entry, NO_CONTENT);
  return infoOf(at, entry, entry.small ?? (await (opened ?? fs.openFileArray(entry.inode, 'ro')).stat({ tx })));
}

/**
 * As `currentInfo` for each. Several files are first queried together, outside the transaction, which then must not modify anything. One
 * that still has the epoch of its annotation had it in the transaction too.
 */
export async function infosIn(fs: FileSystem, all: readonly (Located | undefined)[], tx: Tx): Promise<(KeyInfo | undefined)[]> {
  const infos = all.map((one) => one?.content && infoOf(one.location, one.entry, one.content));
  const files = all.flatMap((one, i) => (one && !one.content && kindOf(one.entry) === 'file' ? { i, ...one } : []));
  const states = files.length > 1 ? await fs.container.leaseSession().statesOf(files.map(({ entry }) => entry.inode.oid)) : [];
  for (const [j, { i, location, entry }] of files.entries()) {
    const [state, annotated] = [states[j], decodeAnnotation(entry.annotation)];
    const content = state && fs.openFileArray(entry.inode, 'ro').statOf(state);
    if (content && content.maxEpoch === annotated?.epoch && content.size === BigInt(annotated.size)) {
      infos[i] = infoOf(location, entry, content);
    }
  }
  const rest = all.flatMap((one, i) => (one && !infos[i] ? { i, ...one } : []));
  await forEachLimit(rest, STATS_IN_FLIGHT, async ({ i, location, entry }) => (infos[i] = await currentInfo(fs, location, entry, tx)));
  return infos;
}
