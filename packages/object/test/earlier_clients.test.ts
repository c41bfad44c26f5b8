import { CLASS_ID_RP_XSF, MapOp, poolMapBuild, poolMapExtend, poolMapUpdate, uuidGenerate, type PoolMap } from '@daos/common';
import { successionBegin } from '@daos/common/internal';

import { checkKnowsLayouts } from '../src/ds/earlier_clients.js';
import { ObjFlag } from '../src/rpc.js';

const after = (map: PoolMap, op: MapOp, target: number): PoolMap => poolMapUpdate(map, op, [target]).map;

/** Of a read, a write, and a read of an RP_XSF object. */
function outcomes({ novelty }: PoolMap, flags = 0): string {
  const attempt = (classId: number, isWrite: boolean): string => {
    try {
      if (novelty) checkKnowsLayouts(novelty, { flags, pool: uuidGenerate(), oid: { hi: BigInt(classId) << 32n, lo: 1n } }, isWrite);
      return 'ok';
    } catch (error) {
      return (error as { der: string }).der;
    }
  };
  return [attempt(1, false), attempt(1, true), attempt(CLASS_ID_RP_XSF, false)].join(' ');
}

it('refuses clients before 0.8.0 only where they would compute other layouts', () => {
  const map = poolMapBuild({ ranks: [0, 1, 2], targetsPerRank: 1 });
  const replacing = successionBegin(map, 1, 3);
  const extending = after(poolMapExtend(map, { ranks: [3], targetsPerRank: 1 }).map, MapOp.EXTEND, 3);
  const degraded = after(extending, MapOp.EXCLUDE, 0);
  const maps = [replacing, after(replacing, MapOp.FINISH_REBUILD, 3), extending, degraded, after(degraded, MapOp.REVERT_REBUILD, 3)];
  expect(maps.map((one) => outcomes(one))).toEqual([
    'ok BUSY NOTSUPPORTED',
    'ok ok NOTSUPPORTED',
    'ok ok ok',
    'BUSY BUSY BUSY',
    'BUSY BUSY BUSY',
  ]);
  expect(maps.map((one) => outcomes(one, ObjFlag.KNOWS_LAYOUTS))).toEqual(maps.map(() => 'ok ok ok'));
});
