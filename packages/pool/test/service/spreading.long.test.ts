import { PoolProp, Retry, uuidGenerate } from '@daos/common';
import { FEATURE_LEVEL } from '@daos/common/internal';
import { until } from '@daos/gurt/testing';
import { dcPoolGlobal2Local, dcPoolLocal2Global } from '@daos/pool/dc';
import {
  POOL_SYSTEM,
  dsPoolSvcExclude,
  dsPoolSvcExtend,
  dsPoolSvcReint,
  dsPoolSvcSetProp,
  dsPoolTgtCreate,
  dsPoolTgtDestroy,
  type PoolSvcTarget,
} from '@daos/pool/ds';
import { jest } from '@jest/globals';

import { encodeU32 } from '../../src/ds/service/codec.js';
import { PATH_ROOT, PoolKey } from '../../src/ds/service/layout.js';
import { Cluster } from '../cluster.js';

const MIB = 1024 * 1024;

describe('what the leader of a pool tells its engines', () => {
  const cluster = new Cluster();
  let pool: PoolSvcTarget;

  beforeAll(async () => {
    await cluster.start(3);
    pool = await cluster.createPool([0, 1], { svcRanks: [0] });
  });
  afterAll(() => cluster.stop());

  it('is awaited by a rank that has shards and no map yet: its error makes a client retry', async () => {
    const [{ xs }, poolUuid] = [cluster.engine(2), uuidGenerate()];
    await dsPoolTgtCreate(xs, { poolUuid, scmBytesPerTarget: 16 * MIB, nvmeBytesPerTarget: 0 });
    const choose = async (): Promise<number> => xs.tls(POOL_SYSTEM).peer(poolUuid).search.choose();
    expect(await choose().catch(Retry.needsMapRefresh)).toBe(true);
    await dsPoolTgtDestroy(xs, poolUuid);
  });

  const xs = () => cluster.engine(0).xs;
  const reclaimOf = async (rank: number) => (await cluster.probe(rank, pool.poolUuid)).props.reclaim;
  const versionOf = async (rank: number) => (await cluster.probe(rank, pool.poolUuid)).mapVersion;

  it('is which properties the pool has, when they change', async () => {
    await dsPoolSvcSetProp(xs(), pool, [{ number: PoolProp.RECLAIM, value: 0n }]);
    await until(async () => (await reclaimOf(0)) === 'disabled' && (await reclaimOf(1)) === 'disabled');
  });

  it('reaches engines that were away', async () => {
    await cluster.stopRank(1);
    await dsPoolSvcSetProp(xs(), pool, [{ number: PoolProp.RECLAIM, value: 2n }]);
    await cluster.restartRank(1);
    await until(async () => (await reclaimOf(1)) === 'time');
  });

  it('reaches engines that join, map and properties', async () => {
    await dsPoolTgtCreate(cluster.engine(2).xs, {
      poolUuid: pool.poolUuid,
      scmBytesPerTarget: 16 * MIB,
      nvmeBytesPerTarget: 0,
    });
    const { mapVersion } = await dsPoolSvcExtend(xs(), pool, { ranks: [2], targetsPerRank: 1 });
    await until(async () => (await versionOf(2)) === mapVersion && (await reclaimOf(2)) === 'time');
    await until(async () => (await versionOf(1)) === mapVersion);
  });

  it('is every version of the map, as a delta from the one before', async () => {
    const calls = jest.spyOn(xs().tls(POOL_SYSTEM).caller, 'call');
    const { mapVersion } = await dsPoolSvcExclude(xs(), pool, [{ rank: 1 }]);
    await until(async () => (await versionOf(0)) === mapVersion && (await versionOf(2)) === mapVersion);
    const ofMap = calls.mock.calls.filter(
      ([, { name }, input]) => name.includes('TGT_MAP') && (input as { version: number }).version === mapVersion,
    );
    calls.mockRestore();
    expect(new Set(ofMap.map(([, { name }]) => name))).toEqual(new Set(['POOL_TGT_MAP_DELTA']));
  });

  it('reaches a running engine that was excluded while the properties changed, when it is reintegrated', async () => {
    const reserveOf = async (rank: number) => (await cluster.probe(rank, pool.poolUuid)).props.rebuildReservePercent;
    await dsPoolSvcSetProp(xs(), pool, [{ number: PoolProp.SPACE_RB, value: 30n }]);
    await until(async () => (await reserveOf(0)) === 30 && (await reserveOf(2)) === 30);
    await dsPoolSvcReint(xs(), pool, [{ rank: 1 }]);
    await until(async () => (await reserveOf(1)) === 30);
  });

  it('is the feature level, which clients learn when they connect or import a handle', async () => {
    const handle = await cluster.connect(pool);
    const imported = dcPoolGlobal2Local(handle.system, dcPoolLocal2Global(handle));
    expect([handle.featureLevel, imported.featureLevel]).toEqual([FEATURE_LEVEL, FEATURE_LEVEL]);
    await handle.disconnect();
  });

  it('stops the pool on engines that are below its feature level, and leaves its storage', async () => {
    const { leader } = xs().tls(POOL_SYSTEM).services.lookup(pool.poolUuid);
    await leader.change(async (tx) => tx.update(PATH_ROOT, PoolKey.FEATURE_LEVEL, encodeU32(FEATURE_LEVEL + 1)));
    // The leader stands for one of a later release.
    jest.spyOn(xs().tls(POOL_SYSTEM), 'alone').mockResolvedValue();
    await leader.duties?.spreadProps();
    const other = cluster.engine(2).xs.tls(POOL_SYSTEM);
    await until(() =>
      reclaimOf(2).then(
        () => false,
        () => true,
      ),
    );
    expect([other.poolIds(), other.storage.exists(pool.poolUuid)]).toEqual([[], true]);
  });
});
