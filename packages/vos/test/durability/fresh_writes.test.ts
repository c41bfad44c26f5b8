import { NODE_LOG_FILES, type LogFiles } from '../../src/umem/log/log_files.js';
import { A, D, TxObject, begin } from '../dtx/dtx_fixture.js';
import { HASHED, TestPool, bytes, unitOid } from '../fixture.js';

/** Given: records are not written before it resolves. */
let gate: Promise<void> | undefined;
let openGate: () => void;
let test: TestPool;
let object: TxObject;

const LOG_FILES: LogFiles = {
  create: (path) => NODE_LOG_FILES.create(path),
  open: async (path) => {
    const file = await NODE_LOG_FILES.open(path);
    const write = file.writeDurably.bind(file);
    file.writeDurably = async (...record) => {
      await gate;
      return write(...record);
    };
    return file;
  },
};

function closeGate(): void {
  gate = new Promise((resolve) => (openGate = resolve));
}

beforeEach(async () => {
  gate = undefined;
  test = await TestPool.create({}, { logFiles: LOG_FILES });
  object = new TxObject(await test.newContainer());
  await object.put(1n, 'old');
  await object.put(1n, 'old', undefined, { d: bytes('other') });
});
afterEach(() => test.destroy());

const readIsDurable = (d?: Uint8Array, oid = object.oid): Promise<void> | undefined => object.container.readIsDurable(oid, HASHED, d);

async function isSettled(promise: Promise<unknown>): Promise<boolean> {
  let settled = false;
  void promise.then(() => (settled = true));
  await new Promise((resolve) => setTimeout(resolve, 20));
  return settled;
}

describe('what was read', () => {
  it('is durable when it was written and acknowledged before', async () => {
    expect(await object.get(9n)).toBe('old');
    expect([readIsDurable(D), readIsDurable(), object.container.readIsDurable()]).toEqual([undefined, undefined, undefined]);
  });

  it.each(['an update', 'a punch', 'a new akey'])('may be taken back by a crash before the log has it: %s', async (what) => {
    closeGate();
    const writing =
      what === 'a punch' ? object.punch(2n, 'dkey') : object.put(2n, 'new', undefined, what === 'an update' ? {} : { a: bytes('new') });
    const a = what === 'a new akey' ? bytes('new') : A;
    const seen = await object.get(9n, undefined, { a });
    expect(seen).toBe(what === 'a punch' ? '' : 'new');
    const durable = readIsDurable(D);
    expect(durable).toBeDefined();
    expect(await isSettled(durable as Promise<void>)).toBe(false);
    // older things are not held up
    expect(readIsDurable(bytes('other'))).toBeUndefined();
    expect(readIsDurable(D, unitOid(2))).toBeUndefined();
    openGate();
    await Promise.all([durable, writing]);
    expect(readIsDurable(D)).toBeUndefined();
    const { uuid } = object.container;
    await test.crash();
    expect(await new TxObject(test.pool.containerOpen(uuid)).get(9n, undefined, { a })).toBe(seen);
  });

  it('is gone after a crash between the write and the flush, and nobody was answered with it', async () => {
    closeGate();
    const writing = object.put(2n, 'new');
    expect(await object.get(9n)).toBe('new');
    expect(await isSettled(readIsDurable(D) as Promise<void>)).toBe(false);
    const { uuid } = object.container;
    // the copy of the files is made: what is written later goes to the old ones
    await test.crash(() => Promise.resolve(openGate()));
    await writing;
    expect(await new TxObject(test.pool.containerOpen(uuid)).get(9n)).toBe('old');
  });

  it('may be taken back with all modifications of a transaction that is alone on its target', async () => {
    closeGate();
    const handle = begin(2n, { isSolo: true, modificationCount: 2 });
    void object.put(2n, 'new', handle);
    // the last one makes both count
    const writing = object.put(2n, 'new', handle, { d: bytes('other') });
    expect(await object.get(9n)).toBe('new');
    expect(await isSettled(readIsDurable(D) as Promise<void>)).toBe(false);
    openGate();
    await writing;
    expect(readIsDurable(D)).toBeUndefined();
  });

  it('is held up by a punch of its whole object, and by a transaction only where that has written', async () => {
    closeGate();
    const handle = begin(2n, { isSolo: true, modificationCount: 2 });
    void object.punch(2n, 'dkey', handle);
    const writing = object.put(2n, 'new', handle, { d: bytes('new') });
    const waits = (): boolean[] => [D, bytes('new'), bytes('other'), undefined].map((d) => readIsDurable(d) !== undefined);
    expect(waits()).toEqual([true, true, false, true]);
    const punching = object.punch(3n, 'object');
    expect(waits()).toEqual([true, true, true, true]);
    openGate();
    await Promise.all([writing, punching]);
  });
});
