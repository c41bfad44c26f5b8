import { setTimeout as sleep } from 'node:timers/promises';

import { DaosError } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { openLmdb, type LmdbStore } from '../../../src/umem/lmdb_store.js';
import { DATA, TestUmem, keyOf } from '../umem_fixture.js';

const NO_ROOM = 'DER_NOSPACE';
/** Of errno. */
const ENOSPC = 28;
/** What each log file of a new index has. */
const BLOCKS = 256 * 1024;
/** Two records leave the file so much that it does not go on in the other one, and too little for a third. */
const VALUE = 94_000;

let test: TestUmem;

afterEach(() => test.destroy());

const isFullFor = (isWanted: (path: string) => boolean) => (call: string, path: string) =>
  call === 'write' && isWanted(path) ? new DaosError('NOSPACE', 'full') : undefined;

/** LMDB on a disk that is full as long as `isFull` says so; the reason of a failure comes later, as LMDB's does. */
function storeWithout(isFull: () => boolean): (path: string, usableBytes: number) => LmdbStore {
  return (path, usableBytes) =>
    new Proxy(openLmdb(path, usableBytes), {
      get: (target, name) => {
        if (name === 'batch' && isFull()) {
          return () => {
            const reason = Object.assign(new Error('No space left on device'), { code: ENOSPC });
            const commitError = new Promise((_, reject) => setImmediate(() => reject(reason)));
            return Promise.reject(Object.assign(new Error('Commit failed'), { commitError }));
          };
        }
        const member: unknown = Reflect.get(target, name);
        return typeof member === 'function' ? (member.bind(target) as unknown) : member;
      },
    });
}

describe('an index whose disk is full', () => {
  it('says so at once when the log finds no room, reads on, and goes on by itself when there is some', async () => {
    test = await TestUmem.create();
    test.put('kept', 'yes');
    await test.umem.durable();
    test.disk.fault = isFullFor((path) => path !== DATA);
    test.put('late', 'yes');
    await expect(test.umem.durable()).rejects.toThrow(NO_ROOM);
    expect(() => test.put('more', '')).toThrow(NO_ROOM);
    expect(() => test.umem.touch()).toThrow(NO_ROOM);
    expect(test.umem.shortage).toMatchObject({ der: 'NOSPACE' });
    expect(test.get('kept')).toBe('yes');
    test.disk.fault = () => undefined;
    await until(() => test.umem.shortage === undefined);
    test.put('more', 'yes');
    await test.umem.durable();
    expect(test.types()).not.toContain('failed');
    await test.crash();
    await test.open();
    expect([test.get('kept'), test.get('late'), test.get('more')]).toEqual(['yes', 'yes', 'yes']);
  });

  it('sends no record on its way for which the log may have no blocks, however large: it goes on in its other file', async () => {
    test = await TestUmem.create({ logBytesMax: 4 * BLOCKS });
    test.disk.fault = (call, path, end = 0) => {
      const isBehind = call === 'write' && path !== DATA && end > BLOCKS;
      return isBehind ? new DaosError('NOSPACE', 'full') : undefined;
    };
    for (let i = 0; i < 12; i++) {
      test.put(`key ${i}`, 'x'.repeat(VALUE));
      await test.umem.durable();
    }
    expect(test.umem.shortage).toBeUndefined();
    await test.crash();
    await test.open();
    expect(test.get('key 11')).toHaveLength(VALUE);
  });

  it('waits for room for data beside the log, and tells those who wait', async () => {
    test = await TestUmem.create();
    test.disk.fault = isFullFor((path) => path === DATA);
    const write = (): Promise<void> => test.umem.retryWhileFull(() => test.writeDataOnly(0, 'data'));
    test.umem.logData(0, Buffer.from('data'));
    const done = write();
    test.umem.waitFor(done);
    test.put('key', 'block 0');
    await expect(test.umem.durable()).rejects.toThrow(NO_ROOM);
    test.disk.fault = () => undefined;
    await done;
    await until(() => test.umem.shortage === undefined);
    await test.umem.sealed();
    expect(test.dataAt(0, 4)).toBe('data');
  });

  it.each([1, 20])(
    'outlives it when the flush of a checkpoint is refused %d times along with the write of somebody else',
    async (times) => {
      test = await TestUmem.create();
      test.logData(0, 'data');
      test.put('key', 'block 0');
      await test.umem.durable();
      const refusal = new DaosError('NOSPACE', 'full', { cause: { syscall: 'fallocate' } });
      test.disk.fault = (call, path) => (call === 'sync' && path === DATA && times-- > 0 ? refusal : undefined);
      await test.umem.absorb();
      expect(test.types()).not.toContain('failed');
      await until(() => test.umem.shortage === undefined);
      test.put('more', 'yes');
      await test.umem.durable();
      test.disk.loseAll();
      await test.crash();
      await test.open();
      expect([test.dataAt(0, 4), test.get('more')]).toEqual(['data', 'yes']);
    },
  );

  it('tries a checkpoint until there is room, and takes what frees space meanwhile', async () => {
    let isFull = false;
    test = await TestUmem.create({ openStore: storeWithout(() => isFull) });
    test.put('old', 'yes');
    await test.umem.durable();
    isFull = true;
    const absorbed = test.umem.absorb();
    await until(() => test.umem.shortage !== undefined);
    expect(test.types()).toContain('full');
    // updates look at the shortage, removals do not
    test.umem.remove(keyOf('old'));
    await test.umem.durable();
    isFull = false;
    await absorbed;
    await until(() => test.umem.shortage === undefined);
    expect(test.types()).toContain('checkpointDone');
    expect(test.types()).not.toContain('failed');
    expect(test.get('old')).toBeUndefined();
  });

  it('closes while a write waits for room, and just after it has found some', async () => {
    for (const findsRoom of [false, true]) {
      test = await TestUmem.create();
      test.put('kept', 'yes');
      await test.umem.durable();
      test.disk.fault = isFullFor((path) => path === DATA);
      // as a disk does, it answers in another turn
      const write = (): Promise<void> =>
        test.umem.retryWhileFull(() => new Promise(setImmediate).then(() => test.writeDataOnly(0, 'data')));
      test.umem.logData(0, Buffer.from('data'));
      test.umem.waitFor(write());
      await expect(test.umem.durable()).rejects.toThrow(NO_ROOM);
      if (findsRoom) test.disk.fault = () => undefined;
      await test.umem.close();
      test.disk.fault = () => undefined;
      await test.open();
      expect(test.get('kept')).toBe('yes');
      if (!findsRoom) await test.destroy();
    }
  });

  it('closes without room, and has all that was acknowledged when it is opened again', async () => {
    let isFull = false;
    test = await TestUmem.create({ openStore: storeWithout(() => isFull) });
    test.put('kept', 'yes');
    await test.umem.durable();
    isFull = true;
    await test.umem.close();
    isFull = false;
    await test.open();
    expect(test.get('kept')).toBe('yes');
  });
});

it('allocates nothing for the reserve of an index that is closed', async () => {
  let [begun, ended] = [0, 0];
  const renew = async () => {
    begun++;
    await sleep(200);
    return void ended++;
  };
  test = await TestUmem.create({ reserve: { renew } });
  await until(() => ended === 1);
  test.put('key', 'value');
  // Its last checkpoint renews the reserve.
  await test.umem.close();
  expect({ begun, ended }).toEqual({ begun: 2, ended: 2 });
});

it('counts the pages of an index in the size that they have', async () => {
  const { open } = await import('lmdb');
  const pageSize = 16_384;
  test = await TestUmem.create({
    openStore: (path, usableBytes) => {
      // as the system makes it whose pages are as large
      void open({ path, noSubdir: true, pageSize, maxDbs: 1 }).close();
      return openLmdb(path, usableBytes);
    },
  });
  for (let i = 0; i < 100; i++) test.put(`key ${i}`, 'x'.repeat(5000));
  await test.umem.durable();
  const accounted = test.umem.usedBytes();
  await test.umem.absorb();
  const used = test.umem.usedBytes();
  expect(used).toBeGreaterThan(100 * 5000);
  expect(used).toBeLessThanOrEqual(accounted);
});
