import { DaosError, isDaosError } from '@daos/common';
import { assert } from '@daos/gurt';
import { crc32c } from '@node-rs/crc32';

import { ownCopy, viewOf } from '../../layout/bytes.js';
import { IndexKey } from '../../layout/index_key.js';
import { Space } from '../../layout/spaces.js';
import { writeReplayed } from '../checkpoint/checkpoint.js';
import type { LmdbStore } from '../lmdb_store.js';
import { generationAfterRecovery, isSecret } from './generation.js';
import { replayOps } from './log_buffer.js';
import type { LogFile } from './log_files.js';
import { positionRead, positionReplace, type LogPosition } from './log_position.js';
import { isKnownDurable, readRecords } from './log_reader.js';
import type { DataSum, LogRecord } from './log_record.js';
import { Overlay } from '../overlay.js';
import { sequenceAfter, sequenceDistance } from './sequence.js';
import type { UmemDataFile } from '../umem.js';
import type { UmemEvent } from '../umem_event.js';

/** What of the log counts. */
interface LogScan {
  readonly records: number;
  readonly logBytes: number;
  readonly isCut: boolean;
  /** Data writes of accepted records that were verified by reading, but are not known to be durable. */
  readonly verified: readonly DataSum[];
}

export interface Recovered {
  /** Where the log goes on. */
  readonly position: LogPosition;
  readonly event: UmemEvent;
  /** What the log holds, when a corrupt row has kept it out of LMDB. The log must stay as it is then. */
  readonly unapplied?: Overlay;
  /** What the log holds, when a full disk has kept it out of LMDB. The log must stay as it is until that and `position` are there. */
  readonly deferred?: { readonly overlay: Overlay; readonly error: DaosError };
}

/**
 * Replays the log onto LMDB. First the log is read to see how far it counts, and nothing is changed; then it is read
 * again and applied. An interrupted recovery is repeated from its beginning: it finds the same log, and putting the
 * same values again does no harm.
 *
 * Steps: 1. read the position row: a checkpoint has everything before it. 2. Find the last intact record, and the
 * highest number that any of them knew to be durable. 3. Verify the data of the records above that number; the first
 * one that fails, and all behind it, were never acknowledged. 4. Make the accepted records and their data durable. 5. Write what
 * the log holds of the data file, but for blocks that were given back later: others may have written there. 6. Apply, in slices
 * by key. 7. In the last transaction, move the position behind everything that is in the files.
 *
 * Why a data write that was acknowledged never fails in step 3, although its block may have been freed and written
 * again since: a block is reused only after `Umem.sealed`, which resolves when a record is durable that says "all
 * up to the batch that freed the block is durable". The block's old record comes before that batch, so it is below
 * the highest number of step 2, and is not verified.
 *
 * `deferral` judges an error of steps 6 and 7: if it returns a reason, those steps are left to the caller.
 */
export async function recover(
  store: LmdbStore,
  files: readonly [LogFile, LogFile],
  dataFile: UmemDataFile | undefined,
  deferral: (error: unknown) => DaosError | undefined = () => undefined,
): Promise<Recovered> {
  const started = performance.now();
  const begin = positionRead(store);
  const { records, logBytes, isCut, verified } = await scanLog(store, files, begin, dataFile);
  if (records > 0) await makeDurable(files, verified, dataFile);
  const { newest, entries } = await collect(files, begin, records, dataFile);
  assert(records > 0 || (verified.length === 0 && entries === 0), 'a recovery applies only what it has made durable');
  const position = { generation: generationAfterRecovery(begin.generation), sequence: sequenceAfter(begin.sequence, records) };
  const rest = await apply(store, newest, position, deferral);
  const event = { type: 'replayed', records, entries, logBytes, isCut, ms: performance.now() - started } as const;
  return { position, event, ...rest };
}

/** Steps 1 to 3 of `recover`, which change nothing. */
export async function checkRecovery(
  store: LmdbStore,
  files: readonly [LogFile, LogFile],
  dataFile: UmemDataFile | undefined,
): Promise<void> {
  await scanLog(store, files, positionRead(store), dataFile);
}

/** DER_CSUM if the log lacks a record that was durable. Changes nothing. */
export async function checkLog(store: LmdbStore, files: readonly [LogFile, LogFile]): Promise<void> {
  const records = recordsFrom(files, positionRead(store));
  while (!(await records.next()).done);
}

async function scanLog(
  store: LmdbStore,
  files: readonly [LogFile, LogFile],
  begin: LogPosition,
  dataFile: UmemDataFile | undefined,
): Promise<LogScan> {
  let records = 0;
  let logBytes = 0;
  let durable = sequenceAfter(begin.sequence, -1);
  /** Data of records that may be unacknowledged, with the log's extent before each. */
  let unverified: { readonly sequence: number; readonly data: readonly DataSum[]; readonly before: Omit<LogScan, 'verified'> }[] = [];
  const generationKey = dataFile?.generationKey;
  const stored = generationKey && store.getBinaryFast(generationKey);
  let generation = stored && ownCopy(stored.subarray(0, stored.length));
  for await (const record of recordsFrom(files, begin)) {
    // also of a record that is cut off below: the data file had a generation before it was logged
    if (generationKey) generation = lastValueIn(record, generationKey) ?? generation;
    // the reader ends at damage, so no content of the files can fail this
    assert(record.sequence === sequenceAfter(begin.sequence, records), 'records are replayed in sequence, without a gap');
    if (record.durable !== undefined && sequenceDistance(durable, record.durable) > 0) {
      const { durable: known } = record;
      durable = known;
      unverified = unverified.filter(({ sequence }) => sequenceDistance(known, sequence) > 0);
    }
    if (record.data.length > 0 && !dataFile?.isLost) {
      unverified.push({ sequence: record.sequence, data: record.data, before: { records, logBytes, isCut: true } });
    }
    records++;
    logBytes += record.bytes;
  }
  dataFile?.checkGeneration?.(generation, records > 0);
  const verified: DataSum[] = [];
  for (const { data, before } of unverified) {
    for (const sum of data) if (!(await hasArrived(sum, dataFile))) return { ...before, verified };
    for (const sum of data) verified.push(sum);
  }
  return { records, logBytes, isCut: false, verified };
}

function lastValueIn({ ops }: LogRecord, key: IndexKey): Uint8Array | undefined {
  let last: Uint8Array | undefined;
  replayOps(ops, (bytes, value) => {
    if (value && bytes.length === key.length && bytes.every((byte, at) => byte === key.bytes[at])) last = ownCopy(value);
  });
  return last;
}

/**
 * What a killed process has written may be in the page cache only: reads return it, a power loss discards it. The index must not
 * refer to such data, and a partly applied log must be complete for the next recovery. The data is written again, because after a
 * failed flush the kernel keeps the pages but considers them clean.
 */
async function makeDurable(files: readonly LogFile[], verified: readonly DataSum[], dataFile: UmemDataFile | undefined): Promise<void> {
  for (const file of files) await file.sync();
  if (verified.length === 0) return;
  const file = needed(dataFile);
  for (const { offset, bytes } of verified) await file.write(offset, [await file.read(offset, bytes)]);
  await file.flush();
}

async function hasArrived({ offset, bytes, crc }: DataSum, dataFile: UmemDataFile | undefined): Promise<boolean> {
  const data = await needed(dataFile).read(offset, bytes);
  return data.length === bytes && crc32c(data) === crc >>> 0;
}

function needed(dataFile: UmemDataFile | undefined): UmemDataFile {
  if (!dataFile) throw new DaosError('INVAL', 'the log refers to data writes: opening the index requires the data file');
  return dataFile;
}

/** Writes the data of the records, and returns what they leave of each key and how many modifications they have. */
async function collect(
  files: readonly [LogFile, LogFile],
  begin: LogPosition,
  count: number,
  dataFile: UmemDataFile | undefined,
): Promise<{ readonly newest: Overlay; readonly entries: number }> {
  let modifications = 0;
  const newest = new Overlay();
  const logged: LoggedData = new Map();
  const key = new IndexKey();
  for await (const { ops } of firstRecords(files, begin, count)) {
    replayOps(ops, (bytes, value) => {
      modifications++;
      if (bytes[0] !== Space.LOGGED_DATA) newest.put(key.assign(bytes), value);
      else if (value) logged.set(dataOffset(bytes), modifications);
      else logged.delete(dataOffset(bytes));
    });
  }
  if (logged.size > 0) await writeData(firstRecords(files, begin, count), logged, needed(dataFile));
  return { newest, entries: modifications };
}

/**
 * Puts the entries in the order of their keys: LMDB writes every page once, where in the order of the log most of its pages would be
 * written many times. Returns what is not applied, and why.
 */
async function apply(
  store: LmdbStore,
  newest: Overlay,
  position: LogPosition,
  deferral: (error: unknown) => DaosError | undefined,
): Promise<Pick<Recovered, 'unapplied' | 'deferred'>> {
  try {
    await writeReplayed(store, newest);
    store.transactionSync(() => positionReplace(store, position));
    return {};
  } catch (error) {
    if (isDaosError(error, 'CSUM')) return { unapplied: newest };
    const reason = deferral(error);
    if (!reason) throw error;
    return { deferred: { overlay: newest, error: reason } };
  }
}

/** By byte offset in the data file: which modification of the log holds what belongs there. */
type LoggedData = Map<number, number>;

/** Writes the data that counts; it is durable when this resolves. */
async function writeData(records: AsyncIterable<LogRecord>, logged: LoggedData, dataFile: UmemDataFile): Promise<void> {
  let modifications = 0;
  for await (const { ops } of records) {
    const writes: Promise<void>[] = [];
    replayOps(ops, (bytes, value) => {
      modifications++;
      if (bytes[0] !== Space.LOGGED_DATA || !value) return;
      const offset = dataOffset(bytes);
      if (logged.get(offset) === modifications) writes.push(dataFile.write(offset, [value]));
    });
    await Promise.all(writes);
  }
  await dataFile.flush();
}

function dataOffset(key: Uint8Array): number {
  const view = viewOf(key);
  return view.getUint16(1) * 0x1_0000_0000 + view.getUint32(3);
}

/** So many records that were found before. */
async function* firstRecords(files: readonly [LogFile, LogFile], begin: LogPosition, count: number): AsyncGenerator<LogRecord> {
  let left = count;
  if (left === 0) return;
  for await (const record of recordsFrom(files, begin)) {
    yield record;
    if (--left === 0) return;
  }
  throw new DaosError('NVME_IO', 'the log changed between two reads');
}

/**
 * Intact records from a position on; a checkpoint that was under way had moved on to the next generation. They end at a torn record, or
 * with DER_CSUM at one that a later record knows to have been durable.
 */
async function* recordsFrom(files: readonly [LogFile, LogFile], begin: LogPosition): AsyncGenerator<LogRecord> {
  let { sequence } = begin;
  const parts = [begin.generation, sequenceAfter(begin.generation, 1)].map((generation) => ({
    generation,
    file: files[(generation % 2) as 0 | 1],
    intactBytes: 0,
  }));
  for (const part of parts) {
    for await (const record of readRecords(part.file, { generation: part.generation, sequence })) {
      yield record;
      sequence = sequenceAfter(sequence, 1);
      part.intactBytes += record.bytes;
    }
  }
  // a value could imitate the later record
  if (!isSecret(begin.generation)) return;
  for (const { file, generation, intactBytes } of parts) {
    if (!(await isKnownDurable(file, intactBytes, { generation, sequence }))) continue;
    const ends = parts.map((part) => `log.${part.generation % 2} to ${part.intactBytes}`).join(' and ');
    throw new DaosError('CSUM', `the log is corrupt at record ${sequence}; truncating ${ends} bytes gives up the writes from there on`);
  }
}
