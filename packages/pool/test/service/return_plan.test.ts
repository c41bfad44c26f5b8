import { MapOp, poolMapBuild, poolMapExclude, poolMapUpdate, type PoolMap } from '@daos/common';

import { absencesLoad } from '../../src/ds/membership/absences.js';
import {
  planReturns,
  withAttempt,
  withFailures,
  withoutTargets,
  type Absence,
  type ReturnFacts,
} from '../../src/ds/membership/return_plan.js';

const MINUTE_MS = 60_000;

describe('automatic reintegration', () => {
  let map: PoolMap;
  let absences: Absence[];
  let nowMs: number;

  beforeEach(() => {
    map = poolMapBuild({ ranks: [0, 1, 2, 3], targetsPerRank: 2 });
    absences = [];
    nowMs = 1e12;
  });

  const ids = (rank: number) => map.targets.filter((target) => target.rank === rank).map(({ id }) => id);
  const apply = (op: MapOp, targets: number[]) => (map = poolMapUpdate(map, op, targets, { excludeRank: true }).map);
  const plan = (facts: Partial<ReturnFacts> = {}) =>
    planReturns({ map, absences, nowMs, isAlive: () => true, objection: undefined, uncleanSince: [], ...facts });
  const states = (facts: Partial<ReturnFacts> = {}) => Object.fromEntries(plan(facts).map(({ rank, state }) => [rank, state]));

  function fail(rank: number): void {
    const before = map;
    map = poolMapExclude(map, ids(rank), { excludeRank: true }).map;
    absences = withFailures(absences, before, map);
  }

  function reintegrate(rank: number): void {
    apply(MapOp.REINT, ids(rank));
    absences = withAttempt(absences, [rank], nowMs);
  }

  it('takes a failed rank back once it is alive, before and after the rebuild', () => {
    fail(1);
    expect(states({ isAlive: (rank) => rank !== 1 })).toEqual({ 1: 'away' });
    expect(plan()).toEqual([{ rank: 1, targets: [0, 1], state: 'due' }]);
    apply(MapOp.FINISH_REBUILD, ids(1));
    expect(states()).toEqual({ 1: 'due' });
    reintegrate(1);
    expect(plan()).toEqual([]);
  });

  it('leaves out what the administrator excluded or drained, before or after the failure', () => {
    apply(MapOp.EXCLUDE, ids(1).slice(0, 1));
    apply(MapOp.DRAIN, ids(2));
    for (const rank of [1, 2, 3]) fail(rank);
    absences = withoutTargets(absences, ids(3));
    expect(plan()).toEqual([{ rank: 1, targets: [1], state: 'due' }]);
  });

  it('does not apply a record to a later exclusion, which an earlier release may have made', () => {
    fail(1);
    for (const op of [MapOp.REINT, MapOp.FINISH_REBUILD, MapOp.EXCLUDE]) apply(op, ids(1));
    expect(plan()).toEqual([]);
  });

  it('doubles the wait of a flapping rank up to an hour, and forgets it after a quiet time', () => {
    const waits: number[] = [];
    for (let round = 0; round < 9; round++) {
      fail(1);
      let minutes = 0;
      for (; states()[1] === 'held'; minutes++) nowMs += MINUTE_MS;
      waits.push(minutes);
      reintegrate(1);
      if (round % 2 === 0) apply(MapOp.FINISH_REBUILD, ids(1));
    }
    expect(waits).toEqual([0, 1, 2, 4, 8, 16, 32, 60, 60]);
    nowMs += 120 * MINUTE_MS;
    fail(1);
    reintegrate(1);
    fail(1);
    expect(plan()).toMatchObject([{ reason: expect.stringContaining('in 60 s') }]);
    expect(states({ nowMs: nowMs - 1 })).toEqual({ 1: 'due' });
  });

  it('waits while a policy objects, or a rank in service is dead', () => {
    fail(1);
    expect(plan({ objection: 'it is off' })).toMatchObject([{ state: 'held', reason: 'it is off' }]);
    expect(plan({ isAlive: (rank) => rank !== 2 })).toMatchObject([{ state: 'queued', reason: expect.stringContaining('rank 2') }]);
  });

  it('takes the stand-in back first when an unclean container was written without an earlier rank', () => {
    const beforeBoth = map.version;
    fail(3);
    apply(MapOp.FINISH_REBUILD, ids(3));
    const uncleanSince = [map.version];
    fail(1);
    expect(states({ uncleanSince: [beforeBoth] })).toEqual({ 1: 'due', 3: 'due' });
    expect(states({ uncleanSince })).toEqual({ 1: 'due', 3: 'queued' });
    reintegrate(1);
    expect(states({ uncleanSince })).toEqual({ 3: 'queued' });
    apply(MapOp.FINISH_REBUILD, ids(1));
    expect(states({ uncleanSince })).toEqual({ 3: 'due' });
  });

  it('reads the records that the first release of the format stored', () => {
    const stored = Buffer.from('919194029192040703cf000000e8d4a51000', 'hex');
    expect(absencesLoad({ lookup: () => stored })).toEqual([{ rank: 2, targets: [{ id: 4, failSeq: 7 }], attempts: 3, attemptedMs: 1e12 }]);
  });
});
