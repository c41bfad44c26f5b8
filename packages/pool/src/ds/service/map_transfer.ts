import { createHash } from 'node:crypto';

import { TAG_SYSTEM, type RpcCaller } from '@daos/cart';
import { isDaosError, poolMapDeltaApply, poolMapDeltaEncode, type PoolMap, type Uuid } from '@daos/common';

import { POOL_TGT_MAP_DELTA, POOL_TGT_MAP_UPDATE } from '../../rpc.js';
import type { PoolMapRecord } from '../shard/storage.js';

const TIMEOUT_MS = 10_000;

/**
 * The changes from one pool map to the next. The leader sends to every engine, and a map grows with the number of engines, so whole maps
 * would make its traffic quadratic.
 */
export interface MapDelta {
  readonly changes: Uint8Array;
  /** SHA-256 of the encoded new map. */
  readonly digest: Uint8Array;
}

export function mapDeltaOf(base: PoolMap, map: PoolMap): MapDelta {
  return { changes: poolMapDeltaEncode(base, map), digest: digestOf(map.encode()) };
}

/** The encoded new map, or undefined if `own` is not the base of the delta. */
export function applyMapDelta(own: PoolMap | undefined, { changes, digest }: MapDelta): Buffer | undefined {
  if (!own) return undefined;
  try {
    const map = poolMapDeltaApply(own, changes).encode();
    return digestOf(map).equals(digest) ? map : undefined;
  } catch (error) {
    if (isDaosError(error, 'MISMATCH', 'INVAL', 'DF_INCOMPT')) return undefined;
    throw error;
  }
}

export interface MapPush {
  readonly pool: Uuid;
  readonly rank: number;
  readonly record: PoolMapRecord;
  readonly delta: MapDelta | undefined;
  readonly signal: AbortSignal;
}

/** Sends a map to one rank: as a delta if there is one, and whole if the rank cannot apply that. */
export async function pushMapTo(caller: RpcCaller, { pool, rank, record, delta, signal }: MapPush): Promise<void> {
  const { map, mapVersion: version, ...rest } = record;
  const to = { rank, tag: TAG_SYSTEM };
  const input = { pool, version, ...rest };
  const optionsWith = (data: Uint8Array) => ({ data: [data], timeoutMs: TIMEOUT_MS, signal });
  if (delta) {
    const sending = caller.call(to, POOL_TGT_MAP_DELTA, { ...input, digest: delta.digest }, optionsWith(delta.changes));
    if ((await sending).output.isApplied) return;
  }
  await caller.call(to, POOL_TGT_MAP_UPDATE, input, optionsWith(map));
}

function digestOf(map: Uint8Array): Buffer {
  return createHash('sha256').update(map).digest();
}
