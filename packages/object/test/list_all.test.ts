import { DaosError, MapOp, ObjectType, objectClassByName, objectIdEncode, poolMapUpdate, type DerName, type ObjectId } from '@daos/common';

import { dcObjListAll } from '../src/dc/index.js';
import { ScriptedCont } from './fake/scripted_cont.js';

function oidOf(lo: number, className: string, type: number = ObjectType.MULTI_HASHED): ObjectId {
  const objectClass = objectClassByName(className);
  return objectIdEncode({ hi: 0n, lo: BigInt(lo) }, type, objectClass?.redundancy ?? 0, objectClass?.groupCount ?? 0);
}

async function listed(system: ScriptedCont, timeoutMs: number): Promise<number[]> {
  const found: number[] = [];
  for await (const { lo } of dcObjListAll(system.cont, { timeoutMs })) found.push(Number(lo));
  return found;
}

/** Three ranks with two targets each; one rank does not answer. Objects are on the ranks whose numbers stand behind them. */
function systemWithout(
  silent: number,
  redundancyFactor: number,
  objects: readonly (readonly [ObjectId, ...number[]])[],
  der: DerName = 'UNREACH',
): ScriptedCont {
  return new ScriptedCont(
    ({ to }) => {
      if (to.rank === silent) return new DaosError(der, 'out of order');
      return { oids: objects.filter(([, ...ranks]) => ranks.includes(to.rank)).map(([oid]) => oid) };
    },
    { redundancyFactor },
  );
}

describe('all objects of a container', () => {
  it('are found without a rank that is down when others have copies, and that is waited for once', async () => {
    const system = systemWithout(0, 1, [
      [oidOf(1, 'RP_2G1'), 0, 1],
      [oidOf(2, 'RP_2G1'), 1, 2],
      [oidOf(3, 'RP_2G1'), 0, 2],
    ]);
    expect(await listed(system, 30)).toEqual([1, 2, 3]);
    expect(new Set(system.asked.filter(({ to }) => to.rank === 0).map(({ to }) => to.tag)).size).toBe(1);
  });

  it('are found without a rank whose disk fails, unless it has the only copies', async () => {
    expect(await listed(systemWithout(0, 1, [[oidOf(1, 'RP_2G1'), 0, 1]], 'NVME_IO'), 1000)).toEqual([1]);
    await expect(listed(systemWithout(0, 0, [], 'NVME_IO'), 1000)).rejects.toMatchObject({ der: 'NVME_IO' });
  });

  it.each([
    ['replicas are all in the one remaining domain', [1, 2], 'RP_2G1'],
    ['erasure-coded shards share the two remaining domains', [2], 'EC_2P1G1'],
  ])('are not listed in part when a disk fails and their %s', async (_, gone, className) => {
    const system = systemWithout(0, 1, [[oidOf(1, className), 0]], 'NVME_IO');
    const ids = system.map.targets.filter(({ rank }) => gone.includes(rank)).map(({ id }) => id);
    for (const op of [MapOp.EXCLUDE, MapOp.FINISH_REBUILD]) system.map = poolMapUpdate(system.map, op, ids).map;
    await expect(listed(system, 1000)).rejects.toMatchObject({ der: 'NVME_IO' });
  });

  it('are found once the pool has excluded a silent rank that could not be skipped', async () => {
    const change = (op: MapOp, rank: number): void => {
      const ids = system.map.targetsOfRank(rank).map(({ id }) => id);
      system.map = poolMapUpdate(system.map, op, ids).map;
    };
    const system: ScriptedCont = new ScriptedCont(
      ({ to }) => {
        if (to.rank !== 0) return { oids: [oidOf(1, 'RP_2G1')] };
        change(MapOp.EXCLUDE, 0);
        return new DaosError('UNREACH', 'out of order');
      },
      { ranks: 4, redundancyFactor: 1 },
    );
    for (const op of [MapOp.EXCLUDE, MapOp.FINISH_REBUILD]) change(op, 3);
    expect(await listed(system, 100)).toEqual([1]);
  });

  it('cannot be told when nobody else has them: the error names the rank, within the deadline', async () => {
    await expect(listed(systemWithout(1, 0, []), 50)).rejects.toThrow(/DER_UNREACH.*rank 1 target 0 did not succeed within 0.1 s/);
  });

  it('are each told once, without what the container keeps for itself', async () => {
    const table = oidOf(9, 'RP_2G1', ObjectType.OIT_V2);
    const system = systemWithout(-1, 0, [
      [oidOf(1, 'SX'), 0, 1, 2],
      [table, 0, 1],
    ]);
    expect(await listed(system, 1000)).toEqual([1]);
  });
});
