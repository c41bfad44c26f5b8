import { UUID_NIL, poolMapBuild } from '@daos/common';

import { listDoubts } from '../../src/ds/faults/doubts.js';
import { planExclusions, type FaultFacts } from '../../src/ds/faults/exclusion_plan.js';
import { coverLinks } from '../../src/ds/faults/link_cover.js';
import { findFaults } from '../../src/ds/faults/problems.js';
import { LeaseGrantor } from '../../src/ds/lease/grantor.js';
import { tally } from '../../src/ds/lease/tally.js';
import { NO_LEASE, TargetLease } from '../../src/ds/lease/target_lease.js';
import { rebuildHoldMs } from '../../src/ds/membership/rebuild_hold.js';
import type { LeaseGrant, RankReport } from '../../src/lease_rpc.js';
import { QUIET } from './lease_system.js';

const map = poolMapBuild({ ranks: [0, 1, 2], targetsPerRank: 1 });
const replicasOf = (...ranks: number[]) => ranks.map((rank) => ({ rank, generation: 1 }));
const reportsOf = (...reports: Partial<RankReport>[]) => new Map(reports.map((report, rank) => [rank, { ...QUIET, ...report }]));

describe('the replies to a renewal', () => {
  const grant = (...ranks: number[]): LeaseGrant => ({
    ...{ isGranted: true, mapVersion: 5, settled: 5, writable: 0, horizon: 0n, witnessed: 0n },
    replicas: replicasOf(...ranks),
  });
  const count = (...replies: LeaseGrant[]) => tally(new Map(replies.entries()), [0, 1, 2], 5);

  it('grant nothing when the majority has different configurations', () => {
    expect(count(grant(0, 1, 2), grant(0, 1, 2))).toMatchObject({ isGranted: true, writable: 5 });
    expect(count(grant(0, 1, 2), grant(0, 1, 2, 3))).toMatchObject({ isAnswered: true, isGranted: false, writable: 0 });
  });
});

it('the horizon is the oldest open transaction of any rank, and unknown until all have reported', () => {
  const grantor = new LeaseGrantor();
  const renew = (rank: number, oldestOpen: bigint, nowMs: number) =>
    grantor.renew(rank, { mapVersion: 1, writable: 0, mark: 0n, oldestOpen, report: QUIET }, { map, replicas: [], isCurrent: true, nowMs });
  expect([renew(0, 30n, 0), renew(1, 10n, 1000), renew(2, 20n, 2000), renew(0, 99n, 900_000)].map(({ horizon }) => horizon)).toEqual([
    0n,
    0n,
    10n,
    10n,
  ]);
});

it("a target's storage is current from its verification until a rollback, also without a lease", () => {
  const lease = new TargetLease(UUID_NIL);
  expect(lease.isCurrent).toBe(false);
  lease.update({ ...NO_LEASE, storage: 'current' });
  expect(lease.isCurrent).toBe(true);
  lease.update({ ...NO_LEASE, storage: 'rolledBack', untilMs: Infinity, untilWallMs: Infinity });
  expect(lease.isCurrent).toBe(false);
});

describe('stored formats', () => {
  it('a rebuild hold of version 1 is a wall-clock time, and ends when the clock is set back far', () => {
    const lookup = (_: unknown, key: Uint8Array) =>
      Buffer.from(key).toString() === 'rebuild_hold_v1\0' ? Buffer.from('00ca9a3b00000000', 'hex') : undefined;
    const now = jest.spyOn(Date, 'now');
    const holds = [1e9 - 5000, 1e9 + 1, 1e8].map((ms) => (now.mockReturnValue(ms), rebuildHoldMs({ lookup })));
    now.mockRestore();
    expect(holds).toEqual([5000, 0, 0]);
  });
});

describe('exclusions', () => {
  const links = (...pairs: [number, number][]) => pairs.map(([from, to]) => ({ from, to }));
  const plan = (facts: Partial<FaultFacts>) =>
    planExclusions({ leader: 0, delayMs: 10_000, silences: [], reports: new Map(), links: [], ...facts }).map(
      ({ rank, sacrifices }) => `${rank} ${sacrifices}`,
    );

  it('take the fewest ranks that cover all broken links, and spare the leader in a tie', () => {
    expect(coverLinks(links([1, 2], [3, 2], [2, 4]), 0)).toEqual([2]);
    expect(coverLinks(links([1, 2], [1, 3]), 0)).toEqual([1]);
    expect(coverLinks(links([0, 1], [1, 0]), 1)).toEqual([0]);
    expect(coverLinks(links([0, 1], [2, 3]), 0).sort()).toEqual([1, 3]);
  });

  it('follow a silence by its cause', () => {
    const silent = (cause: 'hung' | 'restarting' | 'idle' | 'cutOff', ms: number, wasHeard = true) =>
      plan({ silences: [{ rank: 1, ms, cause, wasHeard }] });
    expect([silent('hung', 9999), silent('hung', 20_000, false), silent('idle', 20_000)].flat()).toEqual([]);
    expect([silent('hung', 10_000), silent('restarting', 10_000), silent('cutOff', 10_000)].flat()).toEqual([
      '1 unreplicated',
      '1 none',
      '1 none',
    ]);
  });

  it('blame a rank that receives nothing, not the first peer that it has missed', () => {
    const missing = (rank: number, seconds: number) => ({ unreachable: [{ rank, tag: 0, seconds }] });
    const reports = reportsOf(missing(1, 5), missing(2, 8), {});
    expect(plan({ reports, links: links([1, 2]) })).toEqual(['1 none']);
    expect(plan({ reports })).toEqual([]);
  });

  it('blame a stalled rank, not those that cannot reach it', () => {
    expect(plan({ reports: reportsOf({}, { stalled: 'target 0' }, {}), links: links([1, 2]) })).toEqual(['1 unreplicated']);
  });
});

it('health names the link, the device and the reason for a doubt', () => {
  const doubts = [{ container: 'c', id: 'x', target: 0, seconds: 20, ranks: [0, 1] }];
  const reports = reportsOf(
    { unreachable: [{ rank: 1, tag: 0, seconds: 9 }], doubtCount: 1, doubts },
    { writeError: 'NOSPACE' },
    { stalled: 'the disk of /d' },
  );
  const complaints = new Map([[2, { host: 'client1' }]]);
  const faults = findFaults({ name: 'tank', leader: 0, silences: [], reports, rebuildIdleMs: 61_000, complaints });
  expect(faults.map(({ text }) => text.replace(/;.*/, ''))).toEqual([
    'rank 0 cannot reach rank 1',
    'on rank 2, the disk of /d does not respond',
    'writes on rank 1 fail with DER_NOSPACE',
    'transactions in doubt on rank 0: 1',
    'the rebuild has made no progress for 61 s',
    'warning: a client on client1 has given up a request to rank 2',
  ]);
  expect(listDoubts(map, reports)).toMatchObject({ count: 1, doubts: [{ rank: 0, reason: 'rank 0 cannot reach rank 1' }] });
});
