import type { RpcDef } from '@daos/cart';
import { DaosError, Retry, isDaosError, type Iod } from '@daos/common';
import type { ShardPlace } from '@daos/placement';

import { MemberRoute } from '../ec/members.js';
import { checksummerOf } from '../../checksum.js';
import type { ObjFetchedIod, ObjHead } from '../../rpc.js';
import { SMALL_ITEMS_MAX, SMALL_KEY_BYTES_MAX, type ObjItem, type ObjItemsOut } from '../../rpc/small.js';
import { soleGroupOf } from '../../sole_group.js';
import { forEachBounded } from '../bounded.js';
import type { DcObject } from '../object.js';
import { callReading } from '../read.js';
import { ReadRoute, isHung, isReadable, leaderOf, type ReplicaRoute } from '../replicas.js';
import type { ObjOptions } from '../retry.js';
import { FetchReader, type ObjFetched } from '../shard_fetch.js';
import type { TxRead } from '../tx/read_set.js';

/** A dkey, or without one a whole object. */
export interface Item {
  readonly obj: DcObject;
  readonly dkey?: Uint8Array | undefined;
  /** Only this group of the object. */
  readonly group?: number;
}

export interface ItemsCall<Req, Rep, T> {
  readonly rpc: RpcDef<Req, ObjItemsOut<Rep>>;
  readonly make: (head: ObjHead, items: ObjItem[], place: ShardPlace) => Req;
  /** It runs under the pool map by which `place` has served the item. */
  readonly decode: (obj: DcObject, reply: Rep, data: Uint8Array, place: ShardPlace) => T;
  /** What the reply for an item depends on. Without it, nothing is read in a transaction that writes. */
  readonly seen?: (item: Item & { readonly group: number }, reply: Rep) => TxRead[];
  readonly options: ObjOptions;
}

interface Placed extends Item {
  readonly index: number;
  readonly group: number;
  readonly hash: bigint;
  readonly place: ShardPlace;
}

type Batch = [Placed, ...Placed[]];

/**
 * Reads items of one container with one request per leader and 128 items. An item is undefined when the caller has to read it in the usual
 * way, which handles all that is unusual: full stripes, failures and a new pool map.
 */
export async function readItems<Req, Rep, T>(items: readonly Item[], call: ItemsCall<Req, Rep, T>): Promise<(T | undefined)[]> {
  const results: (T | undefined)[] = items.map(() => undefined);
  const pool = items[0]?.obj.cont.pool;
  const { tx } = call.options;
  if (!pool || (tx?.isReadOnly === false && !call.seen)) return results;
  const { version } = pool.map;
  const batches = batchesOf(items, tx ? 1 : SMALL_ITEMS_MAX);
  await forEachBounded(batches.length, async (i) => {
    try {
      await readBatch(batches[i] as Batch, version, call, results);
    } catch (error) {
      if (!Retry.isDamaged(error) && !isDaosError(error, 'OVERFLOW', 'NONEXIST', 'RF', 'NO_PERM')) throw error;
    }
  });
  return results;
}

/** Verifies and splits the data of an item. */
export function valuesOf(obj: DcObject, iods: readonly Iod[], found: readonly ObjFetchedIod[], data: Uint8Array): ObjFetched[] {
  if (found.length !== iods.length) throw new DaosError('PROTO', 'a fetch returned an unexpected number of values');
  return new FetchReader(obj, checksummerOf(obj.cont), { iods: found }, data).read(iods, [], undefined);
}

function batchesOf(items: readonly Item[], itemsMax: number): Batch[] {
  const batches: Batch[] = [];
  const open = new Map<number, Batch>();
  for (const [index, item] of items.entries()) {
    const placed = placeItem(item, index);
    if (!placed) continue;
    const { place } = placed;
    let batch = open.get(place.targetId);
    if (batch && batch.length < itemsMax) batch.push(placed);
    else {
      open.set(place.targetId, (batch = [placed]));
      batches.push(batch);
    }
  }
  return batches;
}

/** Undefined when no single target can serve the item now. */
function placeItem({ obj, dkey, group: given }: Item, index: number): Placed | undefined {
  obj.check(false);
  const sole = dkey || given !== undefined ? undefined : soleGroupOf(obj.cont.uuid, obj.oid);
  const group = dkey ? obj.groupOf(dkey) : (given ?? sole?.group);
  if (group === undefined || (dkey?.length ?? 0) > SMALL_KEY_BYTES_MAX) return undefined;
  const source = obj.replicasOf(group);
  if (!source.replicas.every((replica) => isReadable(replica) && replica.rank >= 0)) return undefined;
  const hash = obj.isRedundant ? obj.hashOf(group, dkey) : 0n;
  const place = obj.erasure ? source.replicas.find(({ shard }) => shard === sole?.shards[0]) : leaderOf(source, hash);
  if (!place || source.silentRanks.has(place.rank)) return undefined;
  // Without redundancy, the single reads would go to the same target, which may only have been busy.
  return obj.isRedundant && isHung(source, place) ? undefined : { obj, dkey, index, group, hash, place };
}

function routeOf({ obj, group, hash, place }: Placed): ReplicaRoute | undefined {
  if (obj.erasure) return new MemberRoute(obj, obj.erasure, group, obj.erasure.memberAt(place));
  return obj.isRedundant ? new ReadRoute(() => ({ ...obj.replicasOf(group), isFresh: true }), hash) : undefined;
}

async function readBatch<Req, Rep, T>(
  batch: Batch,
  version: number,
  call: ItemsCall<Req, Rep, T>,
  results: (T | undefined)[],
): Promise<void> {
  const [{ obj, group, place }] = batch;
  const route = routeOf(batch[0]);
  const items = batch.map((item) => ({ oid: item.obj.oid, shard: item.place.shard, dkey: item.dkey }));
  let lastShard: number | undefined;
  const make = (head: ObjHead): Req => {
    lastShard = head.shard;
    return call.make(head, items, place);
  };
  const { rpc, options } = call;
  const seen = (output: ObjItemsOut<Rep> | undefined): TxRead[] =>
    batch.flatMap((item, i) => (output?.items[i] === undefined ? [] : (call.seen?.(item, output.items[i]) ?? [])));
  const { output, data } = await callReading({ obj, group, write: false, route, rpc, flags: 0, apiFlags: 0, make, options }, seen);
  // A retry may have gone to another target, which has other shards.
  if (lastShard !== place.shard || obj.cont.pool.map.version !== version) return;
  let at = 0;
  for (const [i, item] of batch.entries()) {
    const [reply, bytes] = [output.items[i], data.subarray(at, (at += output.lengths[i] ?? 0))];
    if (reply !== undefined) results[item.index] = call.decode(item.obj, reply, bytes, place);
  }
}
