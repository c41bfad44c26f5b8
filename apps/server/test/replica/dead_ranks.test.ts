import { ControlLog } from '@daos/control';
import { RASEvent } from '@daos/proto/shared/event';

import { applyEventOnLeader } from '../../src/events/leader_events.js';
import { RasId, RasSeverity } from '../../src/events/ras_event.js';
import type { ManagementService } from '../../src/system/management_service.js';
import { SystemDb } from '../../src/system/system_db.js';
import { ReplicaCluster } from './replica_cluster.js';

it('a report of a dead rank counts only while its reporter is in the group, and has not started again', async () => {
  const cluster = await ReplicaCluster.create(3);
  const log = await ControlLog.open({ file: '/dev/null', mask: 'ERROR' });
  try {
    await cluster.startAll();
    const ms = await cluster.untilLeader();
    const db = ms.requireLeader();
    const report = async (rank: number, reporter?: RASEvent['reporter']) => {
      await applyEventOnLeader(RASEvent.fromPartial({ id: RasId.SWIM_RANK_DEAD, rank, reporter }), ms, log);
      return db.state.memberByRank(rank)?.state;
    };
    await db.updateMember(0, () => ({ incarnation: '10' }));
    expect(await report(2, { rank: 0, incarnation: 9n })).toBe('Joined');
    expect(await report(2, { rank: 0, incarnation: 10n })).toBe('Excluded');
    expect(await report(1, { rank: 2, incarnation: 99n })).toBe('Joined');
    // An engine of version 0.1.0 names no reporter.
    expect(await report(1)).toBe('Excluded');
  } finally {
    await cluster.remove();
    await log.close();
  }
});

it('a restart of a server logs no error, but the death of an engine does', async () => {
  const cluster = await ReplicaCluster.create(3);
  const errors: string[] = [];
  const log = { error: (line: string) => errors.push(line), notice() {} } as unknown as ControlLog;
  try {
    await cluster.startAll();
    const ms = await cluster.untilLeader();
    for (const event of [
      { id: RasId.ENGINE_STOPPED, rank: 1, severity: RasSeverity.NOTICE },
      { id: RasId.ENGINE_DIED, rank: 1, severity: RasSeverity.NOTICE },
      { id: RasId.ENGINE_DIED, rank: 2, severity: RasSeverity.ERROR, msg: 'killed' },
    ])
      await applyEventOnLeader(RASEvent.fromPartial(event), ms, log);
    expect(errors).toEqual(['rank 2: Joined->Errored (killed)']);
  } finally {
    await cluster.remove();
  }
});

it('records each change of the replicas of a pool service within one term, and none of an earlier term', async () => {
  const db = new SystemDb(async (entry) => db.apply(entry));
  const uuid = '11111111-1111-4111-8111-111111111111';
  await db.addPool({
    uuid,
    label: 'tank',
    state: 'Ready',
    replicas: [0],
    replicasVersion: 0,
    ranks: [0, 1, 2],
    tierBytes: [1, 1],
    lastUpdate: '',
  });
  const ms = { requireLeader: () => db } as ManagementService;
  for (const [version, ...svcReps] of [
    [2, 0, 1],
    [2, 1],
    [1, 2],
  ]) {
    const extendedInfo = { $case: 'poolSvcInfo', value: { svcReps, version: BigInt(version!) } } as const;
    await applyEventOnLeader(RASEvent.fromPartial({ id: RasId.POOL_REPLICAS_UPDATED, poolUuid: uuid, extendedInfo }), ms, {} as ControlLog);
  }
  expect(db.state.poolByUuid(uuid)?.replicas).toEqual([1]);
});
