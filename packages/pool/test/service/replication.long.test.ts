import { PoolProp } from '@daos/common';
import { until } from '@daos/gurt/testing';
import type { DcPool } from '@daos/pool/dc';
import {
  POOL_SYSTEM,
  dsPoolSvcAddReplicas,
  dsPoolSvcEvict,
  dsPoolSvcQuery,
  dsPoolSvcRemoveReplicas,
  dsPoolSvcSetProp,
  dsPoolSvcStop,
  type PoolSvcTarget,
} from '@daos/pool/ds';
import { FailId, FailMode, faults } from '@daos/gurt';

import { Cluster } from '../cluster.js';

process.env['RDB_ELECTION_TIMEOUT'] = '1000';
process.env['RDB_REQUEST_TIMEOUT'] = '300';
process.env['RDB_LEASE_MAINTENANCE_GRACE'] = '1000';

describe('the service of a pool on three engines', () => {
  const cluster = new Cluster();
  let pool: PoolSvcTarget;
  let handle: DcPool;

  beforeAll(async () => {
    await cluster.start(3);
    pool = await cluster.createPool([0, 1, 2]);
    handle = await cluster.connect(pool);
  });
  afterAll(() => cluster.stop());
  afterEach(() => faults.reset());

  const xs = () => cluster.engine(0).xs;
  const query = () => dsPoolSvcQuery(xs(), pool, 0);
  const setFactor = (value: bigint) => dsPoolSvcSetProp(xs(), pool, [{ number: PoolProp.SVC_REDUN_FAC, value }]);
  async function replicas(count: number): Promise<void> {
    await until(async () => (await query()).serviceRanks.length === count, 20);
  }
  const fail = (id: number) => faults.setFailLoc(id | FailMode.ONCE);

  it('has a replica on each of them', async () => {
    expect(pool.svcRanks).toEqual([0, 1, 2]);
    expect((await query()).serviceRanks).toEqual([0, 1, 2]);
  });

  it('gives the original result of an operation that was done, whose reply was lost with the leader', async () => {
    await cluster.connect(pool);
    await cluster.connect(pool);
    fail(FailId.MD_OP_PASS_NOREPLY_NEWLDR);
    expect(await dsPoolSvcEvict(xs(), pool, {})).toBe(3);
    expect(await dsPoolSvcEvict(xs(), pool, {})).toBe(0);
    handle = await cluster.connect(pool);
  });

  it('sets a property once when the reply is lost with the leader', async () => {
    fail(FailId.MD_OP_PASS_NOREPLY_NEWLDR);
    await dsPoolSvcSetProp(xs(), pool, [{ number: PoolProp.SPACE_RB, value: 7n }]);
    expect(await handle.getProps([PoolProp.SPACE_RB])).toEqual([{ number: PoolProp.SPACE_RB, value: 7n }]);
  });

  it('gives the original error of an operation that failed, whose reply was lost with the leader', async () => {
    fail(FailId.MD_OP_FAIL_NOREPLY_NEWLDR);
    await expect(handle.setAttrs({ name: Buffer.from('x') })).rejects.toMatchObject({ der: 'MISC' });
    expect(await handle.listAttrs()).toEqual([]);
  });

  it('becomes one replica, and three again, as svc_rf says', async () => {
    await handle.setAttrs({ name: Buffer.from('kept') });
    await setFactor(0n);
    await replicas(1);
    await setFactor(1n);
    await replicas(3);
    expect((await handle.getAttrs(['name']))[0]?.toString()).toBe(Buffer.from('kept').toString());
  });

  it('completes a change of its replicas that a change of the leader interrupted, and takes changes afterwards', async () => {
    await setFactor(0n);
    await replicas(1);
    await setFactor(1n);
    const { leaderRank } = await query();
    const leader = cluster.engine(leaderRank).xs.tls(POOL_SYSTEM).services.lookup(pool.poolUuid);
    leader.rdb.resign(leader.rdb.term);
    await replicas(3);
    await handle.setAttrs({ after: Buffer.from('it') });
  });

  it('has replicas added and removed by hand; what is none is DER_NONEXIST', async () => {
    const { leaderRank } = await query();
    const other = (leaderRank + 1) % 3;
    expect(await dsPoolSvcRemoveReplicas(xs(), pool, [other])).toEqual([]);
    await expect(dsPoolSvcRemoveReplicas(xs(), pool, [other])).rejects.toMatchObject({ der: 'NONEXIST' });
    expect(await dsPoolSvcAddReplicas(xs(), pool, [other])).toEqual([]);
    expect((await query()).serviceRanks).toHaveLength(3);
  });

  it('is queried through a new leader after the old one was stopped (MDR1), and open handles go on (MDR2)', async () => {
    const { leaderRank } = await query();
    await dsPoolSvcStop(xs(), pool);
    expect((await handle.query({ bits: 0 })).leaderRank).not.toBe(leaderRank);
    await handle.setAttrs({ name: Buffer.from('x') });
  });
});
