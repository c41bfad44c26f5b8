import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';

import { isDaosError, uuidFromBytes } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { forSeeds, seedsOf } from '@daos/gurt/testing';

import { ByteBudget } from '../src/byte_budget.js';
import { archiveWriter, readArchive } from '../src/format/format.js';
import { recordCount, type ArchiveRecord } from '../src/records.js';

const PREAMBLE_BYTES = 16;
const DIGEST_BYTES = 32;
const SEEDS = seedsOf('format', 40);

function randomRecords(random: Random): ArchiveRecord[] {
  const some = <T>(most: number, make: () => T): T[] => Array.from({ length: random.below(most + 1) }, make);
  const u64 = () => random.bytes(8).readBigUInt64LE() >> BigInt(random.below(64));
  const time = () => random.bytes(8).readBigInt64LE() * 1_000_000_000n + BigInt(random.below(1e9));
  const oid = () => ({ hi: u64(), lo: u64() });
  const bytes = () => random.bytes(random.below(20) === 0 ? 300_000 : random.below(100));
  const key = () => ({ oid: oid(), dkey: random.bytes(1 + random.below(20)), akey: random.bytes(1 + random.below(20)) });
  const value = (): ArchiveRecord => {
    if (random.below(2) === 0) return { kind: 'single', ...key(), data: bytes() };
    const recxs = some(4, () => ({ idx: u64(), nr: BigInt(1 + random.below(30)) }));
    const recordSize = 1 + random.below(9);
    return { kind: 'extents', ...key(), recordSize, recxs, data: random.bytes(Number(recordCount(recxs)) * recordSize) };
  };
  const props = { alloc_oid: u64(), owner: 'zoë@', acl: some(2, () => 'A::OWNER@:rw') };
  const text = () => random.bytes(6).toString('hex');
  const lineage = () => ({
    lineage: { id: text(), baseId: some(1, text)[0], omitsOrphans: random.below(2) === 0, hold: some(1, text)[0] },
  });
  const entry = () => ({ name: random.bytes(9), oid: oid(), mtimeNs: time(), ctimeNs: time() });
  return [
    {
      kind: 'container',
      uuid: uuidFromBytes(random.bytes(16)),
      label: some(1, () => 'home')[0],
      snapshot: some(1, u64)[0],
      props,
      ...some(1, () => ({ chain: { since: some(1, u64)[0], isKept: random.below(2) === 0, ...some(1, lineage)[0] } }))[0],
    },
    ...some(2, (): ArchiveRecord => ({ kind: 'attribute', name: `名${random.below(9)}`, data: bytes() })),
    ...some(2, (): ArchiveRecord => ({ kind: 'punch', oid: oid(), dkey: some(1, key)[0]?.dkey, isLive: random.below(2) === 0 })),
    ...some(8, value),
    ...some(2, (): ArchiveRecord => ({ kind: 'epochs', objects: some(3, () => ({ oid: oid(), epoch: u64() })) })),
    ...some(2, (): ArchiveRecord => ({ kind: 'times', directory: oid(), entries: some(3, entry) })),
    { kind: 'end', objects: random.below(1000), bytes: random.below(2 ** 32) * 1000 },
  ];
}

async function write(records: readonly ArchiveRecord[]): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  const sink = archiveWriter(async (bytes) => void parts.push(bytes));
  await Promise.all(records.map(sink));
  return Buffer.concat(parts);
}

async function read(archive: Buffer, random = seededRandom(1)): Promise<{ records: ArchiveRecord[]; error?: string }> {
  async function* chunks() {
    for (let at = 0; at < archive.length;) yield archive.subarray(at, (at += random.below(random.below(2) === 0 ? 10 : 100_000)));
  }
  const records: ArchiveRecord[] = [];
  try {
    await readArchive(chunks(), async (record) => void records.push(record));
    return { records };
  } catch (error) {
    if (!isDaosError(error, 'DF_INVAL', 'DF_INCOMPT', 'CSUM')) throw error;
    return { records, error: error.message };
  }
}

/** Comparable much faster than buffers are. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex');
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, plain(member)]));
}

/** Splits and joins frames as the format's documentation describes them. */
function framesOf(archive: Buffer): Buffer[] {
  const frames: Buffer[] = [];
  for (let at = PREAMBLE_BYTES; at < archive.length;) {
    frames.push(archive.subarray(at, (at += 9 + archive.readUInt32LE(at + 1) + archive.readUInt32LE(at + 5) + DIGEST_BYTES)));
  }
  return frames;
}

function withValidDigests(preamble: Buffer, frames: readonly Buffer[]): Buffer {
  let digest = createHash('sha256').update(preamble).digest();
  const sealed = frames.flatMap((frame) => {
    const content = frame.subarray(0, -DIGEST_BYTES);
    digest = createHash('sha256').update(digest).update(content).digest();
    return [content, digest];
  });
  return Buffer.concat([preamble, ...sealed]);
}

function flipped(bytes: Buffer, at: number, random: Random): Buffer {
  const copy = Buffer.from(bytes);
  copy.writeUInt8(copy.readUInt8(at) ^ (1 << random.below(8)), at);
  return copy;
}

describe('an archive', () => {
  it('returns the records that were written, however its bytes arrive', () =>
    forSeeds(SEEDS, async (seed) => {
      const random = seededRandom(seed);
      const records = randomRecords(random);
      expect(plain(await read(await write(records), random))).toEqual(plain({ records }));
    }));

  it('is refused after any damage, having yielded only original records and no end', () =>
    forSeeds(SEEDS, async (seed) => {
      const random = seededRandom(seed);
      const records = randomRecords(random);
      const archive = await write(records);
      const frames = framesOf(archive);
      const joined = (parts: Buffer[]) => Buffer.concat([archive.subarray(0, PREAMBLE_BYTES), ...parts]);
      const i = random.below(frames.length - 1);
      const [frame, next] = frames.slice(i) as [Buffer, Buffer];
      const damaged = [
        archive.subarray(0, random.below(archive.length)),
        joined(frames.slice(0, i + 1)),
        Buffer.concat([archive, random.bytes(1)]),
        flipped(archive, random.below(archive.length), random),
        flipped(archive, random.below(PREAMBLE_BYTES), random),
        joined(frames.with(i, flipped(frame, random.below(9), random))),
        joined(frames.toSpliced(i, 1)),
        joined(frames.toSpliced(i, 0, frame)),
        joined(frames.toSpliced(i, 2, next, frame)),
      ];
      for (const bytes of damaged) {
        const found = await read(bytes, random);
        expect(found.error).toBeDefined();
        expect(found.records.length).toBeLessThan(records.length);
        expect(plain(found.records)).toEqual(plain(records.slice(0, found.records.length)));
      }
    }));

  it('with valid checksums and arbitrary bodies is parsed or refused as malformed', async () => {
    let refused = 0;
    await forSeeds(SEEDS, async (seed) => {
      const random = seededRandom(seed);
      const archive = await write(randomRecords(random));
      const frames = framesOf(archive);
      for (const [i, frame] of frames.entries()) {
        const changed = flipped(frame, random.below(4) === 0 ? 0 : 9 + random.below(frame.readUInt32LE(1)), random);
        const { records, error } = await read(withValidDigests(archive.subarray(0, PREAMBLE_BYTES), frames.with(i, changed)), random);
        expect(error ?? records.at(-1)?.kind).toMatch(/is malformed at byte|^end$/);
        if (error !== undefined) refused++;
      }
    });
    expect(refused).toBeGreaterThan(0);
  });

  it('is refused when its records are out of order, or data has the wrong length', async () => {
    const records = randomRecords(seededRandom(1));
    const [container, end] = [records[0], records.at(-1)] as [ArchiveRecord, ArchiveRecord];
    const key = { oid: { hi: 1n, lo: 1n }, dkey: Buffer.of(1), akey: Buffer.of(1) };
    const short: ArchiveRecord = { kind: 'extents', ...key, recordSize: 2, recxs: [{ idx: 0n, nr: 2n }], data: Buffer.alloc(3) };
    const times: ArchiveRecord = { kind: 'times', directory: key.oid, entries: [] };
    for (const wrong of [[end], [container, container, end], [container, times, { ...short, data: Buffer.alloc(4) }, end]]) {
      expect((await read(await write(wrong))).error).toContain('out of order');
    }
    expect((await read(await write([container, short, end]))).error).toContain('3 bytes of data, expected 4');
  });

  it('is told from other files, and from later versions', async () => {
    const later = await write(randomRecords(seededRandom(1)));
    later.writeUInt32LE(4, 12);
    expect((await read(later)).error).toContain('the archive has version 4');
    expect((await read(Buffer.from('text'))).error).toContain('not a container archive');
    expect((await read(Buffer.alloc(0))).error).toContain('the archive is empty');
  });

  // Never regenerate the sample: it stands for the archives that users keep. tests/test/backup.long.test.ts restores it.
  it('of version 1 is still read, and written the same way', async () => {
    const archive = readFileSync(new URL('../../test/frozen/version1.daosarc', import.meta.url));
    const { records, error } = await read(archive);
    expect(error).toBeUndefined();
    expect(new Set(records.map(({ kind }) => kind))).toEqual(new Set(['container', 'attribute', 'single', 'extents', 'times', 'end']));
    expect(records[0]).toMatchObject({ label: 'frozen', props: { layout_type: 1n, cksum: 3n, acl: ['A::OWNER@:rwdtTaAo', 'A::bob@:rt'] } });
    expect(plain(records[1])).toEqual(plain({ kind: 'attribute', name: 'project', data: Buffer.from('apollo') }));
    expect((await write(records)).equals(archive)).toBe(true);
  });

  it.each(['version2', 'version2_increment', 'version3', 'version3_increment'])(
    '%s is still read, and written the same way',
    async (name) => {
      const archive = readFileSync(new URL(`../../test/frozen/${name}.daosarc`, import.meta.url));
      const { records } = await read(archive);
      expect(records[0]).toMatchObject({ label: 'frozen', chain: { isKept: true } });
      expect((await write(records)).equals(archive)).toBe(true);
    },
  );
});

it('a byte budget admits callers in order, and one that exceeds it alone', async () => {
  const budget = new ByteBudget(10);
  const admitted: number[] = [];
  for (const bytes of [6, 4, 50, 1]) void budget.acquire(bytes).then(() => admitted.push(bytes));
  const after = async (released: number) => {
    budget.release(released);
    await new Promise((resolve) => setImmediate(resolve));
    return [...admitted];
  };
  expect([await after(6), await after(4), await after(50)]).toEqual([
    [6, 4],
    [6, 4, 50],
    [6, 4, 50, 1],
  ]);
});
