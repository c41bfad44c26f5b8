import { DaosError } from '@daos/common';
import { crc32c } from '@node-rs/crc32';

import { openLmdb } from '../../../src/umem/lmdb_store.js';
import { DATA, TestUmem } from '../umem_fixture.js';

const LOGS = ['log.0', 'log.1'];

describe('recovery after a process was killed with writes in the page cache', () => {
  let test: TestUmem;
  afterEach(() => test.destroy());

  /** The process ends; the kernel keeps what it has not flushed. */
  async function kill(): Promise<void> {
    const cached = [DATA, ...LOGS].map((path) => ({ content: test.disk.content(path), pending: test.disk.content(path).pending }));
    test.disk.loseAll();
    await test.crash();
    for (const { content, pending } of cached) content.pending = pending;
  }

  it('makes the data of an accepted record durable', async () => {
    test = await TestUmem.create();
    const bytes = Buffer.from('unflushed');
    test.put('key', 'refers to the data');
    test.umem.dependsOn({ offset: 4096, bytes: bytes.length, crc: crc32c(bytes), done: test.disk.dataFile(DATA).write(4096, [bytes]) });
    await test.umem.durable();
    await kill();
    await test.open();
    expect(test.get('key')).toBe('refers to the data');
    test.disk.loseAll();
    expect(test.dataAt(4096, bytes.length)).toBe('unflushed');
  });

  it('without the data file omits a record whose data has failed', async () => {
    test = await TestUmem.create();
    test.put('key', 'acknowledged');
    test.writeData(0, 'data');
    await test.umem.durable();
    test.put('key', 'failed');
    const done = new Promise<void>((_, reject) => setImmediate(reject, new DaosError('NVME_IO')));
    test.umem.dependsOn({ offset: 4096, bytes: 1, crc: 0, done });
    await expect(test.umem.durable()).rejects.toMatchObject({ der: 'NVME_IO' });
    await test.umem.close().catch(() => undefined);
    await test.open({ dataFile: Object.assign(test.disk.dataFile(DATA), { isLost: true }) });
    expect(test.get('key')).toBe('acknowledged');
  });

  it('makes the log durable before it changes the index', async () => {
    test = await TestUmem.create({
      durability: 'none',
      openStore: (path, usableBytes) => {
        const store = openLmdb(path, usableBytes);
        const transactionSync = store.transactionSync.bind(store);
        store.transactionSync = (action) => {
          onTransaction();
          return transactionSync(action);
        };
        const batch = store.batch.bind(store);
        store.batch = (action) => {
          onTransaction();
          return batch(action);
        };
        return store;
      },
    });
    test.put('key', 'value');
    await test.umem.durable();
    await kill();
    expect(unflushedLogWrites()).toBeGreaterThan(0);
    seen = [];
    await test.open();
    expect(test.get('key')).toBe('value');
    expect(seen).toEqual([0, 0]);
  });

  let seen: number[] | undefined;
  const unflushedLogWrites = (): number => LOGS.reduce((sum, path) => sum + test.disk.content(path).pending.length, 0);
  const onTransaction = (): void => void seen?.push(unflushedLogWrites());
});
