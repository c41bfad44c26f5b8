import { DaosError, EPOCH_MAX, objectIdClass, objectIdToString, uuidGenerate, type UnitOid, type Uuid } from '@daos/common';
import { dsContAggregationGap, dsContSnapshots } from '@daos/container/internal';
import type { Xstream } from '@daos/engine';
import { getLogger } from '@daos/gurt';
import type { ObjRepair } from '@daos/object/dc';
import { OBJ_REPAIR, OBJ_TARGET, PoolRules } from '@daos/object/internal';

import { readableGroup } from '../target/placement_plan.js';
import { ObjectCalls, SessionCalls } from './calls.js';
import { Jobs } from './jobs.js';
import { mergeGroup, type MergeCounts } from './merge_group.js';

/** That one target coordinates at a time. */
const REPAIRS_MAX = 16;
const PASSES_MAX = 4;
const NOTHING: ObjRepair = { repaired: 0, unverified: 0, lost: 0, ambiguous: 0, ranks: [] };
/** Any shard may lack anything, so nothing that is missing counts as deleted. */
const UNKNOWN_AGE = { moment: EPOCH_MAX, isComplete: false };

const log = getLogger('rebuild');

/** Serves OBJ_REPAIR in a target xstream, for handles with write access. */
export function serveRepair(xs: Xstream): void {
  const jobs = new Jobs<ObjRepair>();
  xs.tls(OBJ_TARGET).serve(OBJ_REPAIR, async (target, { input: { head, force } }) => {
    const { handle, unit } = await target.admitWrite(head);
    const result = await jobs.poll(`${handle.handle} ${objectIdToString(unit.oid)} ${unit.shard} ${force}`, () => {
      if (jobs.runningCount >= REPAIRS_MAX) throw new DaosError('OVERLOAD_RETRY', `target ${xs.target} is repairing other objects`);
      return repairGroup(xs, handle.poolUuid, handle.containerUuid, unit, force);
    });
    return { output: { mapVersion: handle.poolMapVersion, epoch: 0n, enqueueId: 0, isDone: result !== undefined, ...(result ?? NOTHING) } };
  });
}

async function repairGroup(xs: Xstream, pool: Uuid, container: Uuid, unit: UnitOid, force: boolean): Promise<ObjRepair> {
  const { placement, faultLevel, cellRecords } = await new PoolRules(xs, pool).of(container);
  const { oid, shard, layoutVersion } = unit;
  const { groupSize, kind, dataCells } = objectIdClass(oid);
  const subject = `object ${objectIdToString(oid)}`;
  const members = readableGroup(placement, unit, { faultLevel });
  if (members.length < (kind === 'ec' ? dataCells : 1)) throw new DaosError('DATA_LOSS', `too few shards of ${subject} are in service`);
  // The rebuild may have copied the old state already.
  if (placement.findRebuild(oid, placement.map.version, { faultLevel, layoutVersion, group: Math.trunc(shard / groupSize) }).length > 0) {
    throw new DaosError('BUSY', `${subject} is being rebuilt: repair it when dmg pool query shows that the rebuild is done`);
  }
  const calls = new SessionCalls(xs, { pool, session: uuidGenerate() }, new AbortController().signal);
  const object = new ObjectCalls(calls, container, unit);
  const pass = async (): Promise<MergeCounts> => {
    const snapshots = await dsContSnapshots(xs, pool, container);
    const aggregatedTo = force ? 0n : xs.hlc.get() - dsContAggregationGap(xs);
    const aged = members.map((place) => ({ ...place, ...UNKNOWN_AGE, aggregatedTo }));
    return mergeGroup(object, aged, { cellRecords, snapshots, repairsUpTo: xs.hlc.get() });
  };
  try {
    const result = await calls.open(members, false, () => untilUnchanged(pass));
    if (result.ranks.length > 0) log.warn(`pool ${pool}, container ${container}, ${subject}: repaired on ranks ${result.ranks.join()}`);
    return result;
  } finally {
    // Each write was durable, and a session that cannot be closed expires.
    await Promise.allSettled(members.map((member) => calls.close([member])));
  }
}

/** A client's write during a pass may rely on a key's earlier state, which that pass then punches. The next one logs its creation. */
async function untilUnchanged(pass: () => Promise<MergeCounts>): Promise<ObjRepair> {
  const first = await pass();
  let last = first;
  for (let count = 1; count < PASSES_MAX && last.ranks.size > 0; count++) last = await pass();
  return { repaired: first.repaired, unverified: first.unverified, lost: last.lost, ambiguous: last.ambiguous, ranks: [...first.ranks] };
}
