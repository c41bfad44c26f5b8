import { isDaosError, objectIdClassId, type ObjectId, type Uuid } from '@daos/common';
import { ReqType, type TargetXstream } from '@daos/engine';
import { checkServer, dsPoolChildLookup, type PoolSystem } from '@daos/pool/ds';
import { vosShardObjects, type VosContainer } from '@daos/vos';

import { CONT_TGT_CLASSES } from '../../rpc.js';
import { dsContShard } from '../target.js';
import { ContTargetOp } from '../target_op.js';

/** The object classes that occur in a container. */
export interface StoredClasses {
  readonly uuid: Uuid;
  readonly classIds: readonly number[];
}

/** An object ID starts with its type and its class. */
const TYPE_AND_CLASS_BYTES = 4;

export function serveStoredClasses(system: PoolSystem): void {
  system.caller.handle(CONT_TGT_CLASSES, async (request) => {
    checkServer(CONT_TGT_CLASSES.name, request);
    const { pool } = request.input;
    const lists = await system.xs.onTargets<Uuid, StoredClasses[]>(ContTargetOp.CLASSES, pool, system.targetsOf(pool));
    return { output: { containers: mergeClasses(lists.flat()) } };
  });
}

export function startStoredClasses(xs: TargetXstream): void {
  xs.operation(ContTargetOp.CLASSES, async (pool: Uuid): Promise<StoredClasses[]> => {
    const found: StoredClasses[] = [];
    const turns = xs.sched.request({ type: ReqType.MIGRATE, pool });
    try {
      for (const uuid of dsPoolChildLookup(xs, pool).vos.containerList()) {
        await turns.yield();
        found.push({ uuid, classIds: await dsContShard(xs, pool, uuid, shardClasses).catch(noneIfDestroyed) });
      }
    } finally {
      turns.end();
    }
    return found;
  });
}

/** One entry for each container. */
export function mergeClasses(lists: readonly StoredClasses[]): StoredClasses[] {
  const merged = new Map<Uuid, Set<number>>();
  for (const { uuid, classIds } of lists) merged.set(uuid, new Set([...(merged.get(uuid) ?? []), ...classIds]));
  return [...merged].map(([uuid, classIds]) => ({ uuid, classIds: [...classIds] }));
}

/** Each class once per object type, including punched objects, which snapshots may hold. The index is ordered by object ID, so the rest is skipped. */
export function shardClasses(shard: VosContainer): number[] {
  const classIds: number[] = [];
  let anchor: Uint8Array | undefined;
  do {
    const { items, next } = vosShardObjects(shard, 1, anchor);
    const oid = items[0]?.oid.oid;
    if (oid) classIds.push(objectIdClassId(oid));
    anchor = next && oid ? behindClass(next, oid) : next;
  } while (anchor);
  return classIds;
}

/** Moves the anchor of an object, which is its index key, behind all objects of the same type and class. */
function behindClass(anchor: Uint8Array, { hi, lo }: ObjectId): Uint8Array {
  const [moved, id] = [Buffer.from(anchor), Buffer.alloc(16)];
  id.writeBigUInt64BE(hi, 0);
  id.writeBigUInt64BE(lo, 8);
  const offset = moved.lastIndexOf(id);
  return offset < 0 ? anchor : moved.fill(0xff, offset + TYPE_AND_CLASS_BYTES);
}

function noneIfDestroyed(error: unknown): number[] {
  if (!isDaosError(error, 'NONEXIST', 'CONT_DESTROYING')) throw error;
  return [];
}
