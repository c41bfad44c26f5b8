import { existsSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { seededRandom } from '@daos/gurt';
import { itLong, until } from '@daos/gurt/testing';
import { GrowthReserve } from '@daos/native';

import { TestUmem, keyOf } from '../umem_fixture.js';

const MIB = 1024 * 1024;
const KEYS = 12_000;
const KEPT = 3000;
const EAGER = { slackBytes: MIB, delayMs: 1 };
const OPTIONS = { hasChecksums: true, logBytesMax: 32 * MIB };

let test: TestUmem;
const model = new Map<string, string>();

afterEach(() => {
  model.clear();
  return test.destroy();
});

const nameOf = (key: number) => `k${String(key).padStart(5, '0')}`;
const index = () => statSync(test.paths.index);
const copyPath = () => `${test.paths.index}.compacted`;

function put(key: number, value: string) {
  test.put(nameOf(key), value);
  model.set(nameOf(key), value);
}

async function checkpoint() {
  await test.umem.durable();
  await test.umem.absorb();
}

/** Leaves three quarters of the pages free. */
async function fillAndRemove() {
  for (let key = 0; key < KEYS; key++) put(key, `${key}`.padEnd(500));
  await checkpoint();
  for (let key = KEPT; key < KEYS; key++) {
    test.umem.remove(keyOf(nameOf(key)));
    model.delete(nameOf(key));
  }
  await checkpoint();
}

async function reopenSparse(more = () => ({})) {
  test = await TestUmem.create(OPTIONS);
  await fillAndRemove();
  await test.umem.close();
  const before = index();
  await test.open({ compaction: EAGER, ...more() });
  return before;
}

/** Returns in the turn after the copy's first slice. */
async function untilCopying() {
  while (!existsSync(copyPath())) await nextTurn();
}

function expectModel() {
  const rows = [...test.umem.range({ from: keyOf('k'), to: keyOf('l') })];
  expect(rows.map(({ value }) => String(Buffer.from(value)))).toEqual([...model.keys()].sort().map((key) => model.get(key)));
  expect([...model].filter(([key, value]) => test.get(key) !== value)).toEqual([]);
  expect(test.umem.findLast(keyOf('k'), keyOf('l'))).toEqual(rows.at(-1));
}

describe('an index with mostly free pages', () => {
  itLong('shrinks while it is open, and keeps what is in the log and what follows across a power loss', async () => {
    const before = await reopenSparse();
    await untilCopying();
    put(0, 'only in the log');
    await test.umem.durable();
    await until(() => index().ino !== before.ino, 1);
    expect(index().size).toBeLessThan(before.size / 3);
    expectModel();
    put(1, 'in the new file');
    await checkpoint();
    put(2, 'in the log again');
    await test.umem.durable();
    await test.crash();
    await test.open();
    expectModel();
    expect(readdirSync(dirname(test.paths.index)).sort()).toEqual(['index', 'index-lock']);
  });

  itLong('gets its reserve behind the end of the new file', async () => {
    const before = await reopenSparse(() => ({ reserve: new GrowthReserve(test.paths.index, MIB) }));
    await until(() => index().ino !== before.ino, 1);
    await test.umem.close();
    expect(index().blocks * 512).toBeGreaterThanOrEqual(index().size + MIB);
  });

  it('loses no checkpoint that starts during the copy, and shrinks afterwards', async () => {
    const before = await reopenSparse();
    await untilCopying();
    put(0, 'after the copy has read this row');
    await checkpoint();
    await until(() => index().ino !== before.ino, 1);
    await test.umem.close();
    await test.open();
    expectModel();
  });

  itLong('is closed during the copy, and removes the copy, as the next open does after a crash', async () => {
    const before = await reopenSparse();
    await untilCopying();
    await test.umem.close();
    expect([index().ino, existsSync(copyPath())]).toEqual([before.ino, false]);
    writeFileSync(copyPath(), 'half a copy');
    await test.open({ compaction: EAGER });
    await until(() => index().ino !== before.ino, 1);
    expectModel();
  });

  itLong('shrinks each time that it was filled, with checkpoints at random times', async () => {
    test = await TestUmem.create({ ...OPTIONS, compaction: EAGER });
    const random = seededRandom(1);
    for (let round = 0; round < 3; round++) {
      await fillAndRemove();
      for (let step = 0; step < 6; step++) {
        for (let turns = random.below(40); turns > 0; turns--) await nextTurn();
        put(random.below(KEPT), `${round}.${step}`);
        await checkpoint();
      }
      await until(() => index().size < 4 * MIB, 1);
      expectModel();
    }
    await test.crash();
    await test.open();
    expectModel();
  });
});

it('leaves an index alone whose pages are in use', async () => {
  test = await TestUmem.create(OPTIONS);
  for (let key = 0; key < KEYS; key++) put(key, `${key}`.padEnd(500));
  await test.umem.close();
  const before = index();
  await test.open({ compaction: EAGER });
  const compactor = test.umem['checkpointer']['index'].compactor!;
  await until(() => compactor['attempt'] !== undefined, 1);
  await compactor['work'];
  expect(index().ino).toBe(before.ino);
});
