import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IndexKey } from '../../../src/layout/index_key.js';
import { LogBuffer, replayOps } from '../../../src/umem/log/log_buffer.js';
import { NODE_LOG_FILES } from '../../../src/umem/log/log_files.js';
import { readRecords } from '../../../src/umem/log/log_reader.js';
import type { DataSum } from '../../../src/umem/log/log_record.js';
import { Wal } from '../../../src/umem/log/wal.js';
import { MIB } from '../../fixture.js';

/** A modification as a replay shows it: key and value; without one the key is removed. */
type Entry = readonly [key: string, value?: string];
interface Batch {
  readonly entries: readonly Entry[];
  readonly data?: readonly DataSum[];
}

let dir: string;
let path: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'vos-entries-'));
  path = join(dir, 'log');
  await Wal.create(NODE_LOG_FILES, path);
});

afterEach(() => rm(dir, { recursive: true, force: true }));

async function write(batches: readonly Batch[]): Promise<void> {
  const wal = await Wal.open(await NODE_LOG_FILES.open(path), 16 * MIB);
  wal.restart();
  const key = new IndexKey();
  for (const [i, { entries, data = [] }] of batches.entries()) {
    const record = new LogBuffer();
    for (const [name, value] of entries) {
      key.assign(Buffer.from(name));
      if (value === undefined) record.remove(key);
      else record.put(key, Buffer.from(`<${value}>`), 1, 1 + value.length);
    }
    for (const sum of data) record.dependsOn(sum);
    await wal.append(record.buffer, record.seal({ generation: 1, sequence: i + 1, durable: i }));
  }
  await wal.close();
}

async function replayed(): Promise<Batch[]> {
  const file = await NODE_LOG_FILES.open(path);
  const batches: Batch[] = [];
  for await (const { ops, data } of readRecords(file, { generation: 1, sequence: 1 })) {
    const entries: Entry[] = [];
    replayOps(ops, (key, value) => entries.push(value ? [String(key), String(value)] : [String(key)]));
    batches.push({ entries, ...(data.length > 0 ? { data } : {}) });
  }
  await file.close();
  return batches;
}

describe('a batch of the log', () => {
  it('with every kind of entry is replayed as it was, in order', async () => {
    const entries: Entry[] = [
      ['a', 'first'],
      ['b', ''],
      ['a', 'again'],
      ['a'],
      ['c', 'x'.repeat(70_000)],
      ['a', 'back'],
      ['k'.repeat(1200), 'long key'],
    ];
    const data = [
      { offset: 0, bytes: 4096, crc: 1 },
      { offset: 2 ** 40, bytes: 2 ** 31, crc: 0xffff_ffff },
    ];
    await write([{ entries, data }]);
    expect(await replayed()).toEqual([{ entries, data }]);
  });

  it('may have thousands of entries, and be one of hundreds', async () => {
    const large = { entries: Array.from({ length: 5000 }, (_, i): Entry => (i % 3 === 0 ? [`key ${i}`] : [`key ${i}`, `value ${i}`])) };
    const small = Array.from({ length: 300 }, (_, i) => ({ entries: [[`small ${i}`, `${i}`] as const] }));
    await write([...small, large, ...small]);
    expect(await replayed()).toEqual([...small, large, ...small]);
  });
});
