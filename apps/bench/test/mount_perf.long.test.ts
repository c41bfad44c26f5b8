import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { JOB_IDS } from '../src/mount/job.js';
import { isInstalled } from '../src/measure/program.js';
import { bestOf } from '../src/mount/results.js';
import { writeSourceTree } from '../src/mount/source_tree.js';

const MOUNT_PERF = fileURLToPath(new URL('../../bin/mount_perf.mjs', import.meta.url));
const SMALL = ['--files', '12', '--file-mib', '1', '--reads', '10'];
const OK = { status: 'ok', seconds: expect.any(Number), cpu_seconds: expect.any(Number) };
const itIf = (isPossible: boolean) => (isPossible ? it : it.skip);

describe('mount_perf', () => {
  let dir: string;
  beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), 'daos-m-'))));
  afterEach(() => rmSync(dir, { recursive: true }));

  const run = (args: string[], env = {}) =>
    spawnSync(process.execPath, [MOUNT_PERF, '--dir', dir, ...SMALL, ...args], { encoding: 'utf8', env: { ...process.env, ...env } });
  const parse = (stdout: string) =>
    stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  /** An environment whose only programs are `sh`, `sync` and the given scripts. */
  const withPrograms = (scripts: Record<string, string>) => {
    const bin = join(dir, 'bin');
    mkdirSync(bin);
    for (const name of ['sh', 'sync']) symlinkSync(`/bin/${name}`, join(bin, name));
    for (const [name, script] of Object.entries(scripts)) writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    return { PATH: bin };
  };

  itIf(['git', 'sqlite3', 'fio'].every(isInstalled))('runs every job in a named directory, and leaves only what was there', () => {
    const other = join(dir, 'other');
    mkdirSync(join(other, 'tree'), { recursive: true });
    const { status, stdout } = run(['--json', '--places', 'local', '--jobs', JOB_IDS.join(','), other, '--second', other], {
      GIT_INDEX_FILE: join(other, 'index'),
    });
    expect(parse(stdout)).toMatchObject(
      JOB_IDS.flatMap((job) =>
        ['local disk', other].map((place) =>
          job.endsWith('2') && place !== other ? { job, place, status: 'skipped' } : { ...OK, job, place, dfuse_peak_mb: null },
        ),
      ),
    );
    expect(status).toBe(0);
    expect(readdirSync(dir, { recursive: true })).toEqual(['other', 'other/tree']);
  });

  itIf(existsSync('/dev/fuse') && isInstalled('fusermount3'))('measures a mount of a replicated container, and removes its system', () => {
    const { status, stdout } = run(['--json', '--places', 'dfuse,async', '--jobs', 'diff,diff2', '--rd-fac', '1', '--targets', '1']);
    expect(parse(stdout)).toMatchObject(
      ['diff', 'diff2'].flatMap((job) =>
        ['dfuse', 'dfuse --async'].map((place) => ({ ...OK, job, place, dfuse_peak_mb: expect.any(Number) })),
      ),
    );
    expect(status).toBe(0);
    expect(readdirSync(dir)).toEqual([]);
  });

  it('runs the job of a second client in the second mount', () => {
    mkdirSync(join(dir, 'unrelated'));
    const { stdout } = run(['--json', '--places', 'local', '--jobs', 'ls2', dir, '--second', join(dir, 'unrelated')]);
    expect(parse(stdout)).toMatchObject([{ status: 'skipped' }, { status: 'failed' }]);
  });

  it('runs the job that a chosen job depends on, without reporting it', () => {
    const { stdout } = run(['--json', '--places', 'local', '--jobs', 'diff', '--rounds', '2']);
    expect(parse(stdout)).toMatchObject([{ job: 'diff', place: 'local disk', status: 'ok' }]);
  });

  it('reports a job whose program is missing as skipped, and runs the others', () => {
    const { status, stdout } = run(['--places', 'local', '--jobs', 'ls,append,sqlite'], withPrograms({ ls: 'exit 0' }));
    expect(stdout).toMatch(/ls -lR .* skipped: needs job tar: tar is not installed/);
    expect(stdout).toMatch(/2,000 appends .* local disk .* \d+\.\d\d .* \d+\.\d\d/);
    expect(stdout).toMatch(/SQLite, 300 commits .* skipped: sqlite3 is not installed/);
    expect(status).toBe(0);
  });

  it('reports no time for a job that fails or times out, and exits with 1', () => {
    const env = withPrograms({ sqlite3: 'exec /bin/sleep 600', fio: 'echo disk full >&2; exit 3' });
    const { status, stdout } = run(['--json', '--places', 'local', '--jobs', 'sqlite,read', '--timeout', '2'], env);
    const failed = { name: expect.any(String), place: 'local disk', status: 'failed' };
    expect(parse(stdout)).toEqual([
      { ...failed, job: 'sqlite', reason: 'sqlite3 did not finish within 2 s; raise --timeout' },
      { ...failed, job: 'read', reason: 'needs job write: fio ended with 3: disk full' },
    ]);
    expect(status).toBe(1);
  });

  it.each([
    [['--jobs', 'tar,untar'], '"untar" is not one of tar, ls'],
    [['--second', '.'], '--second names more directories'],
    [['--rd-fac', '5'], 'expected at most 4'],
    [[MOUNT_PERF], 'mount_perf.mjs is not a directory'],
  ])('rejects bad arguments before it runs anything (%#)', (args, message) => {
    expect(run(args)).toMatchObject({ status: 1, stdout: '', stderr: expect.stringContaining(message) });
  });

  it('takes the time of the fastest round and the memory of the largest, and does not hide a failed round', () => {
    const fast = { status: 'ok', seconds: 1, cpuSeconds: 3, peakRssBytes: 10 } as const;
    const slow = { status: 'ok', seconds: 2, cpuSeconds: 2, peakRssBytes: 20 } as const;
    const failed = { status: 'failed', reason: 'EIO' } as const;
    expect(bestOf(bestOf(slow, fast), slow)).toEqual({ ...fast, peakRssBytes: 20 });
    expect([bestOf(fast, failed), bestOf(failed, fast)]).toEqual([failed, failed]);
  });

  it('generates the same source tree every time', () => {
    const [first, second] = ['a', 'b'].map((name) => {
      writeSourceTree(join(dir, name), 25);
      const paths = readdirSync(join(dir, name), { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.txt'));
      return paths.sort().map((path) => readFileSync(join(dir, name, path), 'utf8'));
    });
    expect(new Set(first).size).toBe(25);
    expect(second).toEqual(first);
  });
});
