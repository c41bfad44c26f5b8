import { DER, DaosError, poolMapBuild, poolMapExclude } from '@daos/common';
import { until } from '@daos/gurt/testing';
import type { PoolClue, ServiceMetadata } from '@daos/mgmt/rpc';
import {
  CheckFlag as Flag,
  CheckInconsistAction as Action,
  CheckInconsistClass as Class,
  CheckInstStatus,
  CheckPoolStatus,
} from '@daos/proto/chk/chk';

import { detect } from '../../src/mgmt/check/detect.js';
import type { PoolEvidence } from '../../src/mgmt/check/evidence.js';
import { actionName, choose, className, effectiveFlags, withPolicies } from '../../src/mgmt/check/policy.js';
import { queryRun } from '../../src/mgmt/check/query.js';
import { CheckRun } from '../../src/mgmt/check/run.js';
import { storeRun, type RunRecord } from '../../src/system/check_state.js';
import { SystemDb } from '../../src/system/system_db.js';
import { makePool } from './records.js';

const RANKS = [0, 1, 2];
const MAP = poolMapBuild({ ranks: RANKS, targetsPerRank: 1 });
const map = { version: MAP.version, bytes: MAP.encode() };
const [A, B] = ['a', 'b'].map((digit) => `${digit.repeat(8)}-0000-4000-8000-000000000000`) as [string, string];

function clue(rank: number, fields: Partial<PoolClue> = {}, metadata: Partial<ServiceMetadata> = {}, lastIndex = 10): PoolClue {
  const members = RANKS.map((member) => ({ rank: member, generation: member + 1 }));
  return {
    known: { map, term: 2 },
    shards: [{ size: { scmBytes: 100, nvmeBytes: 200 } }],
    containers: [],
    replica: {
      ...{ generation: rank + 1, term: 2, lastTerm: 2, lastIndex, members },
      metadata: { label: 'tank', map, containers: [], labels: [], destroyed: [], ...metadata },
    },
    ...fields,
  };
}

function pool(clues: Record<number, PoolClue>, fields: Partial<PoolEvidence> = {}): PoolEvidence {
  return {
    uuid: A,
    record: { ...makePool('tank'), uuid: A, replicas: RANKS, ranks: RANKS },
    clues: new Map(Object.entries(clues).map(([rank, one]) => [Number(rank), one])),
    inspectedRanks: RANKS,
    excludedRanks: [],
    fencedRanks: [],
    takenLabels: [],
    ...fields,
  };
}

const everywhere = (fields: Partial<PoolClue> = {}, metadata: Partial<ServiceMetadata> = {}) =>
  Object.fromEntries(RANKS.map((rank) => [rank, clue(rank, fields, metadata)]));
const withoutReplica = (rank: number): PoolClue => {
  const { replica: _replica, ...rest } = clue(rank);
  return rest;
};
const defaults = (evidence: PoolEvidence) =>
  detect(evidence).map((found) => `${className(found.class)}:${actionName(found.choices[0].action)}`);

describe('detection', () => {
  it('finds nothing in a sound pool, also while a minority is excluded or a destroyed container awaits removal', () => {
    expect(defaults(pool(everywhere()))).toEqual([]);
    expect(defaults(pool({ 0: clue(0), 1: clue(1) }, { inspectedRanks: [0, 1], excludedRanks: [2] }))).toEqual([]);
    expect(defaults(pool(everywhere({ containers: [B] }, { destroyed: [B] })))).toEqual([]);
  });

  it('ignores by default whatever could still hold data', () => {
    const alone = { inspectedRanks: [0], excludedRanks: [1, 2] };
    expect(defaults(pool({}, alone))).toEqual(['POOL_NONEXIST_ON_ENGINE:IGNORE']);
    expect(defaults(pool({ 0: withoutReplica(0) }))).toEqual(['POOL_LESS_SVC_WITHOUT_QUORUM:IGNORE']);
    expect(defaults(pool({ ...everywhere(), 1: clue(1, { shards: [{ damage: 'EIO' }] }) }))).toEqual(['ENGINE_HAS_NO_STORAGE:IGNORE']);
    const stray = { ...everywhere(), 3: { ...withoutReplica(3), containers: [B] } };
    expect(defaults(pool(stray, { inspectedRanks: [0, 1, 2, 3] }))).toEqual(['ENGINE_NONEXIST_IN_MAP:IGNORE']);
  });

  it('restores a service from a minority only when the other ranks were inspected or given up', () => {
    expect(defaults(pool({ 0: clue(0) }, { inspectedRanks: [0], excludedRanks: [1, 2] }))).toEqual([
      'POOL_LESS_SVC_WITHOUT_QUORUM:TRUST_PS',
    ]);
    expect(defaults(pool({ 0: clue(0) }, { inspectedRanks: [0] }))).toEqual(['POOL_LESS_SVC_WITHOUT_QUORUM:IGNORE']);
  });

  it('restores outdated replicas from the longest log, with the newest map and term that any rank has seen', () => {
    const newer = poolMapExclude(MAP, [0]).map;
    const known = { map: { version: newer.version, bytes: newer.encode() }, term: 9 };
    const [finding] = detect(pool({ 0: clue(0), 1: clue(1, {}, {}, 11), 2: { ...withoutReplica(2), known } }));
    expect(finding?.choices[0].steps).toMatchObject([
      { op: 'fence', ranks: [] },
      { op: 'retireReplica', rank: 0 },
      { op: 'dictate', rank: 1, termMin: 9 },
      { op: 'editService', voters: [1], edit: { map: known.map, skipsObjectIds: true } },
      { op: 'updateRecord', fields: { replicas: [1] } },
    ]);
  });

  it('counts no corrupt replica as a voter, and restores from one only if none is intact', () => {
    const corrupt = clue(0, { replicaDamage: 'wrong checksum' }, {}, 99);
    const given = (...intact: number[]) => {
      const clues = Object.fromEntries(RANKS.map((rank) => [rank, intact.includes(rank) ? clue(rank) : withoutReplica(rank)]));
      return detect(pool({ ...clues, 0: corrupt })).map(({ message, choices }) => `${message}. ${choices[0].text}`);
    };
    expect(given(1, 2)).toEqual([expect.stringMatching(/wrong checksum\. Drop the replica on rank 0/)]);
    expect(given(1)).toEqual([expect.stringMatching(/1 remain; the most recent intact one may lack .* Restore .* on rank 1/)]);
    const [behind] = detect(pool({ 0: corrupt, 1: clue(1, {}, {}, 99), 2: withoutReplica(2) }));
    expect(behind?.message).toMatch(/1 remain$/);
    expect(given()).toEqual([expect.stringMatching(/only a corrupt one.* Restore .* on rank 0/)]);
  });

  it('prefers a corrupt replica to the remains of one that has left the service', () => {
    const corrupt = clue(0, { replicaDamage: 'wrong checksum' }, {}, 5000);
    const first = (...members: { rank: number; generation: number }[]) => {
      const replica = { ...corrupt.replica!, members: [{ rank: 0, generation: 1 }, ...members] };
      return detect(pool({ 0: { ...corrupt, replica }, 1: withoutReplica(1), 2: clue(2) }))[0]?.choices[0].text;
    };
    expect(first()).toBe('Retire the replica on rank 2');
    expect(first({ rank: 1, generation: 2 })).toMatch(/^Restore .* on rank 0/);
    expect(first({ rank: 2, generation: 9 })).toMatch(/^Restore .* on rank 0/);
    expect(first({ rank: 2, generation: 3 })).toMatch(/^Restore .* on rank 2/);
  });

  it('prefers a restored service to the longer log of a fenced rank, unless that is the only replica left', () => {
    const restored = clue(0);
    const alone = { ...restored, replica: { ...restored.replica!, members: [{ rank: 0, generation: 1 }] } };
    const fenced = { 1: clue(1, {}, {}, 99), 2: clue(2, {}, {}, 99) };
    const repairs = (first: PoolClue) =>
      detect(pool({ 0: first, ...fenced }, { fencedRanks: [1, 2] }))
        .filter((found) => found.class === Class.CIC_POOL_MORE_SVC)
        .map(({ rank, choices }) => [rank, ...choices[0].steps.map(({ op }) => op)].join(' '));
    expect(repairs(alone)).toEqual(['1 retireReplica storeMap unfence', '2 retireReplica storeMap unfence']);
    expect(repairs(withoutReplica(0))).toEqual(['1 unfence', '2 unfence']);
  });

  it('never excludes the last target', () => {
    const rest = poolMapExclude(MAP, [1, 2]).map;
    const clues = everywhere({}, { map: { version: rest.version, bytes: rest.encode() } });
    expect(detect(pool({ ...clues, 0: { ...clues[0]!, shards: [{}] } }))).toMatchObject([{ choices: [{ action: Action.CIA_IGNORE }] }]);
  });

  it('never offers a label that another pool or container has', () => {
    const [orphan] = detect(pool(everywhere(), { record: undefined, takenLabels: ['tank'] }));
    expect(orphan?.choices[0].steps).toMatchObject([{ record: { label: 'tank-aaaaaaaa', tierBytes: [100, 200] } }]);
    const [renamed] = detect(pool(everywhere({}, { label: 'other' }), { takenLabels: ['other'] }));
    expect(renamed?.choices.map(({ action }) => action)).toEqual([Action.CIA_TRUST_MS, Action.CIA_IGNORE]);
    const twins = { containers: [A, B].map((uuid) => ({ uuid, label: 'c' })), labels: [{ label: 'c', container: A }] };
    expect(detect(pool(everywhere({}, twins)))).toMatchObject([{ container: { uuid: B }, choices: [{ action: Action.CIA_DISCARD }, {}] }]);
  });
});

describe('policies and flags', () => {
  it('leave the choice to the administrator when the finding lacks the action, unless auto is on', () => {
    const finding = detect(pool({ 0: withoutReplica(0) }))[0]!;
    const policies = { [finding.class]: Action.CIA_TRUST_PS };
    expect(choose(finding, policies, 0)).toBeUndefined();
    expect(choose(finding, policies, Flag.CF_AUTO)?.action).toBe(Action.CIA_IGNORE);
    expect(choose(finding, { [finding.class]: Action.CIA_DISCARD }, 0)?.action).toBe(Action.CIA_DISCARD);
  });

  it('refuse actions and flags that would have no effect', () => {
    const set = (inconsistCas: Class, inconsistAct: Action) => () => withPolicies({}, [{ inconsistCas, inconsistAct }]);
    expect(set(Class.CIC_POOL_BAD_LABEL, Action.CIA_READD)).toThrow(/use one of .*TRUST_MS, TRUST_PS/);
    expect(set(Class.CIC_OBJ_LOST_REP, Action.CIA_READD)).toThrow(/does not detect/);
    expect(() => effectiveFlags(128, 0)).toThrow(/DER_INVAL/);
    expect(() => effectiveFlags(Flag.CF_AUTO | Flag.CF_NO_AUTO, 0)).toThrow(/DER_INVAL/);
  });

  it('keep failout and auto from the previous check, but not a dry run', () => {
    const previous = Flag.CF_DRYRUN | Flag.CF_FAILOUT | Flag.CF_AUTO;
    expect([0, Flag.CF_NO_AUTO, Flag.CF_RESET].map((given) => effectiveFlags(given, previous))).toEqual([
      12,
      Flag.CF_FAILOUT,
      Flag.CF_RESET,
    ]);
  });
});

describe('a check', () => {
  /** Pool A is mislabeled and waits for a choice; pool B is dangling, and `repairB` repairs it, or not. */
  async function begin(flags: number, repairB: () => Promise<void>) {
    const db: SystemDb = new SystemDb(async (entry) => db.apply(entry));
    const progress = { status: CheckPoolStatus.CPS_CHECKING, phase: 0, ranks: [] };
    const policies = { [Class.CIC_POOL_BAD_LABEL]: Action.CIA_INTERACT };
    const record: RunRecord = {
      id: 'r',
      status: CheckInstStatus.CIS_RUNNING,
      flags,
      policies,
      startMs: 0,
      pools: { [A]: progress, [B]: progress },
    };
    await db.commit(() => storeRun(record));
    const applied: string[] = [];
    const storage = {
      listPools: async () => [],
      inspect: async (uuid: string) => (uuid === A ? pool(everywhere({}, { label: 'other' })) : pool({}, { uuid })),
      apply: async (uuid: string) => {
        applied.push(uuid);
        if (uuid === B) await repairB();
      },
    };
    const run = new CheckRun({ db, storage, log: { notice: () => undefined, error: () => undefined } }, record);
    return { db, run, record, applied, query: (uuid: string) => queryRun(db.state, run.isActive ? run : undefined, [uuid]) };
  }

  it('with failout stops the other pools at the first failed repair, and leaves their questions stale', async () => {
    const { run, query } = await begin(Flag.CF_FAILOUT, () => Promise.reject(new DaosError('NOSPACE', 'full')));
    await run.ended;
    expect(query(B)).toMatchObject({
      insStatus: CheckInstStatus.CIS_FAILED,
      reports: [{ result: -DER.NOSPACE }],
      inconsistency: { failed: 1 },
    });
    expect(query(A).pools[0]?.status).toBe(CheckPoolStatus.CPS_IMPLICATED);
    expect(query(A).reports).toMatchObject([{ action: Action.CIA_STALE, actChoices: [] }]);
  });

  it('reports a repair that had no effect as failed, and continues with the other pools', async () => {
    const { run, query } = await begin(0, async () => undefined);
    await until(() => query(B).pools[0]?.status === CheckPoolStatus.CPS_FAILED);
    expect(query(B).reports[0]?.msg).toMatch(/the inconsistency remains/);
    expect(run.answer(query(A).reports[0]!.seq, Action.CIA_IGNORE)).toBe(true);
    await run.ended;
    expect(query(A).pools[0]?.status).toBe(CheckPoolStatus.CPS_CHECKED);
  });

  it('is paused for another leader, and repairs nothing once that has started its own', async () => {
    const { db, run, record, applied, query } = await begin(0, async () => undefined);
    await until(() => query(A).pools[0]?.status === CheckPoolStatus.CPS_PENDING);
    const { seq } = query(A).reports[0]!;
    expect(queryRun(db.state, undefined, [A])).toMatchObject({
      insStatus: CheckInstStatus.CIS_PAUSED,
      reports: [{ action: Action.CIA_STALE }],
    });
    await db.commit(() => storeRun({ ...record, id: 'next' }));
    run.answer(seq, Action.CIA_TRUST_MS);
    await run.ended;
    expect(applied).not.toContain(A);
  });
});
