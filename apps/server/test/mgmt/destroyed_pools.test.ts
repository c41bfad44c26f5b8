import type { MemberState } from '@daos/control';
import { until } from '@daos/gurt/testing';
import type { PoolDestroyReq } from '@daos/proto/mgmt/pool';

import type { ServerContext } from '../../src/context.js';
import { DestroyedPools, refuseDestroyedUuid, removePool } from '../../src/mgmt/pools/destroyed.js';
import { readAttributes } from '../../src/system/properties.js';
import { SystemDb } from '../../src/system/system_db.js';
import { makeMember, makePool } from './records.js';

const UUID = '6b1f0c52-7d3e-4a89-9c41-2e5a8f07d3b6';
const POOL = { ...makePool('old'), uuid: UUID, state: 'Destroying' as const, ranks: [0, 1, 2] };
/** The log entry of a tombstone. Never regenerate it. */
const FROZEN = `{"time":"2027-01-01T09:00:00.000Z","change":{"op":8,"attributes":{"mgmt.destroyed_pool.${UUID}":"1,2"}}}`;

let db: SystemDb;
let context: ServerContext;
let sweeper: DestroyedPools;
/** The ranks of each request to delete a pool that has succeeded. */
let deleted: number[][];
let failing: Set<number>;

beforeEach(async () => {
  db = new SystemDb((entry) => Promise.resolve(db.apply(entry)));
  deleted = [];
  failing = new Set();
  const call = async (_method: number, _type: unknown, { id, svcRanks }: PoolDestroyReq): Promise<void> => {
    if (id !== UUID || svcRanks.some((rank) => failing.has(rank))) throw new Error('a rank does not respond');
    deleted.push(svcRanks);
  };
  context = {
    ms: { leads: true, requireLeader: () => db },
    harness: { readyClient: () => ({ call }) },
    config: { systemName: 'daos_server' },
    log: { info: () => undefined, notice: () => undefined },
  } as unknown as ServerContext;
  const states: MemberState[] = ['Joined', 'AdminExcluded', 'Stopped', 'AdminExcluded'];
  for (const [rank, state] of states.entries()) await db.addMember(makeMember(rank, { state }));
  sweeper = new DestroyedPools(context, 1);
});
afterEach(() => sweeper.stop());

async function rejoin(...ranks: number[]): Promise<void> {
  for (const rank of ranks) await db.updateMember(rank, () => ({ state: 'Joined' }));
  sweeper.start();
}
const swept = () => until(() => sweeper.isIdle);

describe('a pool that is destroyed while ranks are away', () => {
  it('is deleted on the running ranks, and leaves a hidden tombstone for its absent ones', async () => {
    await db.addPool(POOL);
    await removePool(context, POOL);
    expect([deleted, db.state.pools]).toEqual([[[0]], []]);
    expect(db.state.snapshot().attributes).toEqual((JSON.parse(FROZEN) as { change: { attributes: unknown } }).change.attributes);
    expect(readAttributes(db.state.attributes, [])).toEqual({});
  });

  it('is deleted on each rank when it returns, and then its UUID is free', async () => {
    db.apply(Buffer.from(FROZEN));
    await rejoin(2);
    await swept();
    expect(deleted).toEqual([[2]]);
    expect(() => refuseDestroyedUuid(db.state, UUID.toUpperCase())).toThrow(/DER_EXIST.*rank 1 has yet to delete/);
    await rejoin(1);
    await swept();
    expect([deleted, db.state.attributes.size]).toEqual([[[2], [1]], 0]);
    refuseDestroyedUuid(db.state, UUID);
  });

  it('is retried on a rank that fails, which delays no other', async () => {
    db.apply(Buffer.from(FROZEN));
    failing.add(1);
    await rejoin(1, 2);
    await until(() => deleted.length > 0);
    failing.clear();
    await swept();
    expect(deleted).toEqual([[2], [1]]);
  });

  it('is kept if the checker has restored it', async () => {
    db.apply(Buffer.from(FROZEN));
    await db.addPool({ ...POOL, state: 'Ready' });
    await rejoin(1, 2);
    await swept();
    expect([deleted, db.state.attributes.size]).toEqual([[], 0]);
  });
});
