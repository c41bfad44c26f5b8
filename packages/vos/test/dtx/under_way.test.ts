import { EPOCH_MAX, type DaosError } from '@daos/common';

import type { DtxHandle, VosContainer } from '../../src/index.js';
import { DATA_FIRST, TestPool, bytes } from '../fixture.js';
import { TxObject, begin, idOf } from './dtx_fixture.js';

/** So large that it is on the device before the index changes. */
const LARGE = 'x'.repeat(200_000);
const B = { a: bytes('b') };
const MISSING = { d: bytes('missing'), flags: 1 << 2 };

let test: TestPool;
let container: VosContainer;
let object: TxObject;

beforeAll(async () => {
  test = await TestPool.create({}, DATA_FIRST);
});
beforeEach(async () => {
  container = await test.newContainer();
  object = new TxObject(container);
});
afterAll(() => test.destroy());

function freeBytes(): number {
  return test.pool.query().nvme.freeBytes;
}

/** A small modification is made, a large one of the same transaction is on its way. */
async function halfMade(params: Parameters<typeof begin>[1] = {}): Promise<{ handle: DtxHandle; large: Promise<unknown> }> {
  const handle = begin(10n, { modificationCount: 2, ...params });
  await object.put(10n, 'small', handle);
  const large = object.put(10n, LARGE, handle, B).then(
    () => 'made',
    (error: unknown) => String(error),
  );
  return { handle, large };
}

/** The index takes modifications, also of this container, and keeps them. */
async function stillWorks(): Promise<void> {
  await object.put(30n, 'later');
  await object.put(30n, LARGE, begin(30n, { isSolo: true }), B);
  expect(await object.get(EPOCH_MAX)).toBe('later');
  expect(await object.get(EPOCH_MAX, undefined, B)).toBe(LARGE);
}

describe('a transaction that is decided while a modification of it is on its way', () => {
  it.each([false, true])('to abort: is refused the modification, and leaves nothing (alone: %s)', async (isSolo) => {
    await object.put(5n, 'old');
    const free = freeBytes();
    const { handle, large } = await halfMade({ isSolo });
    await container.dtxAbort(idOf(handle), 10n);
    expect(await large).toContain('DER_AGAIN');
    expect(container.query()).toMatchObject({ dtxActive: 0, dtxCommitted: 0 });
    expect(await object.get(EPOCH_MAX)).toBe('old');
    expect(await object.get(EPOCH_MAX, undefined, B)).toBe('');
    expect(freeBytes()).toBe(free);
    await stillWorks();
  });

  it.each([false, true])('to commit: cannot be, as long as not all of it is made (entry kept: %s)', async (keepsEntry) => {
    const { handle, large } = await halfMade();
    expect(await container.dtxCommit([idOf(handle)], keepsEntry)).toBe(0);
    expect(container.dtxCheck(idOf(handle)).state).toBe('inited');
    expect(await object.get(EPOCH_MAX)).toBe('');
    expect(await large).toBe('made');
    expect(await container.dtxCommit([idOf(handle)], keepsEntry)).toBe(1);
    expect(container.query()).toMatchObject({ dtxActive: keepsEntry ? 1 : 0, dtxCommitted: 1 });
    expect(container.dtxCheck(idOf(handle)).state).toBe('committed');
    expect(await object.get(EPOCH_MAX)).toBe('small');
    expect(await object.get(EPOCH_MAX, undefined, B)).toBe(LARGE);
    await stillWorks();
  });

  it('to commit, when a later modification of it is made already: cannot be', async () => {
    const handle = begin(10n, { modificationCount: 2 });
    const large = object.put(10n, LARGE, handle, B);
    const small = object.put(10n, 'small', handle);
    expect(container.dtxCheck(idOf(handle)).state).toBe('inited');
    expect(await container.dtxCommit([idOf(handle)])).toBe(0);
    await Promise.all([small, large]);
    expect(await container.dtxCommit([idOf(handle)])).toBe(1);
    expect(await object.get(EPOCH_MAX)).toBe('small');
    expect(await object.get(EPOCH_MAX, undefined, B)).toBe(LARGE);
  });

  it('because another modification of it failed: is refused this one, too', async () => {
    await object.put(5n, 'old');
    const { handle, large } = await halfMade({ modificationCount: 3 });
    await expect(object.put(10n, 'value', handle, MISSING)).rejects.toThrow('DER_NONEXIST');
    expect(await large).toContain('DER_AGAIN');
    expect(container.query().dtxActive).toBe(0);
    expect(await object.get(EPOCH_MAX)).toBe('old');
    await stillWorks();
  });

  it('because another modification of it failed, when nothing was made yet: is refused this one, and the next', async () => {
    const free = freeBytes();
    const handle = begin(10n, { modificationCount: 3 });
    const id = idOf(handle);
    const large = expect(object.put(10n, LARGE, handle, B)).rejects.toThrow('DER_AGAIN');
    await expect(object.put(10n, 'value', handle, MISSING)).rejects.toThrow('DER_NONEXIST');
    await expect(object.put(10n, 'value', handle)).rejects.toThrow('DER_AGAIN');
    await large;
    expect(container.query().dtxActive).toBe(0);
    expect(freeBytes()).toBe(free);
    await object.put(10n, 'anew', begin(10n, { id }));
    expect(await container.dtxCommit([id])).toBe(1);
    expect(await object.get(EPOCH_MAX)).toBe('anew');
    expect(await object.get(EPOCH_MAX, undefined, B)).toBe('');
  });

  it.each(['put', 'punch'] as const)('before a %s begins: is refused that', async (what) => {
    const modify = (handle: DtxHandle): Promise<void> =>
      what === 'put' ? object.put(10n, 'more', handle, B) : object.punch(10n, 'dkey', handle);
    const aborted = begin(10n, { modificationCount: 2 });
    await object.put(10n, 'small', aborted);
    await container.dtxAbort(idOf(aborted), 10n);
    await expect(async () => modify(aborted)).rejects.toThrow('DER_AGAIN');
    const committed = begin(10n);
    await object.put(10n, 'small', committed);
    await container.dtxCommit([idOf(committed)]);
    for (let i = 0; i < 2; i++) await expect(async () => modify(committed)).rejects.toThrow('DER_ALREADY');
    expect(committed.wasCommitted).toBe(true);
    expect(await object.get(EPOCH_MAX)).toBe('small');
    await stillWorks();
  });
});

describe('a transaction whose first modification is on its way', () => {
  it.each([false, true])('is the only one with its id (alone: %s)', async (isSolo) => {
    const handle = begin(10n, { isSolo });
    const id = idOf(handle);
    const large = object.put(10n, LARGE, handle);
    // all of them at once, before the first can have arrived
    const others = ['small', LARGE].flatMap((text) =>
      [10n, 9n, 11n].map((epoch) => object.put(epoch, text, begin(epoch, { id, isSolo }), B)),
    );
    const refusals = (await Promise.allSettled(others)).map((other) =>
      other.status === 'rejected' ? (other.reason as DaosError).der : 'made',
    );
    expect(refusals).toEqual(['MISC', 'INPROGRESS', 'TX_ID_REUSED', 'MISC', 'INPROGRESS', 'TX_ID_REUSED']);
    await large;
    expect(await container.dtxCommit([id])).toBe(isSolo ? 0 : 1);
    expect(container.query()).toMatchObject({ dtxActive: 0, dtxCommitted: 1 });
    expect(await object.get(EPOCH_MAX)).toBe(LARGE);
    expect(await object.get(EPOCH_MAX, undefined, B)).toBe('');
  });

  it('is in progress, and cannot be committed yet', async () => {
    const handle = begin(10n);
    const large = object.put(10n, LARGE, handle);
    expect(() => container.dtxCheck(idOf(handle))).toThrow('DER_INPROGRESS');
    expect(await container.dtxCommit([idOf(handle)])).toBe(0);
    await large;
    expect(container.dtxCheck(idOf(handle)).state).toBe('prepared');
  });

  it('gives its id back when that is refused', async () => {
    const handle = begin(10n);
    const id = idOf(handle);
    const large = object.put(10n, LARGE, handle);
    // meanwhile the akey becomes an array
    await object.extent(12n, 0, 'abc');
    await expect(large).rejects.toThrow('DER_NO_PERM');
    expect(() => container.dtxCheck(id)).toThrow('DER_NONEXIST');
    await object.put(10n, 'small', begin(10n, { id }), B);
    expect(container.dtxCheck(id).state).toBe('prepared');
  });
});
