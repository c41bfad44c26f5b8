import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

import { until } from '@daos/gurt/testing';

import { isRunning, useJestIn } from './scratch_workspace.js';

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));
const COMMAND = join(ROOT, 'scripts', 'explore.mjs');

interface Suite {
  readonly name: string;
  readonly folder: string;
  readonly file: string;
}
interface Exploration {
  root: string;
  suites: readonly Suite[];
  firstSeed: number;
  endsAt: number;
  run: (suite: Suite, seed: number, seeds: number) => Promise<{ passed: boolean; output: string }>;
  print: (line: string) => void;
  signal?: AbortSignal;
  now: () => number;
}
type Explore = (options: Exploration) => Promise<{ rounds: number; seeds: number; failures: string[] }>;

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'explore-test-'));
});
afterEach(() => {
  rmSync(dir, { recursive: true });
});

describe('an exploration', () => {
  const MODEL = { name: 'tree/model', folder: 'packages/tree', file: 'model' };
  const LOG = { name: 'tree/log', folder: 'packages/tree', file: 'log' };
  const kept = (): unknown => JSON.parse(readFileSync(join(dir, 'packages/tree/test/seeds.json'), 'utf8'));

  /** For a simulated minute in which a seed takes a tenth of a second. `fails` sees the seeds of a run. */
  async function exploring(fails: (suite: Suite, seeds: readonly number[]) => boolean, signal?: AbortSignal) {
    const { explore } = (await import(join(ROOT, 'scripts/lib/explorer.mjs'))) as { explore: Explore };
    let nowMs = 0;
    const lines: string[] = [];
    const ran = new Map<Suite, number[]>([
      [MODEL, []],
      [LOG, []],
    ]);
    const result = await explore({
      root: dir,
      suites: [MODEL, LOG],
      firstSeed: 50,
      endsAt: 60_000,
      now: () => nowMs,
      print: (line) => lines.push(line),
      ...(signal && { signal }),
      run: (suite, seed, count) => {
        const seeds = Array.from({ length: count }, (_, i) => seed + i);
        nowMs += 100 * count;
        ran.get(suite)?.push(...seeds);
        return Promise.resolve({ passed: !fails(suite, seeds), output: 'starts\n  ● model › agrees\n  it does not' });
      },
    });
    return { ...result, lines, ran };
  }

  it('runs every suite with new seeds until the time is over, the more the faster they are', async () => {
    const { rounds, seeds, failures, ran, lines } = await exploring(() => false);
    expect(failures).toEqual([]);
    expect(lines).toHaveLength(rounds);
    expect(lines.slice(0, 3)).toEqual(['tree/model: seed 50, 0.1 s', 'tree/log: seed 50, 0.1 s', 'tree/model: seeds 51 to 54, 0.4 s']);
    expect(seeds).toBeGreaterThanOrEqual(600);
    expect(seeds).toBeLessThan(700);
    for (const list of ran.values()) expect(list).toEqual(Array.from(list, (_, i) => 50 + i));
  });

  it('finds each seed that fails, keeps it, and tells how to see it again', async () => {
    const { failures, lines } = await exploring((suite, seeds) => suite === MODEL && (seeds.includes(58) || seeds.includes(63)));
    const replay = (seed: number) => `DAOS_SEED=${seed} DAOS_SEEDS=1 npx jest 'packages/tree/dist/test/model(.long)?.test.js'`;
    expect(failures).toEqual([replay(58), replay(63)]);
    expect(kept()).toEqual({ model: [58, 63] });
    expect(lines).toContain(`FAILED tree/model at seed 58, now in packages/tree/test/seeds.json: ${replay(58)}`);
    expect(lines).toContain('  ● model › agrees\n  it does not');
  });

  it('names the seeds that fail only together, and keeps none', async () => {
    const { failures } = await exploring((suite, seeds) => suite === LOG && seeds.includes(58) && seeds.includes(63));
    expect(failures).toHaveLength(1);
    expect(failures[0]).toMatch(/DAOS_SEED=55 DAOS_SEEDS=16 npx jest 'packages\/tree\/dist\/test\/log/);
    expect(existsSync(join(dir, 'packages'))).toBe(false);
  });

  it('leaves out a suite that fails at any seed, and ends when none is left', async () => {
    expect((await exploring((suite) => suite === LOG)).failures).toHaveLength(5);
    expect(kept()).toEqual({ log: [50, 51, 52, 53, 54] });
    const { failures, seeds } = await exploring(() => true);
    expect(failures).toHaveLength(10);
    expect(seeds).toBeLessThan(20);
  });

  it('that is interrupted while it looks for a seed still tells where it is', async () => {
    const interruption = new AbortController();
    const { failures } = await exploring((_, seeds) => {
      if (!seeds.includes(58)) return false;
      if (seeds.length < 16) interruption.abort();
      return true;
    }, interruption.signal);
    expect(failures).toEqual([expect.stringContaining('DAOS_SEED=55 DAOS_SEEDS=16')]);
  });
});

describe('npm run explore', () => {
  /** A workspace with one suite, built; `program` runs for each seed. */
  function workspace(program: string): void {
    const folder = join(dir, 'packages', 'tiny');
    for (const part of ['test', 'dist/test']) mkdirSync(join(folder, part), { recursive: true });
    useJestIn(dir);
    const test = `import { seedsOf } from '${join(ROOT, 'packages/gurt/dist/src/testing/index.js')}';
      it.each(seedsOf('model', 3))('agrees: DAOS_SEED=%d', async (seed) => { ${program} });`;
    for (const file of ['test/model.test.ts', 'dist/test/model.test.js']) writeFileSync(join(folder, file), test);
  }
  const run = (...args: string[]) => spawnSync(process.execPath, [COMMAND, '--root', dir, ...args], { encoding: 'utf8' });

  it('ends with 1 when a seed failed, which the printed command and the next tests run again', () => {
    workspace('if (seed === 1001) throw new Error("a key is missing");');
    const { status, stdout } = run('--minutes', '0.01', '--seed', '1001', 'tiny/model');
    expect(stdout).toContain('FAILED tiny/model at seed 1001, now in packages/tiny/test/seeds.json');
    expect(stdout).toContain('a key is missing');
    expect(status).toBe(1);
    const replay = stdout.trimEnd().split('\n').at(-1)?.trim() ?? '';
    const shell = (command: string) =>
      spawnSync(command, { cwd: dir, shell: true, encoding: 'utf8', env: { ...process.env, FORCE_COLOR: '0' } });
    expect(shell(replay).stderr).toMatch(/● agrees: DAOS_SEED=1001[^]*1 failed, 1 total/);
    expect(shell('npx jest').stderr).toMatch(/● agrees: DAOS_SEED=1001[^]*1 failed, 3 passed, 4 total/);
  });

  it('ends at once when it is interrupted, and leaves nothing running', async () => {
    workspace(`const { spawn } = await import('node:child_process'); const { renameSync, writeFileSync } = await import('node:fs');
      const child = spawn('sleep', ['600']); writeFileSync('new', process.pid + ' ' + child.pid); renameSync('new', 'pids');
      await new Promise((resolve) => child.once('close', resolve));`);
    const pids = join(dir, 'pids');
    const child = spawn(process.execPath, [COMMAND, '--root', dir], { stdio: 'ignore' });
    await until(() => existsSync(pids));
    child.kill('SIGINT');
    expect(await once(child, 'close')).toEqual([130, null]);
    await until(() => !readFileSync(pids, 'utf8').split(' ').some(isRunning));
  });

  it.each([
    [['--minutes', '-1'], /--minutes/],
    [['--minutes=x'], /--minutes "x" is no number/],
    [['--seed', '1.5'], /--seed "1.5" is no whole number/],
    [['--sed', '1'], /'--sed'/],
    [['tinny'], /no suite is called "tinny"/],
  ])('refuses %j in one line that names the way out', (args, why) => {
    workspace('');
    const { status, stderr } = run(...args);
    expect(status).toBe(1);
    expect(stderr.trim()).toMatch(why);
    expect(stderr.trim()).toMatch(/^ERROR: [^\n]*--help[^\n]*$/);
  });

  it('names the suites, whose seeds are kept under the names of their files', () => {
    workspace('');
    expect(run('--list').stdout).toBe('tiny/model\n');
    const { stdout } = spawnSync(process.execPath, [COMMAND, '--list'], { encoding: 'utf8' });
    expect(stdout.split('\n')).toEqual(
      expect.arrayContaining(['vos/aggregate/model', 'vos/metamorphic/crash', 'rdb/sim/raft', 'cart/connection/fuzz']),
    );
    for (const group of ['packages', 'apps']) {
      for (const name of readdirSync(join(ROOT, group))) {
        const folder = join(ROOT, group, name, 'test');
        for (const path of existsSync(folder) ? readdirSync(folder, { recursive: true, encoding: 'utf8' }) : []) {
          if (!path.endsWith('.test.ts') || path === 'seeds.test.ts') continue;
          const file = path
            .replace(/(\.long)?\.test\.ts$/, '')
            .split(sep)
            .join('/');
          for (const [, used] of readFileSync(join(folder, path), 'utf8').matchAll(/eedsOf\('([^']*)'/g))
            expect([name, used]).toEqual([name, file]);
        }
      }
    }
  });
});
