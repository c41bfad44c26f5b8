import { constants } from 'node:os';

import { jest } from '@jest/globals';
import { until } from '@daos/gurt/testing';

import { IdleMerger } from '../../src/umem/levels/idle_merger.js';
import { LeveledStore } from '../../src/umem/levels/leveled_store.js';
import { openLmdb, type LmdbStore } from '../../src/umem/lmdb_store.js';
import { dkey, dkeysOf, levelsOf } from './level_fixture.js';
import { TestUmem } from './umem_fixture.js';

const KEYS = 200;

afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

it('levels are merged into the base only after a period with few new rows, and not during a checkpoint', async () => {
  jest.useFakeTimers();
  const store = { rowsEntered: 0, hasRowsInLevels: true };
  const mergeSlice = jest.fn(() => Promise.resolve((store.hasRowsInLevels = false)));
  const merger = new IdleMerger(store, 1000, { mergeSlice, onEnded: () => undefined });
  merger.resume();
  for (let period = 0; period < 3; period++) {
    store.rowsEntered += 5000;
    await jest.advanceTimersByTimeAsync(1000);
  }
  await merger.suspend();
  store.rowsEntered += 5;
  await jest.advanceTimersByTimeAsync(1000);
  expect(mergeSlice).not.toHaveBeenCalled();
  merger.resume();
  await jest.advanceTimersByTimeAsync(5000);
  expect([mergeSlice.mock.calls.length, jest.getTimerCount()]).toEqual([1, 0]);
});

describe('an idle index with levels', () => {
  let test: TestUmem;
  let lmdb: LmdbStore;
  let expected: (number | undefined)[];

  function set(n: number, value: number | undefined): void {
    expected[n] = value;
    if (value === undefined) test.umem.remove(dkey(n));
    else test.umem.put(dkey(n), Uint8Array.of(value));
  }

  function expectAllKeys(): void {
    const [from, to] = dkeysOf(1);
    expect(expected.map((_, n) => test.umem.get(dkey(n))?.[0])).toEqual(expected);
    expect(Array.from(test.umem.range({ from, to }), ({ value }) => value[0])).toEqual(expected.filter((value) => value !== undefined));
    expect(test.types()).not.toContain('failed');
  }

  beforeEach(async () => {
    const openStore = (path: string, bytes: number): LmdbStore => (lmdb = openLmdb(path, bytes, { isUnsynced: true }));
    test = await TestUmem.create({ hasChecksums: true, hasLevels: true, levelRowsMin: 8, sliceEntries: 8, openStore });
    expected = [];
    for (let round = 4; round >= 0; round--) {
      for (let n = round; n < KEYS; n += 5) set(n, n);
      await test.umem.absorb();
    }
    expect(levelsOf(lmdb).length).toBeGreaterThan(1);
    await test.umem.close();
  });

  afterEach(() => test.destroy());

  it('merges them although it is only read', async () => {
    await test.open({ levelIdleMs: 1 });
    await until(() => (expectAllKeys(), levelsOf(lmdb).length === 0));
    expect(test.events.at(-1)?.type).toBe('replayed');
  });

  it('keeps what checkpoints write between the slices', async () => {
    await test.open({ levelIdleMs: 1 });
    for (let round = 0; levelsOf(lmdb).length > 0; round++) {
      for (let n = 0; n < KEYS; n++) if (expected[n] !== undefined) set(n, n === 8 * round + 1 ? undefined : round % 256);
      await test.umem.absorb();
      expectAllKeys();
    }
  });

  it('goes on after a crash in the middle of the merge', async () => {
    const slices = jest.spyOn(LeveledStore.prototype, 'mergeIntoBase');
    let crashes = 0;
    for (await test.open({ levelIdleMs: 1 }); levelsOf(lmdb).length > 0; await test.open({ levelIdleMs: 1 })) {
      slices.mockClear();
      await until(() => slices.mock.calls.length > 0, 1);
      expectAllKeys();
      await test.crash();
      crashes++;
    }
    expect(crashes).toBeGreaterThan(1);
    expectAllKeys();
  });

  it('postpones the merge while the disk is full', async () => {
    await test.open({ levelIdleMs: 1 });
    const full = Object.assign(new Error('No space left on device'), { code: constants.errno.ENOSPC });
    const batch = jest.spyOn(lmdb, 'batch').mockRejectedValue(full);
    await until(() => batch.mock.calls.length > 4);
    expectAllKeys();
    batch.mockRestore();
    await until(() => levelsOf(lmdb).length === 0);
    expectAllKeys();
  });
});
