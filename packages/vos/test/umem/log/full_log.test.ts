import { openLmdb } from '../../../src/umem/lmdb_store.js';
import { turn } from '../faulty_disk.js';
import { DATA, TestUmem } from '../umem_fixture.js';

const KIB = 1024;

it('keeps a batch that has filled the log out of LMDB while its record waits for blocks in the other file', async () => {
  let transactions = 0;
  const test = await TestUmem.create({
    logBytesMax: 512 * KIB,
    openStore: (path, usableBytes) => {
      const store = openLmdb(path, usableBytes);
      const batch = store.batch.bind(store);
      store.batch = (action) => {
        transactions++;
        return batch(action);
      };
      return store;
    },
  });
  let release = (): void => undefined;
  try {
    test.put('small', 'yes');
    await test.umem.durable();
    const held = new Promise<void>((resolve) => (release = resolve));
    test.disk.fault = (call, path) => (call === 'write' && path !== DATA ? held : undefined);
    test.put('large', 'x'.repeat(512 * KIB));
    const durable = test.umem.durable();
    for (let turns = 0; turns < 10; turns++) await turn();
    expect([test.types().at(-1), transactions]).toEqual(['checkpointBegun', 0]);
    release();
    await durable;
    await test.umem.settled();
    expect(test.types()).toContain('checkpointDone');
    await test.crash();
    await test.open();
    expect(test.get('large')).toHaveLength(512 * KIB);
  } finally {
    release();
    await test.destroy();
  }
});
