import { activeDecode, activeEncode } from '../../src/dtx/active_blob.js';
import { stagedDecode } from '../../src/dtx/staged_updates.js';
import { DTX_WIDE, DtxHandle, vosDtxActive } from '../../src/index.js';
import { TestPool, bytes, unitOid } from '../fixture.js';
import { A, TxObject, begin, idOf } from './dtx_fixture.js';

let test: TestPool;
let object: TxObject;

beforeEach(async () => {
  test = await TestPool.create();
  object = new TxObject(await test.newContainer());
  await object.put(1n, 'there', undefined, { d: bytes('first') });
});
afterEach(() => test.destroy());

async function crash(): Promise<void> {
  const { uuid } = object.container;
  await test.crash();
  object = new TxObject(test.pool.containerOpen(uuid));
}

const dkeyCount = (): number => object.dkeys(100n).length;

describe('a prepared update', () => {
  it('is shown when it counts, and not before', async () => {
    const handle = begin(10n);
    await object.put(10n, 'new', handle);
    expect([handle.isComplete, await object.get(20n)]).toEqual([true, '']);
    object.container.dtxMarkCommittable(idOf(handle));
    expect([await object.get(20n), await object.get(9n)]).toEqual(['new', '']);
    expect(await object.container.dtxCommit([idOf(handle)])).toBe(1);
    expect([await object.get(20n), object.container.query().dtxActive]).toEqual(['new', 0]);
  });

  it('has a reader of the past wait, also at its leader', async () => {
    const handle = begin(10n);
    await object.put(10n, 'new', handle);
    const read = (epoch: bigint): Promise<string> => object.get(epoch, new DtxHandle({ epoch, isOfPast: true, modificationCount: 0 }));
    await expect(read(20n)).rejects.toThrow('DER_INPROGRESS');
    expect(await read(9n)).toBe('');
    await object.container.dtxCommit([idOf(handle)]);
    expect(await read(20n)).toBe('new');
  });

  it('leaves no key behind when it is taken back', async () => {
    const handle = begin(10n);
    await object.put(10n, 'new', handle);
    await object.container.dtxAbort(idOf(handle), 10n);
    expect([await object.get(20n), dkeyCount(), object.container.query().objectCount]).toEqual(['', 1, 1]);
  });

  it('survives a crash and a close beside a wide transaction, which holds the whole container after the crash', async () => {
    const wide = begin(5n, { membership: { targetCount: 2, groupCount: 1, flags: DTX_WIDE, bytes: new Uint8Array(24) } });
    await new TxObject(object.container, unitOid(2)).put(5n, 'wide', wide);
    object.container.dtxMarkCommittable(idOf(wide));
    const handle = begin(10n, { isLeader: false });
    await object.put(10n, 'new', handle);
    await crash();
    const { uuid } = object.container;
    object.container.close();
    object = new TxObject(test.pool.containerOpen(uuid));
    expect(await object.container.dtxCommit([idOf(wide), idOf(handle)])).toBe(2);
    expect(await object.get(20n)).toBe('new');
  });

  it('has readers wait who are not at its leader, also after a crash', async () => {
    const handle = begin(10n, { isLeader: false });
    await object.put(10n, 'new', handle);
    await crash();
    expect([...vosDtxActive(object.container)].map(({ epoch, isPrepared, isReindexed }) => [epoch, isPrepared, isReindexed])).toEqual([
      [10n, true, true],
    ]);
    await expect(object.get(20n)).rejects.toThrow('DER_INPROGRESS');
    await object.container.dtxCommit([idOf(handle)]);
    expect(await object.get(20n)).toBe('new');
  });

  it.each(['committed', 'aborted'])('is %s after a crash without having been looked at', async (how) => {
    const handle = begin(10n);
    await object.put(5n, 'old');
    await object.put(10n, 'new', handle);
    await crash();
    if (how === 'committed') await object.container.dtxCommit([idOf(handle)]);
    else await object.container.dtxAbort(idOf(handle), 10n);
    expect([await object.get(20n), await object.get(7n)]).toEqual([how === 'committed' ? 'new' : 'old', 'old']);
  });

  it('that counts is undecided again when its leader crashes before the others know', async () => {
    const handle = begin(10n, { membership: { targetCount: 2, groupCount: 1, flags: 0, bytes: new Uint8Array(24) } });
    await object.put(10n, 'new', handle);
    object.container.dtxMarkCommittable(idOf(handle));
    await new TxObject(object.container, unitOid(2)).put(11n, 'other');
    await crash();
    expect(object.container.dtxCheck(idOf(handle))).toMatchObject({ state: 'prepared', epoch: 10n });
    await expect(object.get(20n)).rejects.toThrow('DER_INPROGRESS');
    await object.container.dtxCommit([idOf(handle)]);
    expect(await object.get(20n)).toBe('new');
  });

  it('is made after a crash when a later transaction wants to read it, although all that is older counts as read then', async () => {
    const handle = begin(10n, { isLeader: false });
    await object.put(10n, 'new', handle);
    test.now = 50n;
    await crash();
    const reader = begin(60n, { modificationCount: 0 });
    await expect(object.get(60n, reader)).rejects.toThrow('DER_INPROGRESS');
    await object.container.dtxCommit([idOf(handle)]);
    expect(await object.get(60n)).toBe('new');
  });

  it('is made after a crash, whatever a wide transaction holds that was prepared after it', async () => {
    const handle = begin(10n, { isLeader: false });
    await object.put(10n, 'new', handle);
    const wide = begin(20n, { isLeader: false, membership: { targetCount: 2, groupCount: 1, flags: DTX_WIDE, bytes: new Uint8Array(24) } });
    await object.put(20n, 'other', wide, { d: bytes('other') });
    await crash();
    await expect(object.get(60n)).rejects.toThrow('DER_INPROGRESS');
    await object.container.dtxCommit([idOf(handle)]);
    expect(await object.get(60n)).toBe('new');
  });

  it('has its place among others of the key, in whatever order they are decided', async () => {
    const [first, second, third] = [begin(10n), begin(20n), begin(30n)];
    await object.put(10n, 'first', first);
    await object.put(20n, 'second', second);
    await object.put(30n, 'third', third);
    await object.container.dtxCommit([idOf(second)]);
    await object.container.dtxAbort(idOf(third), 30n);
    await object.container.dtxCommit([idOf(first)]);
    expect([await object.get(15n), await object.get(25n), await object.get(35n)]).toEqual(['first', 'second', 'second']);
  });

  it('has a say in what others may write', async () => {
    await object.put(10n, 'new', begin(10n));
    await expect(object.extent(20n, 0, 'abc', begin(20n))).rejects.toThrow('DER_NO_PERM');
    const reader = begin(30n, { modificationCount: 0 });
    await expect(object.get(30n, reader)).rejects.toThrow('DER_INPROGRESS');
    expect(reader.waitFor).toHaveLength(1);
  });

  it('is found under its id, and not made twice', async () => {
    const handle = begin(10n);
    await object.put(10n, 'new', handle);
    await expect(object.put(10n, 'new', begin(10n, { id: idOf(handle) }))).rejects.toThrow('is open at epoch 10');
    await object.container.dtxCommit([idOf(handle)]);
    await expect(object.put(12n, 'new', begin(12n, { id: idOf(handle) }))).rejects.toThrow('DER_ALREADY');
  });

  it('keeps its checksums, and values of several akeys', async () => {
    const { oid, flavours, container } = object;
    const handle = begin(10n);
    const sums = { type: 2, chunkBytes: 32_768, length: 4, bytes: bytes('1234') };
    const iods = [A, bytes('other')].map((akey) => ({ akey, type: 1 as const, size: 3, recxs: [] }));
    const place = { oid, flavours, epoch: 10n, flags: 0, dkey: bytes('d') };
    await container.update({ ...place, iods, values: [bytes('one'), bytes('two')], checksums: [sums, undefined] }, handle);
    await container.dtxCommit([idOf(handle)]);
    const found = await container.fetch({ ...place, iods: iods.map((iod) => ({ ...iod, size: 0 })) });
    expect(found.map(({ pieces }) => Buffer.from(pieces[0]?.data ?? []).toString())).toEqual(['one', 'two']);
    expect(Buffer.from(found[0]?.pieces[0]?.stored?.checksums.bytes ?? []).toString()).toBe('1234');
  });
});

/** As a shard has it: it has to be read for ever. */
const ROW = Buffer.from(
  [
    '14130a2b0201000100112233445566778899aabbccddeeff0000000000000007000000000000000800000000000000010000',
    '000000000002000000030001000000000000000000000000000900000004000000030000000200000001000000076d656d62',
    '657273000000000900000008646b6579646b65790002000000036f6e65000000040200008000000473756d73000000057661',
    '6c75650000000374776f000000000000000176',
  ].join(''),
  'hex',
);

describe('the row of a prepared update', () => {
  it('is read as it was written once', () => {
    const dtx = activeDecode(ROW);
    expect(dtx).toMatchObject({ owner: 9, epoch: 8n, version: 4, isPrepared: true, isLeader: true, id: { hlc: 7n } });
    const { dkey, flavours, iods, values, checksums } = stagedDecode(dtx.staged ?? ROW, dtx.oid, dtx.epoch);
    const text = (all: readonly Uint8Array[]): string => all.map((one) => Buffer.from(one).toString()).join(' ');
    expect([text([dkey]), text(iods.map(({ akey }) => akey)), text(values)]).toEqual(['dkeydkey', 'one two', 'value v']);
    expect(flavours).toEqual({ dkey: 'uint64', akey: 'lexical' });
    expect(checksums).toMatchObject([{ type: 2, chunkBytes: 32_768, length: 4 }, undefined]);
    expect(Buffer.from(activeEncode(dtx)).equals(ROW)).toBe(true);
  });

  it('is found damaged when it ends early', () => {
    const { staged, oid, epoch } = activeDecode(ROW.subarray(0, -3));
    expect(() => stagedDecode(staged ?? ROW, oid, epoch)).toThrow('DER_IO');
  });
});
