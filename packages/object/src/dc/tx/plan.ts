import { DaosError } from '@daos/common';
import type { ShardPlace } from '@daos/placement';

import type { ObjCpdIn } from '../../rpc.js';
import { isReadable } from '../replicas.js';
import { placesWithCells } from '../ec/spread.js';
import { isReading, type EncodedOperation, type TxOperation } from './operation.js';

/** Who does what of a transaction, as the present pool map places its objects. */
export interface TxPlan {
  readonly leader: TxTarget;
  /** How many of `targets` write; 0 when the transaction has only read. */
  readonly writers: number;
  /** All targets, the leader first, then others that write, then those where something was read only. */
  readonly targets: readonly TxTarget[];
  /** Per operation pairs (index in `targets`, shard of the object there). */
  readonly places: readonly (readonly number[])[];
}

/** A target that takes part. */
export interface TxTarget {
  readonly rank: number;
  readonly target: number;
}

interface Part extends TxTarget {
  operations: number;
  writes: boolean;
  /** It has all that it writes. */
  canLead: boolean;
  /** It has some of what it writes. */
  knows: boolean;
}

interface Place {
  readonly part: Part;
  readonly shard: number;
}

/**
 * Places the operations of a transaction. Its leader is the replica that leads other modifications of the same dkey, or else the target
 * with most to do. Throws DER_IO when no target can make a modification.
 */
export function planTx(operations: readonly TxOperation[]): TxPlan {
  return planOnOne(operations) ?? planOnMany(operations);
}

/** The common case: all lies on one target, and nowhere else. */
function planOnOne(operations: readonly TxOperation[]): TxPlan | undefined {
  let leader: ShardPlace | undefined;
  let writers = 0;
  const places: (readonly number[])[] = [];
  for (const operation of operations) {
    const own: number[] = [];
    for (const group of operation.groups) {
      const place = operation.obj.solePlace(group);
      leader ??= place;
      if (!place || place.rank !== leader?.rank || place.target !== leader.target) return undefined;
      own.push(0, place.shard);
    }
    places.push(own);
    if (!isReading(operation)) writers = 1;
  }
  return leader && { leader, writers, targets: [leader], places };
}

function planOnMany(operations: readonly TxOperation[]): TxPlan {
  const parts = new Map<string, Part>();
  const placed = operations.map((operation) => placesOf(operation, parts));
  const all = [...parts.values()];
  const writers = all.filter(({ writes }) => writes);
  const able = (writers.length > 0 ? writers : all).filter(({ canLead }) => canLead);
  // in a pool with few targets left those that are in service may also be filled with what others had
  const candidates = able.length > 0 ? able : writers.filter(({ knows }) => knows);
  const leader = usualLeader(operations, candidates) ?? busiestOf(candidates);
  if (!leader) throw new DaosError('IO', 'no target that the transaction writes to is in service');
  const targets = [leader, ...writers.filter((part) => part !== leader), ...all.filter((part) => !part.writes && part !== leader)];
  const indices = new Map(targets.map((part, index) => [part, index]));
  const places = placed.map((list) => list.flatMap(({ part, shard }) => [indices.get(part) as number, shard]));
  return { leader, writers: writers.length, targets, places };
}

/** The participants of a request, as triples (rank, target, 0). */
export function participantsOf({ targets }: TxPlan): number[] {
  const triples: number[] = [];
  for (const { rank, target } of targets) triples.push(rank, target, 0);
  return triples;
}

/** The operations of a request. What only shards without a target would do is left out. */
export function placedOperations({ places }: TxPlan, encoded: readonly EncodedOperation[]): ObjCpdIn['ops'] {
  const placed: ObjCpdIn['ops'][number][] = [];
  for (let i = 0; i < encoded.length; i++) {
    const { kind, oid, dkey, dkeyChecksum, iods, isExistence, dataBytes } = encoded[i] as EncodedOperation;
    const own = places[i] as readonly number[];
    if (own.length > 0) placed.push({ kind, oid, places: own, dkey, dkeyChecksum, iods, isExistence, dataBytes });
  }
  return placed;
}

/** The values of these operations, out of those of all. */
export function placedData({ places }: TxPlan, encoded: readonly EncodedOperation[], data: readonly Uint8Array[]): readonly Uint8Array[] {
  if (places.every(({ length }) => length > 0)) return data;
  let next = 0;
  return encoded.flatMap(({ dataBytes }, i) => {
    const from = next;
    for (let bytes = 0; bytes < dataBytes;) bytes += (data[next++] as Uint8Array).length;
    return (places[i] as readonly number[]).length > 0 ? data.slice(from, next) : [];
  });
}

/** Everybody who holds a shard writes; what was read is checked by all whom readers may ask. */
function placesOf(operation: TxOperation, parts: Map<string, Part>): Place[] {
  const { obj, groups } = operation;
  const reads = isReading(operation);
  return groups.flatMap((group) => {
    if (obj.erasure) return placesWithCells(operation, obj.placesOf(group)).map((place) => take(place, parts, reads, isReadable(place)));
    // of a group without replicas, the place where it is; a second one is where it moves
    const only = obj.isRedundant ? undefined : obj.placeOf(group);
    const serves = (place: ShardPlace): boolean => (only ? place === only : isReadable(place));
    const shards = obj.placesOf(group).filter((place) => place.shard >= 0 && (!reads || serves(place)));
    if (shards.length === 0) throw new DaosError('IO', `no shard of group ${group} of ${obj.subject} is in service`);
    return shards.map((place) => take(place, parts, reads, serves(place)));
  });
}

function take(place: ShardPlace, parts: Map<string, Part>, reads: boolean, serves: boolean): Place {
  const part = partOf(place, parts);
  part.operations++;
  if (!reads) {
    part.writes = true;
    part.canLead &&= serves;
    part.knows ||= serves;
  }
  return { part, shard: place.shard };
}

function partOf({ rank, target }: ShardPlace, parts: Map<string, Part>): Part {
  const key = `${rank}.${target}`;
  let part = parts.get(key);
  if (!part) parts.set(key, (part = { rank, target, operations: 0, writes: false, canLead: true, knows: false }));
  return part;
}

/** When all is written below one dkey: who leads plain modifications of it. */
function usualLeader(operations: readonly TxOperation[], candidates: readonly Part[]): Part | undefined {
  const [first, ...others] = operations.filter((operation) => !isReading(operation));
  if (!first?.dkey || !first.obj.isRedundant) return undefined;
  const { obj, dkey } = first;
  const isOne = others.every(
    (other) => other.obj.oid.lo === obj.oid.lo && other.obj.oid.hi === obj.oid.hi && other.dkey && Buffer.compare(other.dkey, dkey) === 0,
  );
  if (!isOne) return undefined;
  const { rank, target } = obj.leaderOf(dkey);
  return candidates.find((part) => part.rank === rank && part.target === target);
}

function busiestOf(candidates: readonly Part[]): Part | undefined {
  let busiest: Part | undefined;
  for (const part of candidates) if (!busiest || part.operations > busiest.operations) busiest = part;
  return busiest;
}
