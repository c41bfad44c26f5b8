import { ComponentType, DaosError, MapOp, poolMapBuild, poolMapExtend, poolMapUpdate, uuidGenerate, type PoolMap } from '@daos/common';
import type { ContainerState } from '@daos/pool/ds';
import { POOL_REBUILD_NONE } from '@daos/pool/rpc';

import { assessHealth, type HealthFacts } from '../../src/ds/health/assessment.js';
import { poolRetiredRanks, retirementObstacle, withoutRetired } from '../../src/ds/membership/retirement.js';
import { planReplicas } from '../../src/ds/replicas/replica_plan.js';

const { EXCLUDE, FINISH_REBUILD, REINT, EXTEND } = MapOp;
const BUSY = { ...POOL_REBUILD_NONE, state: 'busy' } as const;

function container(label: string, redundancyFactor: number, changes: Partial<ContainerState> = {}): ContainerState {
  const state = { redundancyFactor, redundancyLevel: ComponentType.RANK, tolerance: redundancyFactor, healthyVersion: 1 };
  return { uuid: uuidGenerate(), label, ...state, unclean: undefined, ...changes };
}

/** A map of so many ranks, after operations on its last one. */
function mapOf(ranks: number, ...ops: MapOp[]): PoolMap {
  const built = poolMapBuild({ ranks: Array.from({ length: ranks }, (_, rank) => rank), targetsPerRank: 1 });
  return ops.reduce((map, op) => poolMapUpdate(map, op, [ranks - 1], { excludeRank: true }).map, built);
}

function assess(changes: Partial<HealthFacts>) {
  const facts: HealthFacts = {
    name: 'tank',
    map: mapOf(3),
    deadRanks: [],
    isAlive: () => true,
    serviceRanks: [0, 1, 2],
    serviceFactor: 2,
    containers: [container('copies', 2)],
    returns: [],
    rebuild: POOL_REBUILD_NONE,
    management: { replicas: 3, down: [] },
    ...changes,
  };
  const { isDegraded, containers, serviceFailures, managementFailures, problems } = assessHealth(facts);
  return {
    degraded: isDegraded,
    failures: [...containers.map(({ failures }) => failures), serviceFailures, managementFailures],
    commands: problems.map(({ command }) => command),
    text: problems.map(({ text }) => text).join('\n'),
  };
}

describe('the health of a pool', () => {
  it('counts the failures that containers and services tolerate, the weakest container first', () => {
    const containers = [container('copies', 2), container('home', 0)];
    expect(assess({ containers })).toEqual({ degraded: false, failures: [0, 2, 1, 1], commands: [], text: '' });
  });

  it('names the failing SSDs of the ranks that it uses', () => {
    const ssdWarnings = [1, 3, 7].map((rank) => ({ rank, text: `warning: SSD of rank ${rank}`, command: 'look' }));
    const health = assess({ map: mapOf(4, EXCLUDE, FINISH_REBUILD), management: { replicas: 3, down: [], ssdWarnings } });
    expect(health).toMatchObject({ degraded: false, text: 'warning: SSD of rank 1', commands: ['look'] });
  });

  it('names a faulty device until it is replaced, and what forcing it out loses', () => {
    const uuid = uuidGenerate();
    const facts = { containers: [container('copies', 1)], faultyDevices: [{ rank: 3, uuid, targets: [0], reason: 'it stalls' }] };
    const needed = assess({ ...facts, map: mapOf(4) });
    expect(needed).toMatchObject({ degraded: true, failures: [0, 1, 1] });
    expect(needed.text).toMatch(new RegExp(`^device ${uuid}.*it stalls.*--force --ranks=3 --target-idx=0 tank, which loses`));
    expect(assess({ ...facts, map: mapOf(4, EXCLUDE, FINISH_REBUILD) }).text).toMatch(`warning: device ${uuid}`);
  });

  it('advises to return a faulty device when the reintegration that it waits for has stalled', () => {
    const faultyDevices = [{ rank: 0, uuid: uuidGenerate(), targets: [0], reason: 'it stalls' }];
    const facts = { containers: [container('copies', 1)], faultyDevices, map: mapOf(4, EXCLUDE, REINT), rebuild: BUSY };
    const faults = [{ kind: 'rebuild_stalled', text: 'no progress', command: 'dmg pool list-transactions tank' }];
    expect([assess(facts).commands[0], assess({ ...facts, faults }).commands[0]]).toEqual([
      'dmg pool query --watch tank',
      expect.stringContaining('list-devices'),
    ]);
  });

  it('says how to undo an interrupted rollback while another problem has the next command', () => {
    const containers = [container('c', 1, { rewrite: { stable: 42n, host: undefined } })];
    const { text } = assess({ containers, map: mapOf(4, EXCLUDE), rebuild: BUSY });
    expect(text).toContain('daos container rollback tank c --epc 0x2a');
  });

  it.each([0n, 42n])('warns of a rollback with an open handle and the snapshot %d, and does not advise undoing it', (stable) => {
    const { text, commands } = assess({ containers: [container('c', 1, { rewrite: { stable, host: 'node 1' } })] });
    expect(text).toMatch(/^warning: container c is read-only while a rollback or restore runs.*: dmg system cleanup 'node 1'$/);
    expect(commands).toEqual(['daos container query tank c']);
  });

  it('reports an overdue snapshot as a problem, and a skipped one as a warning', () => {
    const containers = [true, false].map((isOverdue) => container(`c-${isOverdue}`, 0, { missedSnapshot: { name: 'daily', isOverdue } }));
    expect(assess({ containers }).text).toMatch(/^container c-true has missed the scheduled snapshot daily.*\nwarning: container c-false/);
  });

  it('subtracts a rank that awaits its rebuild from containers that were created after its failure', () => {
    const map = mapOf(4, EXCLUDE);
    const containers = [0, 1, 2].map((factor) => container(`c${factor}`, factor, { healthyVersion: map.version }));
    expect(assess({ map, containers }).failures.slice(0, 3)).toEqual([0, 0, 1]);
    expect(assess({ map, containers, deadRanks: [0] }).failures.slice(0, 3)).toEqual([-1, -1, 0]);
  });

  it('subtracts dead ranks and servers, which make a container without replicas unavailable', () => {
    const containers = [container('copies', 2), container('home', 0)];
    expect(assess({ containers, deadRanks: [2], management: { replicas: 3, down: ['host:1'] } })).toMatchObject({
      degraded: true,
      failures: [-1, 1, 0, 0],
      commands: ['systemctl start daos_server', 'dmg system start --ranks=2'],
    });
  });

  it('is normal after a rebuild that has restored what the pool tolerated', () => {
    const containers = [container('copies', 1)];
    expect(assess({ containers, map: mapOf(4, EXCLUDE), rebuild: BUSY })).toMatchObject({ degraded: true, failures: [0, 1, 1] });
    expect(assess({ containers, map: mapOf(4, EXCLUDE, FINISH_REBUILD) })).toMatchObject({ degraded: false, commands: [] });
  });

  it('stays degraded after a rebuild when the service cannot lose another rank', () => {
    const health = assess({ map: mapOf(3, EXCLUDE, FINISH_REBUILD), serviceRanks: [0, 1], containers: [container('copies', 1)] });
    expect(health).toMatchObject({ degraded: true, failures: [1, 0, 1] });
    expect(health.commands).toEqual(['dmg pool reintegrate --ranks=2 tank', 'dmg pool extend --ranks=RANK tank']);
    expect(health.text).toContain('tolerates 0 failures instead of 1');
  });

  it('counts a dead replica of the service on a rank that holds no data', () => {
    const health = assess({ map: mapOf(3, EXCLUDE, FINISH_REBUILD), containers: [], deadRanks: [2], isAlive: (rank) => rank !== 2 });
    expect(health).toMatchObject({ degraded: true, failures: [0, 1] });
    expect(health.commands[0]).toBe('dmg system start --ranks=2');
  });

  it('counts replicas of the service that a running rank has lost or cannot open', () => {
    const idleReplicas = { missing: [1], stopped: [2] };
    expect(assess({ map: mapOf(5), serviceRanks: [0, 1, 2, 3, 4], idleReplicas })).toMatchObject({
      degraded: true,
      failures: [2, 0, 1],
      commands: ['dmg pool query tank', 'dmg system stop --ranks=2', 'dmg pool query tank'],
    });
  });

  it('stays degraded when shards of an object share a fault domain', () => {
    const health = assess({ map: mapOf(4, EXCLUDE, FINISH_REBUILD), containers: [container('coded', 1, { tolerance: 0 })] });
    expect(health).toMatchObject({ degraded: true, failures: [0, 1, 1], text: expect.stringContaining('container coded') });
  });

  it('is not degraded by a rank that is being added', () => {
    const { map } = poolMapExtend(mapOf(2), { ranks: [2], targetsPerRank: 1 });
    expect(assess({ map: poolMapUpdate(map, EXTEND, [2]).map, serviceRanks: [0], rebuild: BUSY }).degraded).toBe(false);
  });

  it('names the command for each step of restoring an unclean container by hand', () => {
    const containers = [container('home', 0, { unclean: 'manual' })];
    const next = (changes: Partial<HealthFacts>) => assess({ containers, ...changes }).commands[0];
    const stopped = { ...POOL_REBUILD_NONE, errorStatus: new DaosError('OP_CANCELED').status };
    expect(next({ map: mapOf(4, EXCLUDE, FINISH_REBUILD), isAlive: () => false })).toBe('dmg system start --ranks=3');
    expect(next({ map: mapOf(4, EXCLUDE, FINISH_REBUILD) })).toBe('dmg pool reintegrate --ranks=3 tank');
    expect(next({ map: mapOf(4, EXCLUDE, REINT), rebuild: stopped })).toBe('dmg pool rebuild start tank');
    expect(next({ map: mapOf(4, EXCLUDE, REINT), rebuild: BUSY })).toBe('dmg pool query --watch tank');
    expect(next({ map: mapOf(4, EXCLUDE, REINT, FINISH_REBUILD) })).toBe('daos container set-prop tank home status:healthy');
  });

  it('tells a rank that was stopped from one that has failed', () => {
    const returns = [{ rank: 3, targets: [0], state: 'away' }] as const;
    const text = (isStopped: boolean) => assess({ map: mapOf(4, EXCLUDE), returns, wasStopped: () => isStopped }).text;
    expect(text(true)).toContain('rank 3 was stopped, and is excluded until it returns');
    expect(text(false)).toContain('rank 3 failed and was excluded');
  });

  it('never advises to reintegrate a rank that waits for another one', () => {
    const returns = [
      { rank: 3, targets: [0], state: 'queued', reason: 'rank 2 has to return first' },
      { rank: 2, targets: [0], state: 'away' },
    ] as const;
    const { commands } = assess({ map: mapOf(4, EXCLUDE, FINISH_REBUILD), returns });
    expect(commands).toEqual(['dmg system start --ranks=2', 'dmg pool query tank']);
  });

  it('says why a rank that is back is not reintegrated', () => {
    const returns = [{ rank: 3, targets: [0], state: 'held', reason: 'it flaps' }] as const;
    const health = assess({
      map: mapOf(4, EXCLUDE, FINISH_REBUILD),
      returns,
      containers: [container('home', 0, { unclean: 'recovering' })],
    });
    expect(health.commands[0]).toBe('dmg pool reintegrate --ranks=3 tank');
    expect(health.text).toMatch(/it flaps\ncontainer home is unclean: it becomes healthy/);
  });
});

describe('the retirement of a rank', () => {
  const drained = mapOf(3, MapOp.DRAIN, FINISH_REBUILD);
  const lost = mapOf(3, EXCLUDE, FINISH_REBUILD);
  const unclean = [container('home', 0, { unclean: 'manual' })];
  const obstacle = (map: PoolMap, containers: ContainerState[] = [], deadRanks: number[] = []) =>
    retirementObstacle({ name: 'tank', map, containers, serviceRanks: [0, 1, 2], deadRanks }, 2);

  it('is refused, with the remedy, while the pool needs the rank', () => {
    for (const map of [mapOf(3), mapOf(3, EXCLUDE, REINT)]) expect(obstacle(map)).toContain('dmg system drain --ranks=2');
    for (const op of [EXCLUDE, MapOp.DRAIN]) expect(obstacle(mapOf(3, op))).toContain('Rebuild done');
    expect(obstacle(lost, unclean)).toContain('--force tank home status:healthy');
    expect(obstacle(drained, [], [1])).toContain('service replica');
    expect([obstacle(lost), obstacle(drained, unclean)]).toEqual([undefined, undefined]);
  });

  it('takes it out of verdict, advice and counts', () => {
    const facts = { map: drained, serviceRanks: [0], containers: [container('safe', 1)], isAlive: (rank: number) => rank !== 2 };
    expect(assess(facts).commands).toContain('dmg system start --ranks=2');
    expect(assess({ ...facts, retiredRanks: [2] })).toMatchObject({ degraded: false, commands: [] });
    expect(assess({ ...facts, retiredRanks: [2], deadRanks: [1] }).commands).toEqual(['dmg system start --ranks=1']);
    expect(withoutRetired(drained, [2])).toMatchObject({ ranks: [0, 1], disabledRanks: [], targets: { length: 2 } });
  });

  it('moves its service replica, after those of dead ranks', () => {
    const state = { map: mapOf(5), replicas: [0, 1, 2], self: 0, count: 3, seed: 0, isAlive: (rank: number) => rank !== 2 };
    expect(planReplicas({ ...state, retired: [0] })).toEqual({ add: [3, 4], remove: [2, 0] });
  });

  it('hides no lack of fault domains', () => {
    expect(assess({ map: drained, serviceRanks: [0], retiredRanks: [2] })).toMatchObject({
      degraded: true,
      commands: ['dmg pool extend --ranks=RANK tank'],
    });
  });

  it('is read from the record of version 0.3.0', () => {
    expect(poolRetiredRanks({ lookup: () => Buffer.from('919202cd012c', 'hex') })).toEqual([2, 300]);
  });
});
