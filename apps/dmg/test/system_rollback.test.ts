import { ListPoolsResp, PoolQueryResp } from '@daos/proto/mgmt/pool';
import { DatabaseRollbackResp, PoolRollbackResp, type PoolRollbackReq } from '@daos/proto/mgmt/rollback';

import { dmg, setUp, tearDown, type Answers } from './harness.js';

beforeAll(setUp);
afterAll(tearDown);

const ranks = [
  { rank: 0, state: 'rolledBack', imageTimeMs: 20_000 },
  { rank: 1, state: 'rolledBack', imageTimeMs: 3_000 },
  { rank: 2, state: 'current', imageTimeMs: 40_000 },
];

/** Each pool goes through its states, one per request. `accepted` gets the pools of the requests that are no dry runs. */
function system(pools: Record<string, string[]>, accepted: string[] = []): Answers {
  return {
    DatabaseRollback: DatabaseRollbackResp.fromPartial({ state: 'current' }),
    ListPools: ListPoolsResp.fromPartial({ pools: Object.keys(pools).map((label) => ({ uuid: label, label, state: 'Ready' })) }),
    PoolQuery: PoolQueryResp.fromPartial({}),
    PoolRollback: ({ id, dryRun }: PoolRollbackReq) => {
      if (!dryRun) accepted.push(id);
      const state = pools[id]!.shift()!;
      return PoolRollbackResp.fromPartial({ state, ranks, serviceRank: 2, problem: state === 'unverified' ? 'start rank 1' : '' });
    },
  };
}

describe('dmg system accept-rollback', () => {
  it('says that nothing is rolled back', async () => {
    expect(await dmg(system({ tank: ['current'] }), 'system', 'accept-rollback')).toMatchObject({
      code: 0,
      out: 'Nothing is rolled back\n',
    });
  });

  it('shows in a dry run from when each redundancy factor is exceeded, and accepts nothing', async () => {
    const accepted: string[] = [];
    const { out } = await dmg(system({ tank: ['unverified', 'rolledBack'] }, accepted), 'system', 'accept-rollback', '--dry-run');
    expect(out.match(/rd_fac.*/g)).toEqual([
      'rd_fac 0 modified or open for writing after 1970-01-01T00:00:03.000Z',
      'rd_fac 1 modified or open for writing after 1970-01-01T00:00:20.000Z',
    ]);
    expect(accepted).toEqual([]);
  });

  it('names a rank whose newer writes the pool lacks', async () => {
    const PoolRollback = PoolRollbackResp.fromPartial({ state: 'current', ranks: [{ rank: 2, state: 'diverged' }] });
    const { out } = await dmg({ ...system({ tank: [] }), PoolRollback }, 'system', 'accept-rollback');
    expect(out).toMatch(/^Pool tank has continued from older images without rank 2.*reintegrate --ranks=2 tank\n$/s);
  });

  it('forces a pool only until it is reconciling', async () => {
    const forced: boolean[] = [];
    const PoolRollback = ({ force }: PoolRollbackReq) =>
      PoolRollbackResp.fromPartial({ state: ['rolledBack', 'reconciling'][forced.push(force) - 1] ?? 'current' });
    await dmg({ ...system({ tank: [] }), PoolRollback }, 'system', 'accept-rollback', '--force');
    expect(forced).toEqual([true, true, false]);
  });

  it('finishes the other pools when one lacks a rank, and then fails', async () => {
    const accepted: string[] = [];
    const pools = { stuck: ['unverified'], tank: ['rolledBack', 'reconciling', 'reconciling', 'current'] };
    const { code, out, err } = await dmg(system(pools, accepted), 'system', 'accept-rollback', '--timeout=0');
    expect({ code, accepted }).toEqual({ code: 1, accepted: ['tank'] });
    expect(out).toMatch(/Pool tank: reconciling\nPool tank: rollback accepted\n$/);
    expect(err).toContain('pool stuck: start rank 1');
  });
});
