import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { JOB_IDS } from '../src/mount/job.js';
import { CHECKOUT } from '../src/release/conditions.js';
import { headline } from '../src/release/headline.js';
import { renderPages } from '../src/release/pages.js';
import { measureRepeats } from '../src/release/repeats.js';
import { loadResults, saveResult, type PartResult, type Results, type Sample } from '../src/release/results.js';
import { performanceBlocks } from '../src/release/tables.js';

const PAGE = 'docs/operations/performance.md';
const rounds = (id: string, system: string, ...values: number[]): Sample[] =>
  values.map((value, round) => ({ id, name: id, system, round, value }));
const part = (...samples: Sample[][]): PartResult => ({
  version: '1.0.0',
  commit: 'abc',
  host: 'host',
  peer: '',
  settings: '--scale 1',
  busyCores: 0,
  seconds: 1,
  samples: samples.flat(),
});
const RESULTS = {
  default: part(...JOB_IDS.map((id) => (id === 'prm' ? rounds(id, 'default', 8, 16, 16) : rounds(id, 'default', 8, 1, 3)))),
  cephfs: part(...JOB_IDS.map((id) => rounds(id, 'cephfs', 4, 4, 4))),
  aggregation: part(
    rounds('rate', 'alone', 10, 10),
    rounds('rate', 'beside', 5, 9),
    rounds('p99', 'alone', 2, 2),
    rounds('p99', 'beside', 1, 6),
  ),
};

describe('release_perf', () => {
  let dir: string;
  beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'release-'))));
  afterEach(() => rmSync(dir, { recursive: true }));

  it('separates the first round from the mean of the others, and marks losses', () => {
    const blocks = performanceBlocks(RESULTS);
    expect(blocks['mount-warm']).toContain('| tar | 2 |  | 4 | 2.00 | n/a | n/a | n/a |');
    expect(blocks['mount-new']).toContain('| tar | 8 |  | 4 | **0.50** | n/a | n/a | n/a |');
    expect(blocks['aggregation']).toContain(
      '| rate | 9 | 10 | **0.90** | n/a | 5 | 10 | **0.50** | n/a |\n| p99 | 6 | 2 | **3.00** | n/a | 1 | 2 | 0.50 | n/a |',
    );
    expect(blocks['s3']).toBe('Not measured yet.');
  });

  it('puts the geometric mean and the worst job into the headline', () => {
    expect(headline(RESULTS, 'en')).toMatch(/at once \| 1\.59 \|.*\n.*worst job \| \*\*0\.25\*\* \|/);
    expect(performanceBlocks(RESULTS)['mount-warm']).toContain('| *Jobs won, of 24* |  |  |  | 23 |');
  });

  it.each([
    [[8, 18], '1.20 (tie) | 50 %'],
    [[5, 12.8], '0.80 (tie) | 60 %'],
    [[16, 25], '2.00 | 25 %'],
    [[4, 6.25], '**0.50** | 25 %'],
  ])('compares %j with 10 as %s, while the host doubles its speed', (own, cells) => {
    const inRepeat = (system: string, values: number[]) =>
      values.flatMap((value, repeat) => rounds('job', system, 1, value * 2 ** repeat).map((sample) => ({ ...sample, repeat })));
    expect(performanceBlocks({ s3: part(inRepeat('daos', own), inRepeat('minio', [10, 10])) })['s3']).toContain(`| ${cells} |`);
  });

  it('reverses every other repeat, and keeps the repeats of a part until it fails', async () => {
    const [order, saved]: [string[], Results] = [[], {}];
    const failed = await measureRepeats({
      parts: ['default', 'cephfs', 's3'],
      repeats: 3,
      signal: new AbortController().signal,
      measure: async (name, isReversed) => {
        order.push(`${name}${isReversed ? '<' : '>'}`);
        if (name === 's3' && isReversed) throw new Error('no server');
        return part(rounds('job', name, 1));
      },
      save: (name, result) => void (saved[name] = result),
      warn: () => undefined,
    });
    expect([order.join(' '), failed]).toEqual(['default> cephfs> s3> s3< cephfs< default< default> cephfs>', ['s3']]);
    expect([saved.default?.samples.map(({ repeat }) => repeat), saved.s3?.repeats]).toEqual([[0, 1, 2], 1]);
  });

  it('replaces only the generated blocks of the pages, and rejects a block without an end', () => {
    for (const page of [PAGE, 'README.md', 'README.zh-CN.md']) cpSync(join(CHECKOUT, page), join(dir, page));
    const empty = renderPages(dir, {});
    for (const { path, text } of renderPages(dir, RESULTS)) {
      expect(text).toContain('| 1.59 |');
      writeFileSync(path, text);
    }
    expect(renderPages(dir, {})).toEqual(empty);
    writeFileSync(join(dir, PAGE), readFileSync(join(dir, PAGE), 'utf8').replace('<!-- end -->', ''));
    expect(() => renderPages(dir, {})).toThrow('lacks the lines <!-- release_perf: conditions -->');
  });

  it.each(['settings', 'host', 'version'])('compares no mounts that differ in their %s, until one is measured again', (field) => {
    saveResult(dir, 'default', RESULTS.default);
    saveResult(dir, 'cephfs', { ...RESULTS.cephfs, [field]: 'other' });
    expect(() => loadResults(dir)).toThrow(`differ in their ${field}`);
    saveResult(dir, 'cephfs', RESULTS.cephfs);
    expect(loadResults(dir)).toEqual({ default: RESULTS.default, cephfs: RESULTS.cephfs });
  });

  it('names a damaged result', () => {
    writeFileSync(join(dir, 's3.json'), '{}');
    expect(() => loadResults(dir)).toThrow('s3.json is not a result');
  });
});
