import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { CheckedStore } from '../../src/umem/integrity/checked_store.js';
import { copyCorrected } from '../../src/umem/integrity/index_copy.js';
import { ROW_CHECKSUM_BYTES, keyChecksum, rowSeal } from '../../src/umem/integrity/row_checksum.js';
import { SIZES_KEY } from '../../src/umem/levels/level_keys.js';
import { LevelSizes } from '../../src/umem/levels/level_sizes.js';
import { LeveledStore } from '../../src/umem/levels/leveled_store.js';
import type { UmemEntry } from '../../src/umem/umem.js';
import { MemoryStore } from '../umem/memory_store.js';

const dkeyIn = (level: number): IndexKey => new IndexKey().space(level === 0 ? Space.DKEY : Space.DKEY_LEVEL + level).u32(7);

function sealed(key: IndexKey, content: Uint8Array): UmemEntry {
  const value = new Uint8Array(content.length + ROW_CHECKSUM_BYTES);
  value.set(content);
  rowSeal(keyChecksum(key.bytes, key.length), value, 0, content.length);
  return { key: key.copy(), value };
}

const intact = (level: number, value: number): UmemEntry => sealed(dkeyIn(level), Uint8Array.of(value));

function corrupt(level: number, value: number): UmemEntry {
  const row = intact(level, value);
  row.key[4]! ^= 8;
  return row;
}

/** The value of the dkey after the repair of an index that has two levels and these rows. */
async function repaired(rows: readonly UmemEntry[]): Promise<number | undefined> {
  const to = new MemoryStore();
  await copyCorrected(new MemoryStore([sealed(SIZES_KEY, new LevelSizes([1, 1]).encode()), ...rows]), to);
  return new LeveledStore(new CheckedStore(to, 'memory'), 1).getBinaryFast(dkeyIn(0))?.[0];
}

describe('the repair of an index with levels', () => {
  it.each([
    ['an intact row rather than a corrected one in the base', [corrupt(0, 1), intact(2, 5)]],
    ['an intact row rather than a corrected one in a level', [corrupt(1, 1), intact(2, 5)]],
    ['an intact row in the base rather than a corrected one', [intact(0, 5), corrupt(1, 1)]],
    ['a row whose move was interrupted', [intact(1, 5), intact(2, 5)]],
    ['a corrected row of a level that was dropped', [corrupt(3, 5)]],
    ['an intact row of a level that was dropped', [intact(3, 5)]],
  ])('keeps %s', async (_, rows) => {
    expect(await repaired(rows)).toBe(5);
  });

  it.each([
    ['intact', [intact(0, 1), intact(1, 5)]],
    ['corrected', [corrupt(1, 1), corrupt(2, 5)]],
  ])('does not choose between two %s rows that differ', async (_, rows) => {
    await expect(repaired(rows)).rejects.toThrow(/DER_CSUM.*exists twice/);
  });
});
