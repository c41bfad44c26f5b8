import { ContProp, MapOp, contStatusPack, contStatusUnpack, poolMapExclude, poolMapUpdate, type Uuid } from '@daos/common';
import { ContOpenFlag, ContStatusFlag } from '@daos/container/rpc';
import { until } from '@daos/gurt/testing';
import { withoutReturning } from '@daos/pool/ds';
import { poolChangeTargets } from '@daos/pool/internal';
import { rdbStringKey } from '@daos/rdb';

import { contPath } from '../src/ds/layout.js';
import { contQuery, contSetProps } from '../src/ds/ops/metadata.js';
import type { HandleRef } from '../src/ds/ops/open_handle.js';
import { ALICE, ContFixture } from './service_fixture.js';

const { RW, FORCE } = ContOpenFlag;
const HEALTHY = [{ number: ContProp.STATUS, value: 0n }];
const ACCEPT_LOSS = [
  { number: ContProp.STATUS, value: contStatusPack({ healthy: true, flags: ContStatusFlag.ACCEPT_LOSS, mapVersion: 0 }) },
];
/** Two nodes with two ranks each, as the control plane sends them. */
const TWO_NODES = [0, 2, 0, 2, 1, 1, 2, 1, 2, 2, 0, 1, 2, 3];
const LEVEL = { rank: 1n, node: 2n };

describe('redundancy of containers', () => {
  let fixture: ContFixture;
  let alice: Uuid;

  beforeEach(async () => {
    fixture = new ContFixture([0, 1, 2, 3]);
    await fixture.create();
    alice = await fixture.connect(ALICE);
  });
  afterEach(() => fixture.remove());

  const make = (factor: bigint, level = LEVEL.rank) =>
    fixture.makeContainer(alice, undefined, [
      { number: ContProp.REDUN_FAC, value: factor },
      { number: ContProp.REDUN_LVL, value: level },
    ]);
  const status = async (under: HandleRef) => {
    const [prop] = (await contQuery(fixture.service, under, [ContProp.STATUS])).props;
    return contStatusUnpack(prop!.value as bigint);
  };
  /** Excludes ranks as an exclusion does: the pool's map changes, then the containers are looked at. */
  const exclude = async (...ranks: number[]): Promise<void> => {
    for (const rank of ranks) {
      const { map } = fixture.poolService;
      const targets = map.targets.filter((target) => target.rank === rank).map(({ id }) => id);
      fixture.replaceMap(poolMapUpdate(map, MapOp.EXCLUDE, targets, {}).map);
    }
    await fixture.service.checkRedundancy();
  };

  it('stays healthy after as many failures as the redundancy factor allows', async () => {
    const { under } = await fixture.open(alice, await make(1n), RW);
    await exclude(1);
    expect(await status(under)).toMatchObject({ healthy: true });
    await expect(fixture.open(alice, under.container, RW)).resolves.toBeDefined();
    expect(fixture.targets.unclean.get(under.container)).toBeUndefined();
  });

  it('gives up the data of a failed rank only by force, also while it is healthy', async () => {
    const { under } = await fixture.open(alice, await make(1n), RW);
    const before = await status(under);
    await exclude(1);
    await contSetProps(fixture.service, fixture.op(), under, HEALTHY);
    expect(await status(under)).toEqual(before);
    await contSetProps(fixture.service, fixture.op(), under, ACCEPT_LOSS);
    expect(await status(under)).toMatchObject({ healthy: true, mapVersion: fixture.poolService.map.version });
  });

  it.each(['admin', 'detection'] as const)(
    'keeps a rank in the pool that it would lose data without, unless forced: %s',
    async (source) => {
      await make(0n);
      const redundant = await make(1n);
      const request = (rank: number, force = false) =>
        poolChangeTargets(fixture.poolService, fixture.op(), { op: MapOp.EXCLUDE, targets: [{ rank }], source, force });
      await request(1);
      await expect(request(2)).rejects.toThrow(new RegExp(`DER_RF.*container ${redundant} would lose data`));
      expect(fixture.poolService.map.servingRanks()).toEqual([0, 2, 3]);
      await request(2, true);
      expect(fixture.poolService.map.servingRanks()).toEqual([0, 3]);
    },
  );

  it('is at risk after fewer from the end of a rebuild that crowds an object into fewer fault domains, until one spreads it', async () => {
    const [spread, crowded] = [await make(1n), await make(1n)];
    const { poolService, service } = fixture;
    const changed = (op: MapOp, rank: number) => {
      const ids = poolService.map.targets.filter((target) => target.rank === rank).map(({ id }) => id);
      return poolMapUpdate(poolService.map, op, ids, {}).map;
    };
    const finish = async (rank: number): Promise<void> => {
      const next = changed(MapOp.FINISH_REBUILD, rank);
      await poolService.change(async (tx) => service.rebuildFinished(tx, next));
      fixture.replaceMap(next);
    };
    const atRiskWithout = (rank: number) => poolService.read((tx) => service.containersAtRisk(tx, changed(MapOp.EXCLUDE, rank)));
    const tolerances = () =>
      poolService.read((tx) => [spread, crowded].map((id) => service.containerStates(tx).find(({ uuid }) => uuid === id)?.tolerance));
    await exclude(3);
    await service.toleranceReported(crowded, { mapVersion: poolService.map.version, failures: 0 });
    expect(await tolerances()).toEqual([1, 1]);
    await finish(3);
    expect([await tolerances(), await atRiskWithout(1)]).toEqual([[1, 0], [crowded]]);
    fixture.replaceMap(changed(MapOp.REINT, 3));
    await finish(3);
    expect(await atRiskWithout(3)).toEqual([]);
    await exclude(3);
    expect(await tolerances()).toEqual([1, 1]);
  });

  describe('whose objects share fault domains', () => {
    const rebuild = async (rank: number): Promise<void> => {
      const { poolService, service } = fixture;
      const ids = poolService.map.targetsOfRank(rank).map(({ id }) => id);
      const next = poolMapUpdate(poolService.map, MapOp.FINISH_REBUILD, ids, {}).map;
      await poolService.change(async (tx) => service.rebuildFinished(tx, next));
      fixture.replaceMap(next);
    };
    const atRiskWithout = (rank: number): Promise<Uuid[]> => {
      const { poolService, service } = fixture;
      const ids = poolService.map.targetsOfRank(rank).map(({ id }) => id);
      return poolService.read((tx) => service.containersAtRisk(tx, poolMapUpdate(poolService.map, MapOp.EXCLUDE, ids, {}).map));
    };

    it('tolerates no more than the remaining domains allow, although no rebuild has seen its objects', async () => {
      for (const rank of [3, 2]) {
        await exclude(rank);
        await rebuild(rank);
      }
      // The second one can have no objects.
      const [container] = [await make(2n), await make(4n)];
      expect(await atRiskWithout(1)).toEqual([]);
      await exclude(1);
      expect(await atRiskWithout(0)).toEqual([container]);
      await rebuild(1);
      expect(await atRiskWithout(0)).toEqual([container]);
    });

    it('is unclean after a forced exclusion that exceeds the tolerance which a rebuild has reported', async () => {
      const [spread, crowded] = [await make(1n), await make(1n)];
      await exclude(3);
      await fixture.service.toleranceReported(crowded, { mapVersion: fixture.poolService.map.version, failures: 0 });
      await rebuild(3);
      await exclude(1);
      await rebuild(1);
      await expect(fixture.open(alice, crowded, RW)).rejects.toMatchObject({ der: 'RF' });
      await expect(fixture.open(alice, spread, RW)).resolves.toBeDefined();
    });

    it('stays healthy while a failure from before that report awaits its rebuild', async () => {
      const container = await make(2n);
      await exclude(3, 2);
      await fixture.service.toleranceReported(container, { mapVersion: fixture.poolService.map.version, failures: 0 });
      await rebuild(3);
      await expect(fixture.open(alice, container, RW)).resolves.toBeDefined();
    });
  });

  it('is unclean after more: open handles are refused, opens give DER_RF unless forced, and the status says so', async () => {
    const { under } = await fixture.open(alice, await make(1n), RW);
    await exclude(1, 2);
    expect(fixture.targets.unclean.get(under.container)).toBe(true);
    expect(await status(under)).toMatchObject({ healthy: false });
    await expect(fixture.open(alice, under.container, RW)).rejects.toMatchObject({ der: 'RF' });
    const forced = await fixture.open(alice, under.container, RW | FORCE);
    expect(fixture.targets.granted.get(forced.under.handle)).toMatchObject({ isUnclean: true, isForced: true });
  });

  const { EXCLUDE, REINT, FINISH_REBUILD } = MapOp;
  it.each([
    ['is being refilled', [], [EXCLUDE, REINT], false],
    ['failed before its creation', [EXCLUDE], [], false],
    ['failed before its creation and is being refilled', [EXCLUDE], [REINT], false],
    ['has been refilled', [], [EXCLUDE, REINT, FINISH_REBUILD], true],
    ['returns after its data was rebuilt elsewhere', [], [EXCLUDE, FINISH_REBUILD, REINT], true],
  ])('judges a failure beside a rank that %s', async (_name, before: MapOp[], after: MapOp[], healthy) => {
    const ids = fixture.poolService.map.targets.filter(({ rank }) => rank === 1).map(({ id }) => id);
    const apply = (op: MapOp) => fixture.replaceMap(poolMapUpdate(fixture.poolService.map, op, ids).map);
    before.forEach(apply);
    const { under } = await fixture.open(alice, await make(1n), RW);
    after.forEach(apply);
    expect(await status(under)).toMatchObject({ healthy: true });
    await exclude(2);
    apply(FINISH_REBUILD);
    expect(await status(under)).toMatchObject({ healthy });
    expect(fixture.targets.unclean.has(under.container)).toBe(!healthy);
  });

  it.each([
    ['was', [FINISH_REBUILD, REINT], true, '919102'],
    ['was not', [REINT], false, undefined],
  ])('judges a failure during the failed reintegration of a target whose data %s rebuilt', async (_name, ops: MapOp[], healthy, frozen) => {
    const { poolService } = fixture;
    const apply = async (op: MapOp, rank: number): Promise<void> => {
      const { map } = poolMapUpdate(poolService.map, op, [poolService.map.targetOf(rank, 0)!.id]);
      await poolService.change(async (tx) => void poolService.replaceMap(tx, map, op, undefined));
      fixture.replaceMap(map);
    };
    const { under } = await fixture.open(alice, await make(1n), RW);
    for (const op of [EXCLUDE, ...ops]) await apply(op, 1);
    await apply(EXCLUDE, 2);
    await apply(MapOp.REVERT_REBUILD, 1);
    expect(await status(under)).toMatchObject({ healthy });
    const stored = await poolService.read((tx) => tx.lookup([], rdbStringKey('reverted_failures_v1')));
    expect(stored && Buffer.from(stored).toString('hex')).toBe(frozen);
  });

  it.each([
    ['the returning rank', [1], false],
    ['a third rank', [3], false],
    ['two other ranks', [0, 3], true],
  ])('judges the exclusion of %s during a reintegration that follows two rebuilt failures', async (_name, ranks, isAtRisk) => {
    const { poolService } = fixture;
    const idsOf = (rank: number) => poolService.map.targetsOfRank(rank).map(({ id }) => id);
    const apply = (op: MapOp, rank: number) => fixture.replaceMap(poolMapUpdate(poolService.map, op, idsOf(rank)).map);
    const container = await make(1n);
    for (const rank of [1, 2]) for (const op of [EXCLUDE, FINISH_REBUILD]) apply(op, rank);
    apply(REINT, 1);
    const next = withoutReturning(poolMapExclude(poolService.map, ranks.flatMap(idsOf)).map);
    expect(await poolService.read((tx) => fixture.service.containersAtRisk(tx, next))).toEqual(isAtRisk ? [container] : []);
  });

  it('is told as unclean by a query although nothing has marked it yet', async () => {
    const { under } = await fixture.open(alice, await make(0n), RW);
    const { map } = fixture.poolService;
    const ids = map.targets.filter(({ rank }) => rank === 1).map(({ id }) => id);
    fixture.replaceMap(poolMapUpdate(map, MapOp.EXCLUDE, ids, {}).map);
    expect(await status(under)).toMatchObject({ healthy: false });
    await expect(fixture.open(alice, under.container, RW)).rejects.toMatchObject({ der: 'RF' });
  });

  it('stays unclean until its owner states it healthy, which holds for the map of that moment', async () => {
    const { under } = await fixture.open(alice, await make(0n), RW);
    await exclude(1);
    await fixture.service.checkRedundancy();
    expect(await status(under)).toMatchObject({ healthy: false });
    await expect(contSetProps(fixture.service, fixture.op(), under, HEALTHY)).rejects.toMatchObject({ der: 'RF' });
    await contSetProps(fixture.service, fixture.op(), under, ACCEPT_LOSS);
    expect(await status(under)).toEqual({ healthy: true, flags: 0, mapVersion: fixture.poolService.mapVersion });
    expect(fixture.targets.unclean.get(under.container)).toBe(false);
    await expect(fixture.open(alice, under.container, RW)).resolves.toBeDefined();
    await exclude(2);
    expect(await status(under)).toMatchObject({ healthy: false });
  });

  it('cannot be set healthy until the failed ranks serve again; ranks that were lost earlier do not count', async () => {
    const change = (op: MapOp, of: number): void => {
      const { map } = fixture.poolService;
      const ids = map.targets.filter(({ rank }) => rank === of).map(({ id }) => id);
      fixture.replaceMap(poolMapUpdate(map, op, ids, {}).map);
    };
    await exclude(2);
    change(MapOp.FINISH_REBUILD, 2);
    const { under } = await fixture.open(alice, await make(0n), RW);
    const set = (props = HEALTHY) => contSetProps(fixture.service, fixture.op(), under, props);
    await exclude(1);
    change(MapOp.FINISH_REBUILD, 1);
    await expect(set()).rejects.toThrow(/DER_RF.*excluded rank 1;/);
    change(MapOp.REINT, 1);
    await expect(set(ACCEPT_LOSS)).rejects.toMatchObject({ der: 'BUSY' });
    change(MapOp.REVERT_REBUILD, 1);
    await expect(set()).rejects.toMatchObject({ der: 'RF' });
    change(MapOp.REINT, 1);
    change(MapOp.FINISH_REBUILD, 1);
    await set();
    expect(await status(under)).toMatchObject({ healthy: true });
  });

  describe('after the failed ranks have returned', () => {
    const targetsOf = (of: number) => fixture.poolService.map.targets.filter(({ rank }) => rank === of);
    const change = (op: MapOp, rank: number): void => {
      const ids = targetsOf(rank).map(({ id }) => id);
      fixture.replaceMap(poolMapUpdate(fixture.poolService.map, op, ids, {}).map);
    };
    const audit = (rank: number, lost: readonly Uuid[] = []) =>
      fixture.service.targetsReturning(targetsOf(rank), async (asked) => asked.map(({ uuid }) => uuid).filter((id) => !lost.includes(id)));
    const reintegrate = (rank: number): void => [MapOp.REINT, MapOp.FINISH_REBUILD].forEach((op) => change(op, rank));
    const unclean = async (container: Uuid) =>
      (await fixture.poolService.read((tx) => fixture.service.containerStates(tx))).find(({ uuid }) => uuid === container)?.unclean;

    it('is healthy again if it has passed the audits of all of them', async () => {
      const [intact, damaged] = [await make(0n), await make(0n)];
      await exclude(1, 2);
      await audit(1, [damaged]);
      reintegrate(1);
      expect([await unclean(intact), await unclean(damaged)]).toEqual(['recovering', 'manual']);
      await audit(2);
      reintegrate(2);
      // as a new leader would
      await fixture.service.stepUp();
      await until(() => fixture.targets.unclean.get(intact) === false);
      expect([await unclean(intact), await unclean(damaged)]).toEqual([undefined, 'manual']);
    });

    it('reads the records that the first release of their formats stored', async () => {
      const container = await make(2n);
      const stored = (key: string, hex: string) =>
        fixture.poolService.change(async (tx) => tx.update(contPath(container), rdbStringKey(key), Buffer.from(hex, 'hex')));
      // under map version 1, an object tolerates 1 failure
      await stored('tolerance_v1', '920101');
      expect(await fixture.poolService.read((tx) => fixture.service.containerStates(tx))).toMatchObject([{ tolerance: 1 }]);
      await exclude(1, 2, 3);
      // healthy at version 1, first failure after version 1, target 9 audited for its failure at version 7
      await stored('recovery_v1', '93010191920907');
      expect(await unclean(container)).toBe('recovering');
      await stored('recovery_v1', '93020191920907');
      expect(await unclean(container)).toBe('manual');
    });

    it.each<[string, (container: Uuid) => unknown]>([
      ['a rank was not audited', () => undefined],
      ['a later audit has failed', async (container) => [await audit(1), await audit(1, [container]), await audit(1)]],
      ['a rebuild has lost an object', async (container) => [await audit(1), await fixture.service.objectLost(container)]],
      ['another rank was drained meanwhile', async () => [await audit(1), change(MapOp.DRAIN, 2), change(MapOp.FINISH_REBUILD, 2)]],
      ['a rank that had failed earlier came first', async () => [await audit(3), reintegrate(3), await audit(1)]],
    ])('is left to its owner if %s', async (_, meanwhile) => {
      await exclude(3);
      change(MapOp.FINISH_REBUILD, 3);
      const container = await make(0n);
      await exclude(1);
      expect(await unclean(container)).toBe('recovering');
      await meanwhile(container);
      reintegrate(1);
      expect(await unclean(container)).toBe('manual');
    });
  });

  it('counts failed ranks or failed nodes, as rd_lvl says', async () => {
    await fixture.remove();
    fixture = new ContFixture([0, 1, 2, 3]);
    await fixture.create(undefined, TWO_NODES);
    alice = await fixture.connect(ALICE);
    const [byRank, byNode] = [await make(1n, LEVEL.rank), await make(1n, LEVEL.node)];
    await exclude(2, 3);
    await expect(fixture.open(alice, byRank, RW)).rejects.toMatchObject({ der: 'RF' });
    await expect(fixture.open(alice, byNode, RW)).resolves.toBeDefined();
  });

  it('is checked in the background: a check that hangs does not keep the pool from being destroyed', async () => {
    await fixture.open(alice, await make(0n), RW);
    const hangs = new Promise<void>((reached) => {
      fixture.targets.statusChanged = () => {
        reached();
        return new Promise(() => undefined);
      };
    });
    void exclude(1);
    await hangs;
    await fixture.destroy();
    expect(() => fixture.poolService).toThrow(expect.objectContaining({ der: 'NOTREPLICA' }));
  });

  it('does not count what failed before the container was made', async () => {
    await exclude(1, 2);
    const { under } = await fixture.open(alice, await make(0n), RW);
    await fixture.service.checkRedundancy();
    expect(await status(under)).toMatchObject({ healthy: true });
  });
});
