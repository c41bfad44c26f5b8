import { seededRandom } from '@daos/gurt';

import { openLmdb } from '../../../src/umem/lmdb_store.js';
import { LogBuffer } from '../../../src/umem/log/log_buffer.js';
import { positionRead, positionReplace, type LogPosition } from '../../../src/umem/log/log_position.js';
import { RECORD_HEADER_BYTES, SECTOR_BYTES } from '../../../src/umem/log/log_record.js';
import { MIB } from '../../fixture.js';
import { TestUmem, keyOf } from '../umem_fixture.js';

/** Per file; a sector each. */
const RECORDS = 6;
const CORRUPT = { der: 'CSUM', message: expect.stringContaining('the log is corrupt') as unknown };

const random = seededRandom(1);
let test: TestUmem;

beforeEach(async () => {
  test = await TestUmem.create();
  await test.umem.close();
});

afterEach(() => test.destroy());

/** The position of the closed index, after it was replaced with `next`. */
async function position(next?: LogPosition): Promise<LogPosition> {
  const store = openLmdb(test.paths.index, 2 ** 30);
  if (next) store.transactionSync(() => positionReplace(store, next));
  const stored = positionRead(store);
  await store.close();
  return stored;
}

/** A record that says that all before it are durable. */
function record(generation: number, sequence: number, value = Buffer.from(`value ${sequence}`)): Buffer {
  const log = new LogBuffer();
  log.put(keyOf('key'), value);
  return Buffer.from(log.buffer.subarray(0, log.seal({ generation, sequence, durable: sequence - 1 })));
}

function overwrite(generation: number, sector: number, bytes: Uint8Array): void {
  test.disk.overwrite(`log.${generation % 2}`, sector * SECTOR_BYTES, bytes);
}

/** Leaves records in one file, or in both as a crash during a checkpoint does. Returns the first generation. */
async function fill(files: number): Promise<number> {
  const { generation, sequence } = await position();
  for (let i = 0; i < files * RECORDS; i++) {
    const own = generation + Math.floor(i / RECORDS);
    overwrite(own, i % RECORDS, record(own, sequence + i));
  }
  return generation;
}

describe.each([
  ['zeros', () => 0],
  ['garbage', () => random.below(256)],
])('a log with sectors of %s', (_, byte) => {
  const damage = (sectors: number): Uint8Array => Uint8Array.from({ length: sectors * SECTOR_BYTES }, () => byte());

  it.each([
    { where: 'its first record', files: 1, file: 0, sector: 0, sectors: 1 },
    { where: 'a record in the middle', files: 1, file: 0, sector: 2, sectors: 1 },
    { where: 'all records but the last', files: 1, file: 0, sector: 0, sectors: RECORDS - 1 },
    { where: 'the last records of the first file', files: 2, file: 0, sector: RECORDS - 3, sectors: 3 },
    { where: 'the whole first file', files: 2, file: 0, sector: 0, sectors: RECORDS },
    { where: 'the first record of the second file', files: 2, file: 1, sector: 0, sectors: 1 },
  ])('in place of $where is refused', async ({ files, file, sector, sectors }) => {
    overwrite((await fill(files)) + file, sector, damage(sectors));
    await expect(test.open()).rejects.toMatchObject(CORRUPT);
  });

  it.each([
    { where: 'the header', sector: 0, sectors: 1 },
    { where: 'the value', sector: 100, sectors: 1 },
    { where: 'all', sector: 0, sectors: (3 * MIB) / SECTOR_BYTES },
  ])('in $where of a record of 3 MiB is refused', async ({ sector, sectors }) => {
    const { generation, sequence } = await position();
    overwrite(generation, 0, Buffer.concat([record(generation, sequence, Buffer.alloc(3 * MIB, 'x')), record(generation, sequence + 1)]));
    overwrite(generation, sector, damage(sectors));
    await expect(test.open()).rejects.toMatchObject(CORRUPT);
  });

  it('in place of its last record, which may be torn, opens with those before', async () => {
    overwrite((await fill(2)) + 1, RECORDS - 1, damage(1));
    await test.open();
    expect(test.events.at(-1)).toMatchObject({ type: 'replayed', records: 2 * RECORDS - 1 });
  });
});

describe('a log file that begins with another generation', () => {
  it('is refused if flipped bits have made it so', async () => {
    const generation = await fill(1);
    const first = Buffer.from(test.disk.bytes(`log.${generation % 2}`).subarray(0, SECTOR_BYTES));
    first.writeUInt32LE(generation - 2, 8);
    overwrite(generation, 0, first);
    await expect(test.open()).rejects.toMatchObject(CORRUPT);
  });

  it('is not searched if that record is intact', async () => {
    await fill(2);
    await (await test.open()).close();
    let bytesMax = 0;
    test.disk.onRead = (bytes) => (bytesMax = Math.max(bytesMax, bytes));
    await test.open();
    expect(bytesMax).toBe(16 * 1024);
  });
});

describe('a value that imitates records', () => {
  it('behind the end of the log does not refuse the open', async () => {
    const { sequence } = await position();
    // all generations that can be derived from the number of opens and checkpoints
    const forged = Array.from({ length: 16 }, (_, generation) => record(generation, sequence + 16));
    await test.open();
    // header, lengths and key come before the value
    const padding = Buffer.alloc(16 * SECTOR_BYTES - RECORD_HEADER_BYTES - 6 - keyOf('forged').length);
    test.umem.put(keyOf('forged'), Buffer.concat([padding, ...forged]));
    await test.umem.durable();
    expect(test.disk.bytes('log.1').indexOf(forged[0]!)).toBe(16 * SECTOR_BYTES);
    await test.crash();
    await test.open();
    test.put('key', 'acknowledged');
    await test.umem.durable();
    await test.crash();
    await test.open();
    expect(test.get('key')).toBe('acknowledged');
  });

  it('in the log of an older release, whose generation can be guessed, does not refuse the open', async () => {
    await position({ generation: 7, sequence: 1 });
    overwrite(7, 0, record(7, 1));
    overwrite(7, 5, record(7, 3));
    await test.open();
    expect(test.get('key')).toBe('value 1');
  });
});

describe('the generation of a log', () => {
  async function recovered(generation: number): Promise<number> {
    await position({ generation, sequence: 1 });
    await (await test.open()).close();
    return (await position()).generation;
  }

  it.each([7, 8, 2 ** 32 - 1])('becomes random after %i, and stays in its file', async (generation) => {
    const next = [await recovered(generation), await recovered(generation), await recovered(generation)];
    expect(new Set(next).size).toBeGreaterThan(1);
    expect(next.map((each) => each % 2)).toEqual(Array(3).fill(generation % 2));
  });

  it('only rises from then on, so that torn records never match', async () => {
    const generation = await recovered(7);
    expect(await recovered(generation)).toBe(generation + 2);
  });
});
