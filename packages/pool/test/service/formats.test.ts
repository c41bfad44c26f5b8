import { ComponentFlag, ComponentStatus, MapOp, type PoolMap } from '@daos/common';
import { successionBegin, successionRevert } from '@daos/common/internal';
import { encodeU32, POOL_PATH_ROOT, PoolKey, type PoolService } from '@daos/pool/ds';

import { checkJoining } from '../../src/ds/level/engines.js';
import { MAP_FLAG_LEVELS, raiseLevelFor } from '../../src/ds/level/formats.js';
import { recordedLevel } from '../../src/ds/level/record.js';
import { poolEndMovement } from '../../src/ds/membership/end_movement.js';
import { poolExtend } from '../../src/ds/membership/map_change.js';
import { planExtension, withoutReturning } from '../../src/ds/membership/map_plan.js';
import { poolReplace, type SuccessionStatus } from '../../src/ds/membership/succession.js';
import { ReplaceAction } from '../../src/membership_rpc.js';
import { ServiceFixture } from '../service_fixture.js';

const REMEDY = /pool tank needs feature level 7 .*dmg pool upgrade tank/;
const REQUEST = { ranks: [1], successor: 2, neighbors: [], force: true };

let fixture: ServiceFixture;
afterEach(() => fixture.remove());

/** Ranks 0 and 1 share a host. */
async function create(featureLevel: number): Promise<PoolService> {
  const nothing = async (): Promise<void> => {};
  const mover = {
    movesData: true,
    bootstrap() {},
    stepUp: nothing,
    stepDown: nothing,
    closePoolHandles: nothing,
    listContainers: () => [],
  };
  fixture = new ServiceFixture([() => mover]);
  await fixture.create({ featureLevel });
  return fixture.service;
}

const level = (): Promise<number> => fixture.service.read(recordedLevel);
const flags = (): number => fixture.service.map.components().reduce((all, one) => all | one.flags, 0);
const replace = (action: number): Promise<SuccessionStatus> => poolReplace(fixture.service, action, REQUEST);
const extend = (): Promise<unknown> => poolExtend(fixture.service, fixture.op(), { ranks: [2], targetsPerRank: 2, faultDomains: [] });

async function store(map: PoolMap): Promise<void> {
  const { service } = fixture;
  (await service.change(async (tx) => service.replaceMap(tx, map, MapOp.EXTEND, undefined)))();
}

function endMovement(op: MapOp): Promise<void> {
  const { map } = fixture.service;
  const targets = map.targetsByStatus(ComponentStatus.UP).map(({ id }) => id);
  return poolEndMovement(fixture.service, { op, version: map.version, targets }, () => undefined);
}

async function restart(): Promise<void> {
  await fixture.restart();
  await fixture.replica.serve(async () => undefined);
}

/** For each flag of 0.8.0, a next map that has it. */
const MAPS: Readonly<Record<string, (map: PoolMap) => PoolMap>> = {
  SUCCESSOR: (map) => successionBegin(map, 1, 2),
  SURPLUS: (map) => successionRevert(successionBegin(map, 1, 2)),
  WITHDRAWN: (map) => withoutReturning(planExtension(map, { ranks: [2], targetsPerRank: 2, faultDomains: [] }, { failedNodesMax: 2 }).map),
};
const RATCHETED = Object.entries(MAP_FLAG_LEVELS).filter(([name]) => !name.startsWith('DOWN2'));

it.each(RATCHETED)('stores a pool map with the flag %s at level %i, and not below', async (name, needed) => {
  const next = (): PoolMap => MAPS[name]!(fixture.service.map);
  await create(needed - 1);
  await expect(store(next())).rejects.toThrow(REMEDY);
  await restart();
  expect([flags(), await level()]).toEqual([0, needed - 1]);
  await fixture.remove();

  await create(needed);
  await store(next());
  await restart();
  expect(flags() & ComponentFlag[name as keyof typeof ComponentFlag]).not.toBe(0);
});

it('refuses a replacement below level 7 before it excludes a dead rank', async () => {
  const service = await create(6);
  const refused = { state: 'refused', detail: expect.stringMatching(REMEDY) };
  for (const action of [ReplaceAction.QUERY, ReplaceAction.BEGIN]) expect(await replace(action)).toMatchObject(refused);
  fixture.dead.add(1);
  expect(await replace(ReplaceAction.ADVANCE)).toMatchObject(refused);
  expect(service.map.version).toBe(1);
});

it('advises to exclude a lost rank first if the upgrade would wait for it', async () => {
  await create(5);
  expect((await replace(ReplaceAction.QUERY)).detail).toMatch(/dmg pool exclude --force, and run dmg pool upgrade tank/);
});

it('completes a replacement that an early build has begun at level 6, and admits no engine of 0.7.0', async () => {
  const service = await create(7);
  expect(await replace(ReplaceAction.BEGIN)).toMatchObject({ state: 'filling' });
  await service.change(async (tx) => tx.update(POOL_PATH_ROOT, PoolKey.FEATURE_LEVEL, encodeU32(6)));
  await restart();
  await endMovement(MapOp.FINISH_REBUILD);
  expect(await replace(ReplaceAction.QUERY)).toMatchObject({ state: 'placed' });
  fixture.service.host.engineLevel = async () => 6;
  await expect(checkJoining(fixture.service, [3])).rejects.toThrow(/rank 3 runs an older release; upgrade it to 0\.8\.0/);
});

it.each([
  ['stays at level 6 when an extension succeeds', MapOp.FINISH_REBUILD, 0, 6],
  ['gets level 7 with the mark of a reverted extension', MapOp.REVERT_REBUILD, ComponentFlag.WITHDRAWN, 7],
])('a pool %s', async (_, op, expectedFlags, expectedLevel) => {
  await create(6);
  await extend();
  await endMovement(op);
  await restart();
  expect([flags(), await level()]).toEqual([expectedFlags, expectedLevel]);
});

it('adds no rank to a host of the pool while an engine would stop serving after the revert', async () => {
  const service = await create(6);
  service.host.engineLevel = async (rank) => (rank === 1 ? 6 : 7);
  await expect(extend()).rejects.toThrow(/within one of its fault domains: rank 1 runs an older release/);
  expect(service.map.version).toBe(1);
});

it('raises the level of older metadata with a map that a restore or the checker finds on the ranks', async () => {
  let service = await create(6);
  await service.change(async (tx) => raiseLevelFor(tx, service.map));
  expect(await level()).toBe(6);
  await service.change(async (tx) => raiseLevelFor(tx, successionBegin(service.map, 1, 2)));
  expect(await level()).toBe(7);
  await fixture.remove();

  service = await create(6);
  service.host.isRestoring = () => true;
  await store(successionBegin(service.map, 1, 2));
  expect(await level()).toBe(7);
});
