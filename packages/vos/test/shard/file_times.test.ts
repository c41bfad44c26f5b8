import { bytes, single, array, unitOid, HASHED, MIB, TestPool } from '../fixture.js';
import type { VosContainer } from '../../src/index.js';

const AT = { oid: unitOid(1), flavours: HASHED, flags: 0, dkey: bytes('dkey') };

describe('the time that the data file takes', () => {
  let test: TestPool;
  let container: VosContainer;
  let told: number[];
  let testStartMs: number;

  beforeAll(async () => {
    test = await TestPool.create({ nvmeBytes: 32 * MIB });
    container = await test.newContainer();
  });
  afterAll(() => test.destroy());
  beforeEach(() => {
    told = [];
    testStartMs = performance.now();
  });

  const onFileIo = (length: number, startMs: number): void => {
    expect(startMs).toBeGreaterThanOrEqual(testStartMs);
    expect(startMs).toBeLessThanOrEqual(performance.now());
    told.push(length);
  };

  it.each([
    ['beside the log', 20_000],
    ['before the index', 200_000],
  ])('is told of values that are written %s, and read', async (_how, length) => {
    const iods = [single(bytes('small'), 50), single(bytes('large'), length), array(bytes('array'), 1, [0, 4096], [9000, 10])];
    await container.update({ ...AT, epoch: BigInt(length), iods, values: [50, length, 4106].map((size) => Buffer.alloc(size)), onFileIo });
    expect(told).toEqual([length + 4096]);
    await container.fetch({ ...AT, epoch: BigInt(length), iods, onFileIo });
    expect(told).toEqual([length + 4096, length + 4096]);
  });

  it('is not told of what goes into the log or the index, nor of sizes', async () => {
    const iods = [single(bytes('large'), 5000)];
    await container.update({ ...AT, epoch: 1_000_000n, iods, values: [Buffer.alloc(5000)], onFileIo });
    await container.fetch({ ...AT, epoch: 1_000_000n, iods, sizeOnly: true, onFileIo });
    const small = [single(bytes('small'), 50)];
    await container.update({ ...AT, epoch: 1_000_001n, iods: small, values: [Buffer.alloc(50)], onFileIo });
    await container.fetch({ ...AT, epoch: 1_000_001n, iods: small, onFileIo });
    expect(told).toEqual([]);
  });
});
