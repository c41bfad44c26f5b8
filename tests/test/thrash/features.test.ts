import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { seededRandom } from '@daos/gurt';

import { ABSENT } from '../../src/simulation/workloads/history/ledger.js';
import { Coverage } from '../../src/thrash/coverage.js';
import { generatePlan } from '../../src/thrash/generator.js';
import { Contents } from '../../src/thrash/model/contents.js';
import { DAY_MS, Expiry } from '../../src/thrash/model/expiry.js';
import { EXPIRING_FILES, HOT_FILES, LARGE_FILE, MOVED_FILES, bytesOf, treeWith, treeWithAll } from '../../src/thrash/model/files.js';
import { spotsIn } from '../../src/thrash/model/flips.js';
import { expectWholeDirectory } from '../../src/thrash/model/snapshots.js';
import { operationNamed } from '../../src/thrash/operations/index.js';
import { parseOptions } from '../../src/thrash/options.js';
import { dataFilesOf, flip, locate } from '../../src/thrash/system/bit_rot.js';

describe('the model of expiry', () => {
  const file = EXPIRING_FILES[0]!;
  let nowMs = 0;
  let contents: Contents;
  let expiry: Expiry;

  function write(atMs: number, stamp: number): void {
    nowMs = atMs;
    const succeeded = expiry.writing(file);
    contents.begin('a write', treeWith(file, stamp), { startMs: ++nowMs })('stored');
    succeeded();
  }

  function seeAbsent(atMs: number): void {
    contents.observe({ what: 'a read', files: treeWith(file, ABSENT), startMs: atMs, endMs: atMs });
    contents.verify();
  }

  beforeEach(() => {
    contents = new Contents(treeWith(file, ABSENT), () => nowMs);
    expiry = new Expiry(
      () => contents,
      () => nowMs,
    );
    write(10, 1);
  });

  it('lets a file vanish after a day, and not before', () => {
    seeAbsent(DAY_MS + 20);
    expect(() => seeAbsent(DAY_MS)).toThrow('instead of');
  });

  it('does not let the age of a file remove its successor', () => {
    write(DAY_MS, 2);
    expect(() => seeAbsent(DAY_MS + 20)).toThrow('instead of');
  });

  it('lets a file that a rollback has restored vanish at once', () => {
    expiry.rollingBack();
    expect(() => seeAbsent(20)).not.toThrow();
  });
});

it('a snapshot has all files of a renamed directory, or none', () => {
  for (const stamp of [7, ABSENT]) expectWholeDirectory('snap', treeWithAll(MOVED_FILES, stamp));
  const mixed = new Map([...treeWithAll(MOVED_FILES, 7), ...treeWith(MOVED_FILES[1]!, ABSENT)]);
  expect(() => expectWholeDirectory('snap', mixed)).toThrow('has a part of');
});

describe('flipped bits', () => {
  const spotsOf = (stamp: number) => spotsIn(treeWithAll([...HOT_FILES, LARGE_FILE], stamp), [HOT_FILES[0]!, LARGE_FILE], seededRandom(1));

  it('hit each MiB of a file once, and nothing that is absent or in the index', () => {
    expect(spotsOf(5).map(({ file, offset }) => `${file.path} ${offset >> 20}`)).toEqual(
      [0, 1, 2, 3, 4, 5, 6].map((i) => `large/file ${i}`),
    );
    expect(spotsOf(ABSENT)).toEqual([]);
  });

  it('change one bit of the chosen write, in a data file only', async () => {
    const disk = mkdtempSync(join(tmpdir(), 'daos-rot-'));
    try {
      const [path, { pattern, offset }] = [join(disk, 'pool/vos-0.data'), spotsOf(5)[2]!];
      const stored = Buffer.concat([bytesOf(LARGE_FILE, 4), bytesOf(LARGE_FILE, 5)]);
      mkdirSync(join(disk, 'pool'));
      for (const name of [path, join(disk, 'pool/wal')]) writeFileSync(name, stored);
      const location = { path, offset: LARGE_FILE.bytes + offset };
      expect(await locate(dataFilesOf(disk), [pattern])).toEqual([[location]]);
      expect([flip(location, pattern, 3), flip(location, pattern, 3)]).toEqual([true, false]);
      stored[location.offset]! ^= 8;
      expect(readFileSync(path).equals(stored)).toBe(true);
    } finally {
      rmSync(disk, { recursive: true });
    }
  });

  it('need checksums, redundancy, the verifier, and a round in which no rank fails', () => {
    const flipping = (lacksVerifier: boolean) =>
      Array.from({ length: 60 }, (_, seed) => generatePlan(seed, { coverage: new Coverage(), providers: ['ofi+tcp'], lacksVerifier }))
        .flatMap(({ configuration, rounds }) => rounds.map((steps) => ({ configuration, names: steps.map(({ operation }) => operation) })))
        .filter(({ names }) => names.includes('flipBits'));
    expect([flipping(true).length, flipping(false).length > 0]).toEqual([0, true]);
    for (const { configuration, names } of flipping(false)) {
      expect([configuration.hasChecksums, configuration.redundancy !== 'none']).toEqual([true, true]);
      expect(names.filter((name) => operationNamed(name).failsRank)).toEqual([]);
    }
    expect(() => parseOptions(['--with', 'flipBits,killHost'])).toThrow('exceed the redundancy');
  });
});
