import { PoolProp } from '@daos/common';
import { dcContCreate, dcContDestroy, dcContOpen, type DcCont } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { until } from '@daos/gurt/testing';
import type { DcPool } from '@daos/pool/dc';
import { dsPoolSvcSetProp } from '@daos/pool/ds';
import type { VosPoolInfo } from '@daos/vos';

import { SystemFixture } from './system_fixture.js';

const KIB = 1024;
const MIB = 1024 * KIB;

describe('the space properties of a pool', () => {
  const system = new SystemFixture();
  let pool: DcPool;
  let cont: DcCont;

  beforeAll(async () => {
    await system.start(1);
    await system.createPool(64);
    pool = await system.connect();
    cont = await dcContOpen(pool, await dcContCreate(pool), { flags: ContOpenFlag.RW });
  });
  afterAll(() => system.stop());

  const onTarget = async <R>(name: string, args: unknown): Promise<R> => (await system.engine(0).xs.onTarget(0, name, args)) as R;
  const dataTier = async () => (await onTarget<VosPoolInfo>('pool.childQuery', system.pool)).nvme;
  const write = (bytes: number) => onTarget('probe.write', { pool: system.pool, handle: cont.handle, bytes, fill: 1 });
  const reserveIs = (percent: number) =>
    until(async () => {
      const { totalBytes, rebuildBytes } = await dataTier();
      return rebuildBytes === Math.floor((totalBytes * percent) / 100);
    });

  async function set(reservePercent: number, thresholdBytes: number): Promise<void> {
    await dsPoolSvcSetProp(system.engine(0).xs, system.svc, [
      { number: PoolProp.SPACE_RB, value: BigInt(reservePercent) },
      { number: PoolProp.DATA_THRESH, value: BigInt(thresholdBytes) },
    ]);
    await reserveIs(Math.min(reservePercent, 99));
  }

  async function dataTierBytesOf(valueBytes: number): Promise<number> {
    const before = await dataTier();
    await write(valueBytes);
    return before.freeBytes - (await dataTier()).freeBytes;
  }

  it('send values below data_thresh to the metadata tier', async () => {
    expect(await dataTierBytesOf(16 * KIB)).toBe(16 * KIB);
    await set(1, 64 * KIB);
    expect(await dataTierBytesOf(16 * KIB)).toBe(0);
    expect(await dataTierBytesOf(64 * KIB)).toBe(64 * KIB);
  });

  it('keep clients out of space_rb, also after a restart', async () => {
    await set(50, 64 * KIB);
    await system.restart(0);
    await reserveIs(50);
    const fill = async (): Promise<void> => {
      for (let i = 0; i < 64; i++) await write(MIB);
    };
    await expect(fill()).rejects.toMatchObject({ der: 'NOSPACE' });
    const { freeBytes, totalBytes } = await dataTier();
    expect(Math.floor((freeBytes - totalBytes / 2) / MIB)).toBe(0);
  });

  it('let containers be opened and destroyed when clients have no space at all', async () => {
    await set(100, 4 * KIB);
    await expect(write(10)).rejects.toMatchObject({ der: 'NOSPACE' });
    await dcContOpen(pool, await dcContCreate(pool));
    await dcContDestroy(pool, cont.uuid, { force: true });
    await until(async () => (await dataTier()).freeBytes > 63 * MIB);
  });
});
