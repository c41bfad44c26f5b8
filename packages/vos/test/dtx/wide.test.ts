import { Cond, EPOCH_MAX, IodType, type Epoch, type Iod } from '@daos/common';

import { DTX_WIDE, type DtxHandle, type DtxParams, type VosContainer, type VosDtxRead } from '../../src/index.js';
import { DATA_FIRST, TestPool, array, bytes, single } from '../fixture.js';
import { A, D, TxObject, begin, idOf } from './dtx_fixture.js';

const OTHER = { d: bytes('other') };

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

/** One that has read something, or writes several groups. */
function wide(epoch: Epoch, params: Partial<DtxParams> = {}): DtxHandle {
  return begin(epoch, { membership: { targetCount: 2, groupCount: 1, flags: DTX_WIDE, bytes: new Uint8Array(24) }, ...params });
}

/** Checks that what was read as of `since` is as it was: a value unless `part` says otherwise. */
function check(handle: DtxHandle, since: Epoch, part: Partial<VosDtxRead> = {}): Promise<void> {
  const { oid, flavours } = object;
  return container.dtxCheckRead({ oid, flavours, dkey: D, iods: [single(A, 0)], isExistence: false, since, ...part }, handle);
}

function onlyReads(epoch: Epoch): DtxHandle {
  return wide(epoch, { modificationCount: 0 });
}

describe('what a transaction has read', () => {
  const ARRAY = { a: bytes('array') };
  const extent = (idx: number, nr: number): Iod => array(ARRAY.a, 1, [idx, nr]);
  const NO_AKEY = { akey: bytes('new'), type: IodType.NONE, size: 0, recxs: [] };
  const below = (dkey?: Uint8Array): Partial<VosDtxRead> => ({ iods: [], ...(dkey && { dkey }) });
  const { dkey: _, ...WHOLE } = { dkey: D, iods: [] };

  it.each([
    ['a value', {}, ['value', 'akey punch', 'dkey punch', 'object punch']],
    ['an extent', { iods: [extent(2, 3)] }, ['extent', 'object punch', 'dkey punch']],
    ['all of an array', { iods: [array(ARRAY.a, 1)] }, ['extent', 'extent behind', 'object punch', 'dkey punch']],
    ['that an akey does not exist', { iods: [NO_AKEY] }, ['new akey', 'dkey punch', 'object punch']],
    ['all below a dkey', below(D), ['value', 'extent', 'extent behind', 'akey punch', 'dkey punch', 'object punch', 'new akey']],
    ['that a dkey exists', { ...below(D), isExistence: true }, ['dkey punch', 'object punch']],
    ['that a dkey does not exist', { ...below(bytes('new')), isExistence: true }, ['new dkey', 'object punch']],
  ] as const)('%s: is found changed by what changes it, and by nothing else', async (_name, part, changes) => {
    const modifications: Readonly<Record<string, (epoch: Epoch) => Promise<void>>> = {
      value: (epoch) => object.put(epoch, 'newer'),
      extent: (epoch) => object.extent(epoch, 4, 'x', undefined, ARRAY),
      'extent behind': (epoch) => object.extent(epoch, 5, 'x', undefined, ARRAY),
      'akey punch': (epoch) => object.punch(epoch, 'akey'),
      'dkey punch': (epoch) => object.punch(epoch, 'dkey'),
      'object punch': (epoch) => object.punch(epoch, 'object'),
      'new akey': (epoch) => object.put(epoch, 'value', undefined, { a: NO_AKEY.akey }),
      'new dkey': (epoch) => object.put(epoch, 'value', undefined, { d: bytes('new') }),
      'value elsewhere': (epoch) => object.put(epoch, 'value', undefined, OTHER),
    };
    const found: string[] = [];
    for (const [name, modify] of Object.entries(modifications)) {
      container = await test.newContainer();
      object = new TxObject(container);
      await object.put(10n, 'old');
      await object.put(10n, 'old', undefined, OTHER);
      await object.extent(10n, 0, 'abcdef', undefined, ARRAY);
      await check(onlyReads(20n), 10n, part);
      await modify(30n);
      await check(onlyReads(40n), 30n, part);
      await check(onlyReads(40n), 20n, part).catch((error: unknown) => {
        expect(String(error)).toContain('DER_TX_RESTART');
        found.push(name);
      });
    }
    expect(found.sort()).toEqual([...changes].sort());
  });

  it('as a whole object: is found changed by everything below it', async () => {
    await object.put(10n, 'old');
    const { oid, flavours } = object;
    const whole = { oid, flavours, ...WHOLE, isExistence: false };
    await container.dtxCheckRead({ ...whole, since: 10n }, onlyReads(20n));
    await object.put(30n, 'value', undefined, OTHER);
    await expect(container.dtxCheckRead({ ...whole, since: 20n }, onlyReads(40n))).rejects.toThrow('DER_TX_RESTART');
    await container.dtxCheckRead({ ...whole, since: 20n, isExistence: true }, onlyReads(40n));
  });

  it('is found changed by what is newer than the transaction, too', async () => {
    await object.put(10n, 'old');
    await object.put(50n, 'newer');
    await expect(check(onlyReads(40n), 20n)).rejects.toThrow('DER_TX_RESTART');
  });

  it('waits for a transaction that may change it, and names that', async () => {
    await object.put(10n, 'old');
    const other = begin(30n);
    await object.put(30n, 'newer', other);
    const handle = onlyReads(40n);
    await expect(check(handle, 20n)).rejects.toThrow('DER_INPROGRESS');
    expect(handle.waitFor).toEqual([idOf(other)]);
    // to wait is in vain when something that counts is newer, too
    await object.put(25n, 'new');
    await expect(check(onlyReads(40n), 20n)).rejects.toThrow('DER_TX_RESTART');
    await container.dtxAbort(idOf(other), 30n);
    await check(onlyReads(40n), 25n);
  });

  it.each([
    ['a value', (other: DtxHandle) => object.put(20n, 'late', other)],
    ['a punch', (other: DtxHandle) => object.punch(20n, 'dkey', other)],
  ])('waits for %s that came late to this copy and is not decided, though it is older than the read', async (_name, modify) => {
    await object.put(10n, 'old');
    const other = begin(20n);
    await modify(other);
    const handle = onlyReads(40n);
    await expect(check(handle, 30n)).rejects.toThrow('DER_INPROGRESS');
    expect(handle.waitFor).toEqual([idOf(other)]);
    await check(onlyReads(40n), 30n, { dkey: OTHER.d });
    await container.dtxCommit([idOf(other)]);
    await check(onlyReads(40n), 30n);
  });

  it('is not changed any more by writes that are older than the transaction and come later', async () => {
    await object.put(10n, 'old');
    await check(onlyReads(40n), 20n);
    await expect(object.put(30n, 'late', begin(30n))).rejects.toThrow('DER_TX_RESTART');
    await object.put(41n, 'later', begin(41n));
  });

  it('is not changed at the very epoch as of which somebody else has read it, also by one who has read it then, too', async () => {
    await object.put(10n, 'old');
    expect(await object.get(30n, onlyReads(30n))).toBe('old');
    const other = wide(30n, { modificationCount: 2 });
    await check(other, 20n);
    await expect(object.punch(30n, 'dkey', other)).rejects.toThrow('DER_TX_RESTART');
    await check(onlyReads(40n), 30n);
  });

  it('cannot be checked when versions of that time may have been aggregated', async () => {
    await object.put(10n, 'old');
    await container.aggregate({ lo: 0n, hi: 30n });
    await expect(check(onlyReads(40n), 20n)).rejects.toThrow('DER_TX_RESTART');
    await expect(async () => object.get(20n, begin(20n, { modificationCount: 0 }))).rejects.toThrow('DER_TX_RESTART');
    await check(onlyReads(40n), 30n);
  });
});

describe('a wide transaction', () => {
  it('has nobody else modify what it has read or written until it is decided; plain reads go on', async () => {
    await object.put(10n, 'old');
    await object.put(10n, 'old', undefined, OTHER);
    const handle = wide(20n, { modificationCount: 2 });
    await check(handle, 10n);
    await object.put(20n, 'new', handle, OTHER);
    for (const at of [{}, OTHER]) {
      const other = begin(30n, { isSolo: true });
      await expect(object.put(30n, 'other', other, at)).rejects.toThrow('DER_INPROGRESS');
      expect(other.waitFor).toEqual([idOf(handle)]);
    }
    await expect(object.punch(30n, 'object', begin(30n))).rejects.toThrow('DER_INPROGRESS');
    await object.put(30n, 'free', begin(30n, { isSolo: true }), { d: bytes('third') });
    expect(await object.get(EPOCH_MAX)).toBe('old');
    await container.dtxCommit([idOf(handle)]);
    await object.put(31n, 'other', begin(31n, { isSolo: true }));
    expect([await object.get(EPOCH_MAX), await object.get(EPOCH_MAX, undefined, OTHER)]).toEqual(['other', 'new']);
  });

  it.each(['aborted', 'committable'] as const)('holds nothing any more when it is %s', async (how) => {
    await object.put(10n, 'old');
    const handle = wide(20n);
    await check(handle, 10n);
    if (how === 'aborted') await container.dtxAbort(idOf(handle), 20n);
    else container.dtxMarkCommittable(idOf(handle));
    await object.put(30n, 'other', begin(30n, { isSolo: true }));
    expect(await object.get(EPOCH_MAX)).toBe('other');
  });

  it('of which only checks are here stays open until it is decided, and is remembered then', async () => {
    const handle = wide(20n);
    await check(handle, 10n);
    expect(container.dtxCheck(idOf(handle))).toMatchObject({ state: 'prepared', epoch: 20n });
    await container.dtxCommit([idOf(handle)]);
    expect(container.dtxCheck(idOf(handle))).toMatchObject({ state: 'committed', epoch: 20n });
  });

  it('holds the whole container after a crash, since it is not known what it has read', async () => {
    const handle = wide(20n);
    await check(handle, 10n);
    const { uuid } = container;
    await test.crash();
    container = test.pool.containerOpen(uuid);
    object = new TxObject(container);
    await expect(object.put(30n, 'other', begin(30n, { isSolo: true }), OTHER)).rejects.toThrow('DER_INPROGRESS');
    await container.dtxCommit([idOf(handle)]);
    await object.put(31n, 'other', begin(31n, { isSolo: true }), OTHER);
  });

  it('is refused where something as new or newer would hide what it writes, or outlast its punch', async () => {
    await object.put(10n, 'old', begin(10n, { isSolo: true }));
    await object.put(30n, 'newer', begin(30n, { isSolo: true }));
    for (const epoch of [20n, 30n]) await expect(object.put(epoch, 'late', wide(epoch))).rejects.toThrow('DER_TX_RESTART');
    for (const level of ['akey', 'dkey', 'object'] as const)
      await expect(object.punch(20n, level, wide(20n))).rejects.toThrow('DER_TX_RESTART');
    expect(container.query().dtxActive).toBe(0);
    await object.put(20n, 'elsewhere', wide(20n), OTHER);
    // what it has written itself is no matter
    const own = wide(31n, { isSolo: true, modificationCount: 3 });
    for (const modify of [() => object.put(31n, 'mine', own), () => object.punch(31n, 'akey', own), () => object.put(31n, 'newest', own)])
      await modify();
    expect(await object.get(EPOCH_MAX)).toBe('newest');
  });

  it('is refused when a punch that is newer may come to count', async () => {
    await object.put(10n, 'old');
    const punch = begin(30n);
    await object.punch(30n, 'dkey', punch);
    await expect(object.put(20n, 'late', wide(20n))).rejects.toThrow('DER_TX_RESTART');
    await container.dtxAbort(idOf(punch), 30n);
    await object.put(20n, 'new', wide(20n));
  });
});

describe('a solo transaction that is made in one go', () => {
  /** Goes to the data file before the index is changed. */
  const LARGE = 'x'.repeat(100_000);
  const THIRD = { d: bytes('third') };

  function inOneGo(epoch: Epoch, modificationCount: number): DtxHandle {
    const handle = wide(epoch, { isSolo: true, modificationCount });
    handle.makeInOneGo();
    return handle;
  }

  it('is never open when it writes once, is remembered over a crash, and keeps older writes from what it has read', async () => {
    await object.put(10n, 'old');
    const handle = inOneGo(20n, 2);
    void check(handle, 10n);
    expect(container.query().dtxActive).toBe(0);
    await object.put(20n, 'new', handle, OTHER);
    await expect(object.put(15n, 'late', begin(15n))).rejects.toThrow('DER_TX_RESTART');
    const { uuid } = container;
    await test.crash();
    container = test.pool.containerOpen(uuid);
    while (!container.dtxReindexCommitted());
    expect(container.dtxCheck(idOf(handle))).toMatchObject({ state: 'committed', epoch: 20n });
    expect(await new TxObject(container).get(EPOCH_MAX, undefined, OTHER)).toBe('new');
  });

  it('holds what it has read and written as soon as a value has to wait for the device', async () => {
    await object.put(10n, 'old');
    const handle = inOneGo(20n, 3);
    void check(handle, 10n);
    void object.put(20n, 'new', handle, OTHER);
    const writing = object.put(20n, LARGE, handle, THIRD);
    const others = [{}, OTHER].map((at) => object.put(30n, 'other', begin(30n, { isSolo: true }), at).catch(String));
    expect(await Promise.all(others)).toEqual([expect.stringContaining('DER_INPROGRESS'), expect.stringContaining('DER_INPROGRESS')]);
    await writing;
    await object.put(31n, 'other', begin(31n, { isSolo: true }));
    expect(await Promise.all([{}, OTHER, THIRD].map((at) => object.get(EPOCH_MAX, undefined, at)))).toEqual(['other', 'new', LARGE]);
  });

  it('holds what it has read when its only value has to wait', async () => {
    const handle = inOneGo(20n, 2);
    void check(handle, 10n);
    const writing = object.put(20n, LARGE, handle, OTHER);
    await expect(object.put(30n, 'other', begin(30n, { isSolo: true }))).rejects.toThrow('DER_INPROGRESS');
    await writing;
    expect(container.query().dtxActive).toBe(0);
    expect(await object.get(EPOCH_MAX, undefined, OTHER)).toBe(LARGE);
  });

  it('leaves nothing when its last modification is refused', async () => {
    await object.put(10n, 'old');
    const handle = inOneGo(20n, 3);
    void check(handle, 10n);
    void object.put(20n, 'new', handle, OTHER);
    await expect(object.put(20n, 'again', handle, { flags: Cond.DKEY_INSERT })).rejects.toThrow('DER_EXIST');
    expect([await object.get(EPOCH_MAX, undefined, OTHER), container.query().dtxActive]).toEqual(['', 0]);
  });
});

describe('a transaction whose second modification is refused before it begins', () => {
  const huge = (handle: DtxHandle) => object.update(20n, [array(A, 1, [0, 32 << 20])], [new Uint8Array(32 << 20)], handle);
  it.each([
    ['for lack of space', huge, 'NOSPACE'],
    ['for an invalid key', (handle: DtxHandle) => object.punch(20n, 'dkey', handle, { d: new Uint8Array(0) }), 'INVAL'],
  ])('%s leaves nothing, and holds nothing', async (_, second, der) => {
    await object.put(10n, 'old');
    const handle = wide(20n, { modificationCount: 2 });
    await object.punch(20n, 'object', handle);
    await expect(second(handle)).rejects.toMatchObject({ der });
    expect([container.query().dtxActive, await object.get(30n)]).toEqual([0, 'old']);
  });
});
