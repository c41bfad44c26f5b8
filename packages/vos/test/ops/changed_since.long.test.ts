import { EPOCH_MAX, type Uuid } from '@daos/common';

import { VosIterType, vosIterate, type VosContainer, type VosIterEntry } from '../../src/index.js';
import type { VosPage } from '../../src/types.js';
import type { UmemEntry, UmemRange } from '../../src/umem/umem.js';
import { HASHED, TestObject, TestPool, array, bytes, single, unitOid } from '../fixture.js';

/** What one call looks at, and what it reads ahead in vain. */
const ROWS_PER_CALL_MAX = 8192 + 512;
/** Between two turns of the event loop: entries of a slice, and rows below them. */
const ROWS_PER_TURN_MAX = 4 * 1024;
const OLD = 10_000;
const SINCE = { lo: 100n, hi: EPOCH_MAX };

let test: TestPool;
let container: VosContainer;
/** Rows of the index that scans have given since it was last set to 0. */
let rows = 0;

beforeEach(async () => {
  test = await TestPool.create();
  container = await test.newContainer();
  countRows();
});

afterEach(() => test.destroy());

function countRows(): void {
  const { umem } = test.pool.store;
  const range = umem.range.bind(umem);
  umem.range = function* (of: UmemRange): Generator<UmemEntry> {
    for (const entry of range(of)) {
      rows++;
      yield entry;
    }
  };
}

/** A shard with the object of `fill`, made once and copied for each test. */
let filled: { readonly shard: TestPool; readonly container: Uuid } | undefined;

afterAll(() => filled?.shard.destroy());

/** One object with many dkeys, and one dkey in it with many akeys, all from before the range. */
async function fill(): Promise<TestObject> {
  if (!filled) {
    const shard = await TestPool.create();
    const of = await shard.newContainer();
    await write(new TestObject(of));
    of.close();
    await shard.pool.close();
    filled = { shard, container: of.uuid };
  }
  container.close();
  await test.become(filled.shard);
  container = test.pool.containerOpen(filled.container);
  countRows();
  return new TestObject(container);
}

async function write(object: TestObject): Promise<void> {
  const writes = Array.from({ length: OLD }, (_, i) => object.updateSingle(1n, bytes(`d${i}`), bytes('a'), 'v'));
  for (let i = 0; i < OLD; i += 100) {
    const akeys = Array.from({ length: 100 }, (_, k) => bytes(`a${i + k}`));
    writes.push(
      object.update(
        1n,
        bytes('wide'),
        akeys.map((akey) => single(akey, 1)),
        akeys.map(() => bytes('v')),
      ),
    );
  }
  await Promise.all(writes);
}

/** All pages; each call looks at a bounded number of rows. */
async function all<T>(
  page: (anchor: Uint8Array | undefined) => VosPage<T>,
  afterPage = async (_calls: number): Promise<void> => undefined,
): Promise<T[]> {
  const items: T[] = [];
  let anchor: Uint8Array | undefined;
  for (let calls = 1; ; calls++) {
    rows = 0;
    const found = page(anchor);
    expect(rows).toBeLessThan(ROWS_PER_CALL_MAX);
    items.push(...found.items);
    if (!found.next) return items;
    anchor = found.next;
    await afterPage(calls);
  }
}

const objects = (anchor?: Uint8Array): VosPage<unknown> => container.listObjects(SINCE, 10, anchor);
const dkeys = (anchor?: Uint8Array): VosPage<Uint8Array> =>
  container.listDkeys({ oid: unitOid(1), flavours: HASHED, epr: SINCE, limit: 10, ...(anchor ? { anchor } : {}) });
const akeys = (anchor?: Uint8Array): VosPage<Uint8Array> =>
  container.listAkeys({ oid: unitOid(1), flavours: HASHED, dkey: bytes('wide'), epr: SINCE, limit: 10, ...(anchor ? { anchor } : {}) });
const textOf = (keys: readonly Uint8Array[]): string[] => keys.map((key) => Buffer.from(key).toString());

describe('a listing of what was changed in a range of epochs looks at a part in each call', () => {
  it('of many keys of which one was changed', async () => {
    const object = await fill();
    await object.updateSingle(100n, bytes('wide'), bytes(`a${OLD - 1}`), 'new');
    expect(await all(objects)).toEqual([unitOid(1)]);
    expect(textOf(await all(dkeys))).toEqual(['wide']);
    expect(textOf(await all(akeys))).toEqual([`a${OLD - 1}`]);
  });

  it('of many keys of which none that is there was changed', async () => {
    const object = await fill();
    await object.updateSingle(100n, bytes('gone'), bytes('a'), 'new');
    await object.punch(101n, bytes('gone'));
    expect(await all(objects)).toEqual([]);
    expect(await all(dkeys)).toEqual([]);
    expect(await all(akeys)).toEqual([]);
  });

  it('of an array of many extents', async () => {
    const object = new TestObject(container);
    const count = 3 * OLD;
    for (let i = 0; i < count; i += 1000) {
      const recxs = Array.from({ length: 1000 }, (_, k): [number, number] => [2 * (i + k), 1]);
      await object.update(1n, bytes('d'), [array(bytes('a'), 1, ...recxs)], [Buffer.alloc(1000, 'x')]);
    }
    await object.updateArray(100n, bytes('d'), bytes('a'), 2 * count, 'y');
    expect(textOf(await all(dkeys))).toEqual(['d']);
    const akey = { oid: unitOid(1), flavours: HASHED, dkey: bytes('d'), akey: bytes('a') };
    // its newest epoch stays, with nothing of it to be seen
    await container.arrayRemove({ ...akey, recx: { idx: BigInt(2 * count), nr: 1n }, epr: SINCE });
    expect(await all(dkeys)).toEqual([]);
  });

  it('and begins an entry anew when nobody knows any more how far it was', async () => {
    const object = await fill();
    await object.updateSingle(100n, bytes('wide'), bytes(`a${OLD - 1}`), 'new');
    const found = await all(objects, async (calls) => {
      if (calls > 1) return;
      container.close();
      await test.reopen();
      countRows();
      container = test.pool.containerOpen(container.uuid);
    });
    expect(found).toEqual([unitOid(1)]);
  });

  it('but one that begins later sees what was changed where an earlier one has been', async () => {
    const object = await fill();
    await object.updateSingle(100n, bytes('gone'), bytes('a'), 'new');
    await object.punch(101n, bytes('gone'));
    const first = objects();
    expect(first.items).toEqual([]);
    expect(first.next).toBeDefined();
    for (let i = 0; i < OLD; i += 50) await object.updateSingle(200n, bytes(`d${i}`), bytes('a'), 'new');
    expect(await all(objects)).toEqual([unitOid(1)]);
  });

  it('and refuses anchors that it did not make', () => {
    for (const anchor of [[7], [7, 0, 0, 0, 1], [7, 0, 0, 0, 1, 6], [7, 0, 0, 0, 1, 1, 65], [7, 0, 0, 0, 1, 7, 0, 0, 0, 1, 2, 65]]) {
      expect(() => objects(Uint8Array.from(anchor))).toThrow(expect.objectContaining({ der: 'INVAL' }));
    }
  });
});

describe('an iteration over what was changed in a range of epochs', () => {
  /** Names of entries, and the most rows that were looked at in one turn of the event loop. */
  async function iterate(type: VosIterType, more: object = {}): Promise<{ names: string[]; worst: number }> {
    const names: string[] = [];
    let worst = 0;
    let isDone = false;
    const onTurn = (): void => {
      worst = Math.max(worst, rows);
      rows = 0;
      if (!isDone) setImmediate(onTurn);
    };
    onTurn();
    worst = 0;
    const pre = (entry: VosIterEntry): void => {
      names.push(entry.type === VosIterType.OBJ ? `o${entry.oid.oid.lo}` : 'key' in entry ? Buffer.from(entry.key).toString() : '?');
    };
    await vosIterate({ container, epr: SINCE, ...more }, type, false, {}, { pre });
    worst = Math.max(worst, rows);
    isDone = true;
    return { names, worst };
  }

  it('lets others have their turn, however much it looks at in vain', async () => {
    const object = await fill();
    await object.updateSingle(100n, bytes('wide'), bytes(`a${OLD - 1}`), 'new');
    await object.updateSingle(101n, bytes('gone'), bytes('a'), 'new');
    await object.punch(102n, bytes('gone'));
    const { OBJ, DKEY, AKEY } = VosIterType;
    const of = { oid: unitOid(1), flavours: HASHED };
    for (const [type, more, names] of [
      [OBJ, {}, ['o1']],
      [DKEY, of, ['wide']],
      [AKEY, { ...of, dkey: bytes('wide') }, [`a${OLD - 1}`]],
    ] as const) {
      const found = await iterate(type, more);
      expect(found.names).toEqual(names);
      expect(found.worst).toBeLessThan(ROWS_PER_TURN_MAX);
    }
  });
});
