import { DaosError, MapOp, poolMapUpdate, uuidGenerate, type Uuid } from '@daos/common';
import { systemClock } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import { jest } from '@jest/globals';

import { contDestroy } from '../src/ds/ops/destroy.js';
import { ALICE, ContFixture } from './service_fixture.js';

describe('a container that is destroyed while ranks are away', () => {
  let fixture: ContFixture;
  let alice: Uuid;

  beforeEach(async () => {
    fixture = new ContFixture([0, 1, 2]);
    await fixture.create();
    alice = await fixture.connect(ALICE);
  });
  afterEach(() => fixture.remove());

  const destroy = (label: string) => contDestroy(fixture.service, fixture.op(), { poolHandle: alice, container: { label }, force: false });
  const removedBy = (rank: number): Uuid[] => fixture.targets.destroyed.get(rank) ?? [];
  /** Resolves when a container can be made with the UUID: nothing of the old one is left. */
  const isForgotten = async (container: Uuid): Promise<void> => {
    for (;;) {
      try {
        await fixture.makeContainer(alice, undefined, [], container);
        return;
      } catch (error) {
        expect(error).toMatchObject({ der: 'CONT_DESTROYING' });
        await new Promise(setImmediate);
      }
    }
  };

  it('is gone for clients at once; the ranks remove their shards when they are back', async () => {
    fixture.targets.away.add(1).add(2);
    const containers = await Promise.all(Array.from({ length: 10 }, (_, i) => fixture.makeContainer(alice, `c${i}`)));
    for (const i of containers.keys()) await destroy(`c${i}`);
    expect(await fixture.poolService.read((tx) => fixture.service.listContainers(tx))).toEqual([]);
    await fixture.makeContainer(alice, 'c0');
    expect(removedBy(0)).toEqual(containers);
    fixture.targets.away.delete(2);
    fixture.poolService.ranksReturned();
    while (removedBy(2).length < containers.length) await new Promise(setImmediate);
    expect([...removedBy(2)].sort()).toEqual([...containers].sort());
    expect(removedBy(1)).toEqual([]);
  });

  it.each(['its', 'the next'])('is removed by %s leader if the destroy has failed and is never repeated', async (leader) => {
    const container = await fixture.makeContainer(alice, 'home');
    const setTimer = jest.spyOn(systemClock, 'setTimer');
    fixture.targets.failure = new DaosError('NVME_IO');
    await expect(destroy('home')).rejects.toMatchObject({ der: 'NVME_IO' });
    if (leader === 'the next') {
      setTimer.mockClear();
      await fixture.restart();
    }
    const afterMinute = setTimer.mock.calls.filter(([ms]) => ms === 60_000);
    setTimer.mockRestore();
    expect(afterMinute).not.toEqual([]);
    for (const [, fire] of afterMinute) fire();
    await until(() => fixture.poolService.read((tx) => fixture.service.findLabel(tx, 'home') === undefined));
    expect(removedBy(0)).toEqual([container]);
  });

  it('is remembered by the next leader; until the last shard is gone its UUID is not free (DER_CONT_DESTROYING)', async () => {
    const container = await fixture.makeContainer(alice, 'home');
    fixture.targets.away.add(2);
    await destroy('home');
    await expect(fixture.makeContainer(alice, 'home', [], container)).rejects.toMatchObject({ der: 'CONT_DESTROYING' });
    await fixture.restart();
    expect(removedBy(2)).toEqual([]);
    fixture.targets.away.clear();
    await fixture.restart();
    await isForgotten(container);
    expect(removedBy(2)).toEqual([container]);
  });

  it('is removed from ranks that are out of the pool too, whose failure holds up nobody', async () => {
    const container = await fixture.makeContainer(alice, 'home');
    const { map } = fixture.poolService;
    const ids = map.targets.filter(({ rank }) => rank === 1).map(({ id }) => id);
    fixture.replaceMap(poolMapUpdate(map, MapOp.EXCLUDE, ids, {}).map);
    await destroy('home');
    await isForgotten(container);
    expect(removedBy(1)).toEqual([container]);
  });

  it('stays for the next destroy when a rank that is there fails', async () => {
    const container = await fixture.makeContainer(alice, 'home');
    fixture.targets.away.add(2);
    fixture.targets.failure = new DaosError('NOMEM', 'rank 1');
    await expect(destroy('home')).rejects.toMatchObject({ der: 'NOMEM' });
    await destroy('home');
    expect([removedBy(1), removedBy(2)]).toEqual([[container], []]);
    await fixture.makeContainer(alice, 'home', [], uuidGenerate());
  });
});
