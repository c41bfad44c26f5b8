import { ComponentStatus, MapOp, poolMapUpdate } from '@daos/common';

import { decodeMaps, failureMaps } from '../../src/ds/membership/failure_maps.js';
import { PATH_ROOT, PoolKey } from '../../src/ds/service/layout.js';
import { ServiceFixture } from '../service_fixture.js';

/** After target 0 has failed. */
const FROZEN =
  '91919202c5010002000000000000000000000007000000010000000200000004000000000000000204000001000000000000000100000001000000010000000000' +
  '0000020000000104000000000000000000000100000001000000010000000000000002000000010401000100000001000000010000000100000001000000000000' +
  '0002000000000800000000000000000000010000000200000001000000000000000100000000040100010000000000000001000000010000000100000000000000' +
  '0100000000040000020000000100000001000000010000000100000000000000010000000004010003000000010000000100000001000000010000000000000001' +
  '000000';
const FROZEN_GAP = '91cd012c';

let fixture: ServiceFixture;
beforeEach(async () => {
  fixture = new ServiceFixture();
  await fixture.create();
});
afterEach(() => fixture.remove());

async function change(op: MapOp, target: number): Promise<void> {
  const { service } = fixture;
  (await service.change(async (tx) => service.replaceMap(tx, poolMapUpdate(service.map, op, [target]).map, op, undefined)))();
}

/** The targets that are down in each map. */
async function recorded(): Promise<number[][]> {
  const { maps } = decodeMaps(await fixture.service.read(failureMaps));
  return maps.map((map) => map.targetsByStatus(ComponentStatus.DOWN).map(({ id }) => id));
}

async function bringBack(target: number): Promise<void> {
  for (const op of [MapOp.REINT, MapOp.FINISH_REBUILD]) await change(op, target);
}

it('keeps one map for each outage, until its targets are back', async () => {
  for (const op of [MapOp.EXCLUDE, MapOp.FINISH_REBUILD]) for (const target of [0, 1]) await change(op, target);
  await change(MapOp.EXCLUDE, 2);
  await bringBack(0);
  expect(await recorded()).toEqual([[0, 1], [2]]);
  await bringBack(1);
  expect(await recorded()).toEqual([[2]]);
});

it('keeps the last 64, and while a container is unclean, the version of the last one dropped', async () => {
  let containers = [{ unclean: true }];
  Object.assign(fixture.service, { containerStates: () => containers });
  await change(MapOp.EXCLUDE, 0);
  for (let i = 0; i < 66; i++) {
    for (const op of [MapOp.EXCLUDE, MapOp.FINISH_REBUILD]) await change(op, 1);
    await bringBack(1);
  }
  expect(await recorded()).toHaveLength(64);
  const { maps, gap } = await fixture.service.read(failureMaps);
  // each round takes four versions
  expect(gap).toBe(maps[0]!.version - 4);
  containers = [{ unclean: false }];
  await change(MapOp.FINISH_REBUILD, 0);
  expect((await fixture.service.read(failureMaps)).gap).toBe(0);
});

it('reads the record of 0.8.0', async () => {
  await fixture.service.change(async (tx) => tx.update(PATH_ROOT, PoolKey.FAILURE_MAPS, Buffer.from(FROZEN, 'hex')));
  await fixture.service.change(async (tx) => tx.update(PATH_ROOT, PoolKey.FAILURE_GAP, Buffer.from(FROZEN_GAP, 'hex')));
  expect(await recorded()).toEqual([[0]]);
  expect((await fixture.service.read(failureMaps)).gap).toBe(300);
});
