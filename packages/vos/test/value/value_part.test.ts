import { IodType, iodChecksums, type Epoch, type ShardIod } from '@daos/common';

import { DtxHandle, vosShardCopy, vosShardExport, type VosContainer, type VosFetchedIod } from '../../src/index.js';
import { HASHED, TestPool, bytes, single, unitOid } from '../fixture.js';

const DKEY = bytes('dkey');
const WHERE = { oid: unitOid(1), flavours: HASHED, flags: 0, dkey: DKEY };
/** In the head of its akey, in a row of its own, and in the data file. */
const SIZES = [100, 2000, 6000];

describe('a part of a single value, which an erasure code has split', () => {
  let test: TestPool;
  let container: VosContainer;
  beforeEach(async () => {
    test = await TestPool.create();
    container = await test.newContainer();
  });
  afterEach(() => test.destroy());

  const akeyOf = (size: number): Buffer => bytes(`akey ${size}`);
  const valueOf = (size: number): Buffer => Buffer.alloc(size, `${size} bytes, `);
  const write = async (epoch: Epoch, size: number, wholeSize?: number, dtx?: DtxHandle): Promise<void> => {
    const iod: ShardIod = { ...single(akeyOf(size), size), ...(wholeSize !== undefined && { wholeSize }) };
    await container.update(
      { ...WHERE, epoch, iods: [iod], values: [valueOf(size)], checksums: [iodChecksums(2, 32, iod, valueOf(size))] },
      dtx,
    );
  };
  const read = async (from: VosContainer, epoch: Epoch, size: number, sizeOnly = false): Promise<VosFetchedIod> => {
    const [found] = await from.fetch({ ...WHERE, epoch, sizeOnly, iods: [single(akeyOf(size), 0)] });
    return found as VosFetchedIod;
  };
  const expectParts = async (from: VosContainer, epoch: Epoch): Promise<void> => {
    for (const size of SIZES) {
      const found = await read(from, epoch, size);
      expect(found).toMatchObject({ type: IodType.SINGLE, size, wholeSize: 4 * size });
      expect(valueOf(size).equals(Buffer.from(found.pieces[0]?.data ?? []))).toBe(true);
      expect(await read(from, epoch, size, true)).toMatchObject({ size, wholeSize: 4 * size });
      const { items } = from.listRecxs({ ...WHERE, epr: { lo: 0n, hi: epoch }, akey: akeyOf(size), limit: 9 });
      expect(items.map(({ recordSize }) => recordSize)).toEqual([4 * size]);
    }
  };

  it('is stored with the size of all of it, between whole ones, also after a crash and aggregation', async () => {
    for (const size of SIZES) {
      await write(1n, size);
      await write(2n, size, 4 * size);
      await write(3n, size);
      await write(4n, size, 4 * size);
    }
    const { uuid } = container;
    for (let run = 0; run < 3; run++) {
      await expectParts(container, 2n + 2n * BigInt(Math.min(run, 1)));
      expect((await read(container, 3n, 100)).wholeSize).toBeUndefined();
      if (run === 0) container = (await test.crash()).containerOpen(uuid);
      if (run === 1) expect(await container.aggregate({ lo: 0n, hi: 3n })).toBe(true);
    }
    for (const size of SIZES) await write(5n, size);
    for (const size of SIZES) expect((await read(container, 9n, size)).wholeSize).toBeUndefined();
  });

  it('is one when its transaction counts', async () => {
    for (const size of SIZES) {
      const dtx = new DtxHandle({ id: { uuid: container.uuid, hlc: BigInt(size) }, epoch: 5n });
      await write(5n, size, 4 * size, dtx);
      await container.dtxCommit([{ uuid: container.uuid, hlc: BigInt(size) }]);
    }
    await expectParts(container, 9n);
  });

  it('stays one when it is copied to another target', async () => {
    for (const size of SIZES) await write(5n, size, 4 * size);
    const copy = await test.newContainer();
    await vosShardCopy(copy, {
      oid: WHERE.oid,
      flavours: HASHED,
      epoch: 9n,
      settled: 0n,
      read: (request) => vosShardExport(container, { ...request, oid: WHERE.oid, flavours: HASHED }),
      retry: (error) => Promise.reject(error as Error),
    });
    await expectParts(copy, 9n);
  });
});
