import { Sentinel } from '@daos/control';

import { queryHealth } from '../src/health.js';
import { FakeSystem } from './fake_system.js';

const BUSY = 0;
const START = { text: 'rank 2 does not respond', command: 'dmg system start --ranks=2' };
const health = (failures: number, problems: object[] = []) => ({
  containers: [{ name: 'home', failures }],
  serviceFailures: 1,
  managementFailures: 0,
  problems,
});

let system: FakeSystem;
beforeEach(() => {
  system = new FakeSystem();
});
const query = () => queryHealth(system.client, new AbortController().signal);

it('has the status of the worst pool, which comes first, and the least tolerance of all', async () => {
  const pools = {
    healthy: { health: health(2) },
    degraded: { health: health(1), rebuild: { derivedState: 1, degraded: true } },
    rebuilding: { health: health(0), rebuild: { derivedState: BUSY } },
    unavailable: { health: health(-1), rebuild: { derivedState: BUSY } },
  };
  for (const [status, pool] of Object.entries(pools)) {
    system.pools[status] = pool;
    const report = await query();
    expect([report.status, report.pools[0]?.name]).toEqual([status, status]);
    expect(report.tolerance).toEqual({ data: pool.health.containers[0]?.failures, poolService: 1, managementService: 0 });
  }
});

it('lists a problem of several pools once, and marks a silent rank before the system has noticed it', async () => {
  const pool = { health: health(0, [START]) };
  system.pools = { a: pool, b: pool };
  const { status, problems, ranks } = await query();
  expect({ status, problems }).toEqual({ status: 'degraded', problems: [{ ...START, pool: 'a, b' }] });
  expect(ranks.map(({ state }) => state)).toEqual(['Joined', 'Joined', 'Unresponsive']);
});

it('reports a rank that no pool misses and a full disk, but not a rank that an administrator has excluded', async () => {
  system.pools = { tank: { health: health(1) } };
  system.members = [{ rank: 0, state: 'adminexcluded' }];
  expect(await query()).toMatchObject({ status: 'healthy', problems: [] });
  system.members.push({ rank: 1, state: 'errored' }, { rank: 2, state: 'joined', info: 'has a full disk' });
  expect(await query()).toMatchObject({
    status: 'degraded',
    problems: [{ command: 'dmg system start --ranks=1' }, { text: 'rank 2 has a full disk' }],
  });
});

it('lists each failing SSD once, also beside a full disk and without a pool', async () => {
  const [first, second] = ['warning: SSD a; drain it', 'warning: SSD b; drain it'];
  const command = 'dmg storage query list-devices --health --rank=2';
  system.pools = { tank: { health: health(1, [{ text: first, command }]) } };
  system.members = [{ rank: 2, state: 'joined', info: `has a full disk; ${first}; ${second}` }];
  expect((await query()).problems).toEqual([
    { text: first, command, pool: 'tank' },
    { text: 'rank 2 has a full disk', command: 'dmg storage query usage' },
    { text: second, command },
  ]);
});

it('advises to start the stopped ranks when a pool service does not respond, and claims no tolerance', async () => {
  system.pools = { tank: new Error('no leader'), other: { health: health(2) } };
  system.members = [0, 1].map((rank) => ({ rank, state: 'stopped' }));
  expect(await query()).toMatchObject({
    status: 'unresponsive',
    tolerance: { data: undefined, poolService: undefined },
    problems: [{ command: 'dmg system start --ranks=0-1' }, { pool: 'tank', text: expect.stringMatching(/does not respond.*no leader/) }],
  });
});

it.each([
  ['connection refused', 'systemctl status daos_server'],
  [Sentinel.UNINITIALIZED, 'dmg storage format'],
])('keeps nothing of a healthy system that now fails with "%s"', async (message, command) => {
  system.pools = { tank: { health: health(1) } };
  await query();
  system.failure = new Error(message);
  expect(await query()).toMatchObject({ status: 'unreachable', problems: [{ command }], ranks: [], pools: [] });
});
