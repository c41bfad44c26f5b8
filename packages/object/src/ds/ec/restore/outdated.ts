import { EPOCH_MAX, isDaosError, objectIdClass, type EpochRange, type UnitOid } from '@daos/common';

import { Erasure } from '../../../dc/ec/erasure.js';
import { objectIdClassBits } from '../../../key_flavours.js';
import { Member } from '../../merge/members.js';
import { hasMissed, type ReadableEpochs } from './missed.js';
import { outlinesOf, type ReadOutline } from './outlines.js';
import type { DkeyHistory } from './settled.js';

/** An erasure-coded shard that has an earlier state. */
export interface ReturningShard extends ReadableEpochs {
  readonly unit: UnitOid;
  readonly cellRecords: number;
  readonly own: ReadOutline;
  /** The shard as it should be: a `RestoredShard`, or the target that has stood in for it. */
  readonly current: ReadOutline;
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
  for await (const _ of outlinesOf(ownWithUndecided(shard), epr)) unmatched++;
  const outdated: Uint8Array[] = [];
  for await (const { key, history } of outlinesOf(shard.current, epr)) {
    const own = await ownHistory(shard, key, epr);
    if (own && own !== NOTHING) unmatched--;
    if (!own || !history || isOutdated(shard, key, own, history)) outdated.push(key);
    if (outdated.length === DKEYS_MAX) yield outdated.splice(0);
  }
  if (outdated.length > 0) yield outdated;
  if (unmatched > 0) yield* deletedDkeys(shard, epr);
}

async function* deletedDkeys(shard: ReturningShard, epr: EpochRange): AsyncGenerator<Uint8Array[]> {
  const keys = new Map<string, Uint8Array>();
  const deleted = async (): Promise<Uint8Array[][]> => {
    for await (const { key } of outlinesOf(shard.current, epr, [...keys.values()])) keys.delete(String(key));
    const left = [...keys.values()];
    keys.clear();
    return left.length > 0 ? [left] : [];
  };
  for await (const { key } of outlinesOf(ownWithUndecided(shard), epr)) {
    if (keys.set(String(key), key).size === DKEYS_MAX) yield* await deleted();
  }
  if (keys.size > 0) yield* await deleted();
}

function ownWithUndecided({ own }: ReturningShard): ReadOutline {
  return (request) => own({ ...request, isInDoubt: () => true });
}

/** Undefined if the shard has left in the middle of a transaction on the dkey, or that is too large to compare. */
async function ownHistory({ own }: ReturningShard, key: Uint8Array, epr: EpochRange): Promise<DkeyHistory | undefined> {
  try {
    for await (const { history } of outlinesOf(own, epr, [key])) return history;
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
