// The versions in the history. Each is an entry of one hidden directory, the *table*, so whatever copies or checks a tree includes them.
import type { DaosObject, Tx } from '@daos/client';

import type { FileSystem } from '../../file_system.js';
import { Fields } from '../../namespace/lookup.js';
import { pagesOf } from '../../namespace/walk.js';
import { timeOfEpoch } from '../../stat.js';
import { NO_CONTENT, type KeyInfo, type Location } from '../annotation.js';
import { FILE_FIELDS, fetchEntries, type Entry } from '../entries.js';
import { permissionsOf, type Barrier } from '../exposure.js';
import { infosIn } from '../sizes.js';
import { guardsOf, type Guarded } from './custody.js';
import { nameOfKey, type Slot } from './slot_list.js';
import { laterFormat } from './status.js';
import { msOf, sinceMsAt } from './times.js';
import { idOf, impliedMarkerId, modifiedId } from './version_id.js';

const VERSION = 1;
export const KEPT_XATTR = 'daos.version';
const KEPT_FIELDS = new Fields([...FILE_FIELDS.xattrs, KEPT_XATTR], false);
const ENTRIES_PER_FETCH = 256;

/** What the history knows of a version beside its entry. */
export interface KeptRecord {
  readonly position: bigint;
  readonly isMarker: boolean;
  /** When it became the latest version. Not in the records of 0.7.0. */
  readonly sinceMs?: number | undefined;
  /** When it entered the history. */
  readonly retiredMs: number;
  /** The directories of the key at that time, from the root down. */
  readonly above: readonly Barrier[];
}

export interface Kept {
  readonly slot: Slot;
  readonly entry: Entry;
  readonly info: VersionInfo;
  /** The ID of the marker that stands for a removal through a mount after this version. */
  readonly impliedId: string;
}

export type VersionInfo = KeyInfo & { readonly version: NonNullable<KeyInfo['version']> };

/** Where a key's versions are read. */
export type GuardedLocation = Location & Guarded;

export function retiredMsOf(tx: Tx): number {
  return msOf(timeOfEpoch(tx.epoch));
}

export function keptName(key: string, address: string): Buffer {
  return Buffer.from(`${nameOfKey(key)}.${address}`);
}

/** Undefined for those that do not exist. `location` has the directories of the key that exist now. */
export async function readKept(
  fs: FileSystem,
  table: DaosObject,
  wanted: readonly { readonly location: GuardedLocation; readonly address: string }[],
  tx: Tx,
): Promise<(Kept | undefined)[]> {
  const names = wanted.map(({ location, address }) => keptName(location.key, address));
  const pages = await Promise.all(Array.from(pagesOf(names, ENTRIES_PER_FETCH), (page) => fetchEntries(fs, table, page, tx, KEPT_FIELDS)));
  const found = pages.flat().map((entry, i) => {
    if (!entry) return undefined;
    const record = decodeKept(entry.named.xattrs.get(KEPT_XATTR));
    return { ...(wanted[i] as (typeof wanted)[number]), entry, record, content: record.isMarker ? NO_CONTENT : undefined };
  });
  const infos = await infosIn(fs, found, tx);
  return found.map((one, i) => {
    const info = infos[i];
    if (!one || !info) return undefined;
    const { position, isMarker, sinceMs, retiredMs, above } = one.record;
    const id = info.stamp ? idOf(info.stamp) : modifiedId(one.address, info);
    const guards = guardsOf(one.location, above.map(permissionsOf), retiredMs);
    const version = { id, isMarker, sinceMs: sinceMs ?? sinceMsAt(info, position), retiredMs, formerAbove: guards.formerAbove };
    // The implied markers of 0.7.0 were never stored, so one ID served for all of a key.
    const impliedId = impliedMarkerId(info.key, sinceMs === undefined ? undefined : position);
    return { slot: { position, address: one.address }, entry: one.entry, info: { ...info, above: guards.above, version }, impliedId };
  });
}

export function encodeKept(record: KeptRecord): Buffer {
  return Buffer.from(JSON.stringify({ version: VERSION, ...record, position: record.position.toString(16) }));
}

export function decodeKept(bytes: Buffer | undefined): KeptRecord {
  const stored = JSON.parse(bytes?.toString() ?? '{}') as Omit<KeptRecord, 'position'> & { version?: unknown; position: string };
  if (stored.version !== VERSION) throw laterFormat('record of a version');
  const { position, isMarker, sinceMs, retiredMs, above } = stored;
  return { position: BigInt(`0x${position}`), isMarker, sinceMs, retiredMs, above };
}
