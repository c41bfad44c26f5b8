import { ContProp, MapOp, contStatusPack, contStatusUnpack, poolMapUpdate, type Uuid } from '@daos/common';
import { ContOpenFlag, ContStatusFlag } from '@daos/container/rpc';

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

  it('is unclean after more: open handles are refused, opens give DER_RF unless forced, and the status says so', async () => {
    const { under } = await fixture.open(alice, await make(1n), RW);
    await exclude(1, 2);
    expect(fixture.targets.unclean.get(under.container)).toBe(true);
    expect(await status(under)).toMatchObject({ healthy: false });
    await expect(fixture.open(alice, under.container, RW)).rejects.toMatchObject({ der: 'RF' });
    const forced = await fixture.open(alice, under.container, RW | FORCE);
    expect(fixture.targets.granted.get(forced.under.handle)).toMatchObject({ isUnclean: true, isForced: true });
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
