import type { LogWrite } from '../../../src/umem/umem_event.js';
import { turn } from '../faulty_disk.js';
import { TestUmem } from '../umem_fixture.js';

describe('a record of the log', () => {
  let test: TestUmem;
  afterEach(() => test.destroy());

  it('is told of when it is written, with its size and how many waited for it; a recovery tells its modifications', async () => {
    const writes: LogWrite[] = [];
    test = await TestUmem.create({ onLogWrite: (write) => writes.push(write) });
    test.put('a', 'x'.repeat(100));
    test.put('b', 'y'.repeat(100));
    await Promise.all([test.umem.durable(), test.umem.durable(), test.umem.durable()]);
    expect(writes).toMatchObject([{ queued: 1, waiters: 3 }]);
    expect(writes[0]?.bytes).toBeGreaterThan(200);
    expect(writes[0]?.ms).toBeGreaterThan(0);
    await test.crash();
    await test.open();
    expect(test.events.at(-1)).toMatchObject({ type: 'replayed', records: 1, entries: 2 });
  });

  it('is written by itself when nobody waits for it', async () => {
    let written: (write: LogWrite) => void = () => undefined;
    const first = new Promise<LogWrite>((resolve) => (written = resolve));
    test = await TestUmem.create({ onLogWrite: (write) => written(write) });
    test.put('a', 'x');
    expect(await first).toMatchObject({ waiters: 0 });
    await test.crash();
    await test.open();
    expect(test.events.at(-1)).toMatchObject({ type: 'replayed', records: 1, entries: 1 });
  });

  it('takes along what somebody waits for who has time', async () => {
    const writes: LogWrite[] = [];
    test = await TestUmem.create({ onLogWrite: (write) => writes.push(write) });
    test.put('a', 'x');
    const later = test.umem.durableLater().then(() => writes.length);
    // at the end of this turn it would leave for anybody else
    await new Promise((resolve) => setImmediate(resolve));
    test.put('b', 'y');
    await test.umem.durable();
    expect([await later, writes.length]).toEqual([1, 1]);
    test.put('c', 'z');
    await test.umem.durableLater();
    await test.crash();
    await test.open();
    expect(test.events.at(-1)).toMatchObject({ type: 'replayed', records: 2, entries: 3 });
  });

  it('has half of those who wait when they are many, while the others are served', async () => {
    const waiters: number[] = [];
    test = await TestUmem.create({ onLogWrite: (write) => waiters.push(write.waiters) });
    // A write must take time, or there is nothing to overlap.
    test.disk.fault = turn;
    await Promise.all(
      Array.from({ length: 32 }, async (_, caller) => {
        for (let round = 0; round < 20; round++) {
          test.put(`${caller}`, `${round}`);
          await test.umem.durable();
        }
      }),
    );
    const later = waiters.slice(5, -5);
    expect(Math.max(...later)).toBeLessThanOrEqual(24);
    expect(Math.min(...later)).toBeGreaterThanOrEqual(8);
  });
});
