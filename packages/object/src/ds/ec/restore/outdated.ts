import { EPOCH_MAX, isDaosError, objectIdClass, type EpochRange, type UnitOid } from '@daos/common';
import { vosHistoryRows, type VosExported, type VosHistoryRow, type VosShardExport } from '@daos/vos';

import { Erasure } from '../../../dc/ec/erasure.js';
import { objectIdClassBits } from '../../../key_flavours.js';
import { Member } from '../../merge/members.js';
import { historyOf } from './dkey_reader.js';
import { hasMissed, type ReadableEpochs } from './missed.js';
import type { DkeyHistory } from './settled.js';

/** `vosShardExport` of one shard. */
export type ReadOutline = (request: Pick<VosShardExport, 'epr' | 'dkeys' | 'anchor' | 'isOutline' | 'isInDoubt'>) => Promise<VosExported>;

/** An erasure-coded shard that has an earlier state. */
export interface ReturningShard extends ReadableEpochs {
  readonly unit: UnitOid;
  readonly cellRecords: number;
  readonly own: ReadOutline;
  /** The shard as it should be: a `RestoredShard`, or the target that has stood in for it. */
  readonly current: ReadOutline;
}

interface DkeyOutline {
  readonly key: Uint8Array;
  readonly history: DkeyHistory;
}

/** Dkeys that are replaced or looked up together. */
const DKEYS_MAX = 256;
const NOTHING: DkeyHistory = { object: [], dkey: [], akeys: [] };
const UNKNOWN_AGE = { moment: EPOCH_MAX, isComplete: false, aggregatedTo: 0n };

/** The dkeys in which a returning shard has missed something, for `VosShardCopy.outdated`. It reads no values. */
export async function* outdatedDkeys(shard: ReturningShard): AsyncGenerator<Uint8Array[]> {
  const epr = { lo: 0n, hi: shard.epoch };
  // Its dkeys that the group has deleted and aggregated are found only by asking for each.
  let unmatched = 0;
  for await (const _ of dkeysOf(ownWithUndecided(shard), epr)) unmatched++;
  const outdated: Uint8Array[] = [];
  for await (const { key, history } of dkeysOf(shard.current, epr)) {
    const own = await ownHistory(shard, key, epr);
    if (own && own !== NOTHING) unmatched--;
    if (!own || isOutdated(shard, key, own, history)) outdated.push(key);
    if (outdated.length === DKEYS_MAX) yield outdated.splice(0);
  }
  if (outdated.length > 0) yield outdated;
  if (unmatched > 0) yield* deletedDkeys(shard, epr);
}

async function* deletedDkeys(shard: ReturningShard, epr: EpochRange): AsyncGenerator<Uint8Array[]> {
  const keys = new Map<string, Uint8Array>();
  const deleted = async (): Promise<Uint8Array[][]> => {
    for await (const { key } of dkeysOf(shard.current, epr, [...keys.values()])) keys.delete(String(key));
    const left = [...keys.values()];
    keys.clear();
    return left.length > 0 ? [left] : [];
  };
  for await (const { key } of dkeysOf(ownWithUndecided(shard), epr)) {
    if (keys.set(String(key), key).size === DKEYS_MAX) yield* await deleted();
  }
  if (keys.size > 0) yield* await deleted();
}

function ownWithUndecided({ own }: ReturningShard): ReadOutline {
  return (request) => own({ ...request, isInDoubt: () => true });
}

/** Undefined if the shard has left in the middle of a transaction on the dkey. */
async function ownHistory({ own }: ReturningShard, key: Uint8Array, epr: EpochRange): Promise<DkeyHistory | undefined> {
  try {
    for await (const { history } of dkeysOf(own, epr, [key])) return history;
    return NOTHING;
  } catch (error) {
    if (isDaosError(error, 'INPROGRESS')) return undefined;
    throw error;
  }
}

function isOutdated(shard: ReturningShard, key: Uint8Array, own: DkeyHistory, current: DkeyHistory): boolean {
  const { oid, shard: number, layoutVersion } = shard.unit;
  const erasure = new Erasure(objectIdClassBits(oid) >>> 24, objectIdClass(oid), layoutVersion, shard.cellRecords);
  const cell = erasure.cellAt(key, number % erasure.stripes.cellCount);
  const member = (history: DkeyHistory): Member => new Member(number, cell, UNKNOWN_AGE, history, erasure);
  return hasMissed(member(own), member(current), shard, BigInt(shard.cellRecords));
}

/** An export also names dkeys that clients have written only since the range. Without them, every scan finds the same. */
async function* dkeysOf(read: ReadOutline, epr: EpochRange, dkeys?: readonly Uint8Array[]): AsyncGenerator<DkeyOutline> {
  for await (const outline of exportedDkeys(read, epr, dkeys)) {
    const { dkey, akeys } = outline.history;
    if (dkey.length > 0 || akeys.some(({ marks, versions }) => marks.length + versions.length > 0)) yield outline;
  }
}

/** A dkey may continue in the next part, which then begins with its heads again. */
async function* exportedDkeys(read: ReadOutline, epr: EpochRange, dkeys: readonly Uint8Array[] | undefined): AsyncGenerator<DkeyOutline> {
  let object: VosHistoryRow | undefined;
  let last: { readonly key: Uint8Array; readonly rows: VosHistoryRow[] } | undefined;
  let anchor: Uint8Array | undefined;
  do {
    const part = await read({ epr, isOutline: true, ...(dkeys && { dkeys }), ...(anchor && { anchor }) });
    for (const row of vosHistoryRows(part)) {
      if (row.kind === 'object') object = row;
      else if (row.kind !== 'dkey') last?.rows.push(row);
      else if (!last || Buffer.compare(last.key, row.key) !== 0) {
        if (last) yield { key: last.key, history: historyOf(last.rows) };
        last = { key: Uint8Array.from(row.key), rows: object ? [object, row] : [row] };
      }
    }
    anchor = part.next;
  } while (anchor);
  if (last) yield { key: last.key, history: historyOf(last.rows) };
}
