import { DaosError } from '@daos/common';

import { NODE_LOG_FILES, type LogFiles } from '../../src/umem/log/log_files.js';
import { A, D, TxObject, begin } from '../dtx/dtx_fixture.js';
import { HASHED, NEWEST, TestPool, array, bytes, single, unitOid } from '../fixture.js';

const [B, C] = [bytes('b'), bytes('c')];

/** Given: the next record is not written, and this is called while that is on its way. */
let onFailing: (() => void) | undefined;
let test: TestPool;
let object: TxObject;

const LOG_FILES: LogFiles = {
  create: (path) => NODE_LOG_FILES.create(path),
  open: async (path) => {
    const file = await NODE_LOG_FILES.open(path);
    const write = file.writeDurably.bind(file);
    file.writeDurably = async (...record) => {
      if (!onFailing) return write(...record);
      await Promise.resolve();
      onFailing();
      throw new DaosError('NVME_IO', 'EIO');
    };
    return file;
  },
};

beforeEach(async () => {
  onFailing = undefined;
  test = await TestPool.create({}, { logFiles: LOG_FILES, headSlots: { objectBits: 1, dkeyBits: 1, akeyBits: 1 } });
  object = new TxObject(await test.newContainer());
  await object.update(1n, [single(A, 3), single(B, 3)], [bytes('old'), bytes('old')]);
  for (const other of others()) await other.extent(1n, 0, 'other');
});

afterEach(() => test.destroy());

const refused = (modification: Promise<unknown>): Promise<void> => expect(modification).rejects.toMatchObject({ der: 'NVME_IO' });

/** Fails the log while a modification waits for its turn to be written. */
async function failBefore(modify: () => Promise<void>): Promise<void> {
  let waiting: Promise<void> | undefined;
  onFailing = () => {
    waiting = refused(modify());
  };
  await refused(object.put(2n, 'first', undefined, { d: bytes('first') }));
  await waiting;
}

/** More than have a place in the caches. */
const others = (): TxObject[] => [11, 12, 13, 14].map((no) => new TxObject(object.container, unitOid(no)));

async function readOthers(): Promise<void> {
  for (const other of others()) expect(await other.getExtent(9n, 0, 5)).toBe('other');
}

const read = async (): Promise<string[]> => [await object.get(9n), await object.get(9n, undefined, { a: B })];

const listed = (): string[] => {
  const { items } = object.container.listAkeys({ oid: object.oid, flavours: HASHED, epr: NEWEST, limit: 10, dkey: D });
  return items.map((key) => Buffer.from(key).toString()).sort();
};

describe('after a failed write of the log, until the shard is opened again', () => {
  it('all of an update is seen that was not acknowledged, whatever falls out of the caches', async () => {
    await failBefore(() => object.update(2n, [single(A, 3), single(B, 3), single(C, 3)], [bytes('new'), bytes('new'), bytes('new')]));
    await readOthers();
    expect(await read()).toEqual(['new', 'new']);
    expect(listed()).toEqual(['akey', 'b', 'c']);
  });

  it('all of a punch is seen', async () => {
    const { container, oid, flavours } = object;
    await failBefore(() => container.punch({ oid, flavours, epoch: 2n, flags: 0, dkey: D, akeys: [A, B] }));
    await readOthers();
    expect(await read()).toEqual(['', '']);
    expect(listed()).toEqual([]);
  });

  it('nothing is seen of what is refused', async () => {
    const arrays = new TxObject(object.container, unitOid(2));
    await arrays.extent(1n, 0, 'abcd');
    await arrays.extent(2n, 2, 'xy');
    await failBefore(() => object.put(2n, 'second', undefined, { d: bytes('second') }));
    await refused(object.update(3n, [single(A, 5), single(B, 5)], [bytes('newer'), bytes('newer')]));
    await refused(object.punch(3n, 'dkey'));
    const { container, oid, flavours } = object;
    await refused(container.markCorruption({ oid, flavours, epoch: 3n, dkey: D, akeys: [A, B] }));
    await refused(container.aggregate({ lo: 0n, hi: 5n }));
    await refused(container.discard({ lo: 2n, hi: 5n }));
    await readOthers();
    expect(await read()).toEqual(['old', 'old']);
    expect(await arrays.getExtent(9n, 0, 4)).toBe('abxy');
  });

  it('a transaction that cannot be taken back sees all that it wrote, and others see nothing of it', async () => {
    const arrays = new TxObject(object.container, unitOid(2));
    const handle = begin(2n, { modificationCount: 3 });
    await arrays.update(2n, [array(A, 1, [0, 2], [4, 2])], [bytes('abcd')], handle);
    await failBefore(() => object.put(3n, 'second', undefined, { d: bytes('second') }));
    await refused(arrays.put(2n, 'next', handle, { d: bytes('next') }));
    await readOthers();
    expect(await arrays.getExtent(2n, 0, 6, handle)).toBe('ab..cd');
    expect(await arrays.getExtent(2n, 0, 6)).toBe('......');
  });
});
