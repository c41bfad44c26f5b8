import { until } from '@daos/gurt/testing';

import { DATA, TestUmem } from '../umem_fixture.js';

const KIB = 1024;
const VALUE = 'v'.repeat(16 * KIB);
const OPTIONS = { logBytesMax: 16 * 1024 * KIB, checkpoint: { mode: 'lazy', frequencySeconds: 5, thresholdPercent: 50 } } as const;

let test: TestUmem;

afterEach(() => test.destroy());

const logKib = (): number[] => test.paths.logs.map((path) => test.disk.bytes(path).length / KIB);

async function putAll(from: number, to: number): Promise<void> {
  for (let key = from; key < to; key++) {
    test.put(`k${key}`, VALUE);
    await test.umem.durable();
  }
}

const missing = (count: number): number[] => Array.from({ length: count }, (_, key) => key).filter((key) => test.get(`k${key}`) !== VALUE);

describe('the files of a log', () => {
  it('grow with what is logged, and return to their first size when the load ends', async () => {
    test = await TestUmem.create(OPTIONS);
    await putAll(0, 3);
    expect(logKib()).toEqual([256, 256]);
    await putAll(3, 40);
    await test.umem.absorb();
    expect(Math.max(...logKib())).toBeGreaterThanOrEqual(1024);
    expect(Math.max(...logKib())).toBeLessThanOrEqual(8 * 40 * 17);
    await test.umem.close();
    await test.open({ logShrinkMs: 1 });
    await until(() => logKib().every((kib) => kib === 256), 5);
  });

  it('lose no record in a power loss when they are truncated between all of them', async () => {
    test = await TestUmem.create({ ...OPTIONS, logShrinkMs: 1 });
    for (let round = 0; round < 3; round++) {
      await putAll(40 * round, 40 * round + 38);
      await test.umem.absorb();
      await putAll(40 * round + 38, 40 * round + 40);
      await until(() => logKib().every((kib) => kib === 256), 5);
      await test.crash();
      await test.open();
      expect(missing(40 * round + 40)).toEqual([]);
    }
  });

  it('keep their records after a checkpoint has failed', async () => {
    test = await TestUmem.create({ ...OPTIONS, logShrinkMs: 1 });
    await putAll(0, 40);
    await test.umem.settled();
    test.logData(0, 'makes the checkpoint flush the data file');
    await test.umem.durable();
    test.disk.fault = (call, path) => (call === 'sync' && path === DATA ? new Error('EIO') : undefined);
    await test.umem.absorb();
    expect(test.types()).toContain('failed');
    const checkpointer = test.umem['checkpointer'];
    for (let i = 0; i < 3; i++) {
      const timer = checkpointer['shrinkTimer'];
      await until(() => checkpointer['shrinkTimer'] !== timer, 1);
    }
    await test.crash();
    await test.open();
    expect(missing(40)).toEqual([]);
  });
});
