import { BioFile } from '@daos/bio';
import { FaultyIo, MemoryIo } from '@daos/bio/testing';
import { DaosError } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { IndexSpace } from '../../src/space.js';
import { poolOpen } from '../../src/shard/open_shards.js';
import { DataStore } from '../../src/value/data_store.js';
import { MemoryUmem } from '../extent/memory_umem.js';
import { MIB, NEWEST, TestObject, TestPool, bytes } from '../fixture.js';

const NVME_BYTES = 16 * MIB;
/** Goes to the data file and, when that has the blocks, into the log. */
const SMALL = Buffer.alloc(5000, 's');
/** Is flushed beside the log. */
const MEDIUM = Buffer.alloc(20_000, 'm');
/** Is written before the index is changed, unless it is alone or follows a large one. */
const LARGE = Buffer.alloc(100_000, 'l');

/** A file of which nobody knows whether it has its blocks. */
class SparseIo extends FaultyIo {
  hasBlocks = false;

  isAllocated(): boolean {
    return this.hasBlocks;
  }
}

let test: TestPool;
let io: SparseIo;
let file: BioFile;
let object: TestObject;

beforeEach(async () => {
  test = await TestPool.create({ nvmeBytes: NVME_BYTES });
  await test.pool.close();
  io = new SparseIo(new MemoryIo());
  file = await BioFile.createOn(io, NVME_BYTES);
  test.pool = await poolOpen({ dir: test.dir, uuid: test.uuid }, { openData: async () => file });
  object = new TestObject(await test.newContainer());
});

afterEach(() => test.destroy());

const write = (dkey: string, value: Buffer): Promise<void> => object.updateSingle(1n, bytes(dkey), bytes('a'), value);
const read = (dkey: string): Promise<string> => object.fetchSingle(9n, bytes(dkey), bytes('a'));

async function expectNoTrace(): Promise<void> {
  expect(object.container.listObjects(NEWEST, 10).items).toEqual([]);
  await test.pool.flush();
  expect(test.pool.query().nvme.freeBytes).toBe(NVME_BYTES);
}

describe('an update whose data the file does not take', () => {
  it.each([
    ['small', SMALL],
    ['large', LARGE],
  ])('leaves no trace when too much is queued, and can be made later: %s', async (_, value) => {
    io.hasBlocks = true;
    const { canQueue } = file;
    file.canQueue = (count) => new DaosError('OVERLOAD_RETRY', `no room for ${count} bytes`);
    await expect(write('d', value)).rejects.toMatchObject({ der: 'OVERLOAD_RETRY' });
    await expectNoTrace();
    file.canQueue = canQueue;
    await write('d', value);
    expect(await read('d')).toBe(value.toString());
  });

  it('leaves no trace when the file system is full, and others go on', async () => {
    const disarm = io.inject({ step: 'write', effect: { kind: 'fail', code: 'ENOSPC' } });
    await expect(write('d', SMALL)).rejects.toMatchObject({ der: 'NOSPACE' });
    await expectNoTrace();
    await write('d', Buffer.from('in the index'));
    disarm();
    await write('e', SMALL);
    expect([await read('d'), await read('e')]).toEqual(['in the index', SMALL.toString()]);
  });

  it('takes no other down that was written in its company and has its blocks', async () => {
    io.hasBlocks = true;
    io.inject({ step: 'write', when: ({ length }) => length >= LARGE.length, effect: { kind: 'fail', code: 'ENOSPC' } });
    const results = await Promise.allSettled([write('small', SMALL), write('large', LARGE), write('medium', MEDIUM)]);
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
    expect([await read('small'), await read('large'), await read('medium')]).toEqual([SMALL.toString(), '', MEDIUM.toString()]);
    await write('d', SMALL);
  });

  it('is what it was once there is room, though its caller was refused and has used its memory again', async () => {
    io.hasBlocks = true;
    const disarm = io.inject({ step: 'write', effect: { kind: 'fail', code: 'ENOSPC' } });
    const own = Buffer.from(MEDIUM);
    const refused = write('d', own).catch((error: unknown) => error);
    let meanwhile: string | undefined;
    try {
      expect(await refused).toMatchObject({ der: 'NOSPACE' });
      own.fill('x');
      meanwhile = await read('d');
    } finally {
      disarm();
    }
    await until(() => !test.pool.store.umem.shortage, 20);
    expect([meanwhile, await read('d')]).toEqual([MEDIUM.toString(), MEDIUM.toString()]);
  });

  it('of a device that fails takes the index down', async () => {
    io.hasBlocks = true;
    io.inject({ step: 'flush', effect: { kind: 'fail' } });
    await expect(write('d', MEDIUM)).rejects.toMatchObject({ der: 'NVME_IO' });
    await expect(write('d', Buffer.from('in the index'))).rejects.toMatchObject({ der: 'NVME_IO' });
  });
});

describe('a value that the log holds', () => {
  const valueOf = (n: number): Buffer => Buffer.alloc(4096, `${n} `);
  const checkpoint = async (): Promise<void> => test.pool.store.umem.absorb?.();
  const isInFile = async (value: Buffer): Promise<boolean> => Buffer.from(await file.read(0, NVME_BYTES)).includes(value);

  beforeEach(() => {
    io.hasBlocks = true;
    test.pool.setCheckpointPolicy({ mode: 'disabled', frequencySeconds: 5, thresholdPercent: 50 });
  });

  it('shares one write of the data file with 31 others, and is readable all the time', async () => {
    const { write: pass } = io;
    let writes = 0;
    io.write = (runs, flush) => {
      writes++;
      return pass.call(io, runs, flush);
    };
    for (let n = 0; n < 100; n++) await write(`${n}`, valueOf(n));
    expect(writes).toBe(3);
    for (let n = 0; n < 100; n++) expect(await read(`${n}`)).toBe(valueOf(n).toString());
  });

  it('is in the data file when a checkpoint has released the log', async () => {
    await write('d', SMALL);
    expect(await isInFile(SMALL)).toBe(false);
    await checkpoint();
    expect(await isInFile(SMALL)).toBe(true);
  });

  it('is written before its blocks can be reused', async () => {
    await write('d', SMALL);
    await write('d', Buffer.from('replaces it at the same epoch'));
    expect(await isInFile(SMALL)).toBe(true);
  });

  it('waits for free space in a copy of its own', async () => {
    const disarm = io.inject({ step: 'write', effect: { kind: 'fail', code: 'ENOSPC' } });
    const own = Buffer.from(SMALL);
    await write('d', own);
    own.fill('x');
    const checkpointing = checkpoint();
    await until(() => test.pool.store.umem.shortage !== undefined, 20);
    const meanwhile = await read('d');
    disarm();
    await checkpointing;
    expect([meanwhile, await isInFile(SMALL), test.pool.store.data.pendingBytes]).toEqual([SMALL.toString(), true, 0]);
  });

  it('stays readable when its write fails, and is recovered from the log', async () => {
    await write('d', SMALL);
    io.inject({ step: 'write', effect: { kind: 'fail' } });
    await checkpoint();
    await expect(write('e', SMALL)).rejects.toMatchObject({ der: 'NVME_IO' });
    expect(await read('d')).toBe(SMALL.toString());
    await test.pool.close();
    file = await BioFile.createOn(new MemoryIo(), NVME_BYTES);
    test.pool = await poolOpen({ dir: test.dir, uuid: test.uuid }, { openData: async () => file });
    expect(await isInFile(SMALL)).toBe(true);
  });
});

describe('a large update', () => {
  /** Whether the index has it before the device has. */
  async function goesBesideLog(dkey: string, value = LARGE): Promise<boolean> {
    const written = write(dkey, value);
    const isThere = object.container.listDkeys({ oid: object.oid, flavours: object.flavours, epr: NEWEST, limit: 100 }).items;
    await written;
    expect(await read(dkey)).toBe(value.toString());
    return isThere.some((key) => Buffer.from(key).toString() === dkey);
  }

  beforeEach(async () => {
    io.hasBlocks = true;
    await write('first', LARGE);
  });

  it('goes beside the log when it is alone, or follows a large one with up to 4 MiB in flight', async () => {
    const HUGE = Buffer.alloc(4 * MIB + 1, 'h');
    expect(await Promise.all([goesBesideLog('a'), goesBesideLog('b'), goesBesideLog('c', HUGE)])).toEqual([true, true, false]);
    await write('small', SMALL);
    expect(await goesBesideLog('huge', HUGE)).toBe(true);
    expect(await Promise.all([write('tiny', Buffer.from('t')), goesBesideLog('third')])).toEqual([undefined, false]);
    io.hasBlocks = false;
    expect(await goesBesideLog('fourth')).toBe(false);
  });

  it('beside the log is what it was once there is room, though its caller was refused and has used its memory again', async () => {
    const disarm = io.inject({ step: 'write', effect: { kind: 'fail', code: 'ENOSPC' } });
    const own = Buffer.from(LARGE);
    let meanwhile: string | undefined;
    try {
      await expect(write('d', own)).rejects.toMatchObject({ der: 'NOSPACE' });
      own.fill('x');
      meanwhile = await read('d');
    } finally {
      disarm();
    }
    await until(() => !test.pool.store.umem.shortage, 20);
    expect([meanwhile, await read('d')]).toEqual([LARGE.toString(), LARGE.toString()]);
    expect(test.pool.store.data.pendingBytes).toBe(0);
  });

  it('beside the log is not refused while the device still reads its memory', async () => {
    const { write: pass } = io;
    let goOn = (): void => undefined;
    const held = new Promise<void>((resolve) => (goOn = resolve));
    io.write = async (runs, flush) => {
      await held;
      return pass.call(io, runs, flush);
    };
    let isOver = false;
    const refused = write('d', LARGE).finally(() => (isOver = true));
    const { umem } = test.pool.store;
    let hasRoom = false;
    const full = new DaosError('NOSPACE', 'another write');
    const stuck = umem.retryWhileFull?.(() => (hasRoom ? Promise.resolve() : Promise.reject(full)));
    try {
      await expect(umem.durable()).rejects.toMatchObject({ der: 'NOSPACE' });
      await new Promise(setImmediate);
      expect(isOver).toBe(false);
    } finally {
      goOn();
      hasRoom = true;
    }
    await expect(refused).rejects.toMatchObject({ der: 'NOSPACE' });
    await stuck;
  });
});

describe('what waits for the disk', () => {
  class BusyData extends DataStore {
    waiting = 0;

    override get pendingBytes(): number {
      return this.waiting;
    }

    override get totalBytes(): number {
      return 4096 * MIB;
    }
  }

  it('counts with the data, but one large update may wait alone', () => {
    const umem = new MemoryUmem();
    const data = new BusyData(umem, undefined, undefined);
    const space = new IndexSpace(umem, data, 1024 * MIB);
    space.checkUpdate(500, 300 * MIB, 0);
    data.waiting = 256 * MIB - 1000;
    space.checkUpdate(500, 500, 0);
    expect(() => space.checkUpdate(500, 501, 0)).toThrow(expect.objectContaining({ der: 'OVERLOAD_RETRY' }));
    expect(() => space.checkPunch(1001)).toThrow(expect.objectContaining({ der: 'OVERLOAD_RETRY' }));
  });

  it('is known while it is on its way', async () => {
    io.hasBlocks = true;
    const { data } = test.pool.store;
    const writes = [write('d', LARGE), write('e', MEDIUM)];
    expect(data.pendingBytes).toBe(LARGE.length + MEDIUM.length);
    await Promise.all(writes);
    expect(data.pendingBytes).toBe(0);
  });
});
