import { setImmediate as nextTurn } from 'node:timers/promises';

import { DaosError } from '@daos/common';

import { compareBytes, ownCopy } from '../../layout/bytes.js';
import { SIZES_KEY, logicalSpace } from '../levels/level_keys.js';
import type { LmdbStore, StoreKey } from '../lmdb_store.js';
import type { UmemEntry } from '../umem.js';
import { compareKey } from './checked_rows.js';
import { ROW_CHECKSUM_BYTES, keyChecksum, rowCorrect, rowIsIntact, rowSeal } from './row_checksum.js';

const SLICE_ROWS = 1024;
const SLICE_BYTES = 1024 * 1024;
/** More corrupt rows are no isolated bit errors. */
const CORRECTED_ROWS_MAX = 65_536;

/** Copies an index without checksums into an empty one, and adds them. */
export async function copyWithChecksums(from: LmdbStore, to: LmdbStore, signal?: AbortSignal): Promise<void> {
  await copyRows(from, to, signal, ({ key, value }) => {
    const sealed = new Uint8Array(value.length + ROW_CHECKSUM_BYTES);
    sealed.set(value);
    rowSeal(keyChecksum(key, key.length), sealed, 0, value.length);
    appendRow(to, key, sealed);
  });
}

/** Copies an index into an empty one, whose pages are filled completely. The rows keep their checksums, right or wrong. */
export function copyUnchanged(from: LmdbStore, to: LmdbStore, signal: AbortSignal): Promise<void> {
  return copyRows(from, to, signal, ({ key, value }) => appendRow(to, key, value));
}

/**
 * Copies an index with checksums into an empty one, and corrects rows in which one bit has flipped. The copy has new branch pages, and its
 * rows are in order. Returns the number of corrected rows. DER_CSUM when some row cannot be restored.
 *
 * The copy has no levels. A row that corruption has hidden may have been written again in another level, or be in a level that a merge
 * has taken for empty and dropped. In the base, two rows of one dkey have the same key, and no row is out of reach.
 */
export async function copyCorrected(from: LmdbStore, to: LmdbStore, signal?: AbortSignal): Promise<number> {
  const corrected: UmemEntry[] = [];
  let greatest: Uint8Array | undefined;
  const insert = ({ key, value }: UmemEntry): void => {
    if (compareKey(key, SIZES_KEY) === 0) return;
    const append = !greatest || compareBytes(greatest, key) < 0;
    if (append) greatest = key;
    const other = append ? undefined : to.getBinaryFast(storeKey(key));
    if (!other) to.putSync(storeKey(key), value, { append });
    // an interrupted move leaves equal rows; of different ones, nothing shows which is newer
    else if (compareBytes(other, value) !== 0) throw beyondRepair('a record exists twice, with different values');
  };
  await copyRows(from, to, signal, (row) => {
    if (rowIsIntact(row)) return insert(inBase(row));
    const original = rowCorrect(row);
    if (!original) throw beyondRepair('a record has more than one flipped bit');
    if (corrected.push(inBase(original)) > CORRECTED_ROWS_MAX) throw beyondRepair(`more than ${CORRECTED_ROWS_MAX} records are corrupt`);
  });
  to.transactionSync(() => {
    // an intact row with the same key was written after the key had become unreachable
    corrected.filter(({ key }) => !to.getBinaryFast(storeKey(key))).forEach(insert);
  });
  return corrected.length;
}

/** An intact row with the key and the checksum that it has outside any level. */
function inBase(row: UmemEntry): UmemEntry {
  const space = logicalSpace(row.key[0] as number);
  if (space === row.key[0]) return row;
  const [key, value] = [ownCopy(row.key), ownCopy(row.value)];
  key[0] = space;
  rowSeal(keyChecksum(key, key.length), value, 0, value.length - ROW_CHECKSUM_BYTES);
  return { key, value };
}

/** One cursor reads all rows: a seek could be misdirected by a corrupt key. */
async function copyRows(from: LmdbStore, to: LmdbStore, signal: AbortSignal | undefined, copy: (row: UmemEntry) => void): Promise<void> {
  let slice: UmemEntry[] = [];
  let [count, sliceBytes] = [0, 0];
  const write = (): void => {
    to.transactionSync(() => slice.forEach(copy));
    count += slice.length;
    [slice, sliceBytes] = [[], 0];
  };
  for (const row of from.getRange({ start: undefined, end: undefined })) {
    sliceBytes += row.value.length;
    if (slice.push(row) < SLICE_ROWS && sliceBytes < SLICE_BYTES) continue;
    write();
    await nextTurn();
    if (signal?.aborted) throw new DaosError('CANCELED', 'the rewrite of the index was cancelled');
  }
  write();
  const { entryCount = count } = from.getStats();
  if (count !== entryCount) throw beyondRepair(`${count} of its ${entryCount} records can be read`);
}

function appendRow(to: LmdbStore, key: Uint8Array, value: Uint8Array): void {
  if (!to.putSync(storeKey(key), value, { append: true })) throw new DaosError('DF_INVAL', 'the records of the index are out of order');
}

function storeKey(bytes: Uint8Array): StoreKey {
  return { bytes, length: bytes.length };
}

function beyondRepair(why: string): DaosError {
  return new DaosError('CSUM', `the index cannot be restored from its checksums: ${why}`);
}
