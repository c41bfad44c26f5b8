import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';
import { transformSync } from 'esbuild';

import { isRunning, useJestIn } from './scratch_workspace.js';

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'test-runner-'));
  for (const part of ['packages/tiny/src', 'packages/tiny/dist/src', 'packages/tiny/dist/test'])
    mkdirSync(join(dir, part), { recursive: true });
  useJestIn(dir);
});
afterEach(() => {
  rmSync(dir, { recursive: true });
});

/** Runs `npx jest` as from a shell: nothing of the surrounding run is inherited. */
function npxJest(tests: Record<string, string>, args: string[] = [], variables: NodeJS.ProcessEnv = {}) {
  for (const [name, text] of Object.entries(tests)) writeFileSync(join(dir, 'packages/tiny/dist/test', name), text);
  const env = { PATH: process.env['PATH'], HOME: process.env['HOME'], DAOS_BUILT: '1', npm_config_update_notifier: 'false', ...variables };
  return spawnSync('npx', ['--no', '--', 'jest', ...args], { cwd: dir, env, encoding: 'utf8' });
}

it('offers mocks and fake timers, and gives each file its own modules and environment', () => {
  const test = `import { state } from './shared.js';
    it('is isolated', () => {
      expect([state.users++, process.env.OF_ANOTHER_FILE]).toEqual([0, undefined]);
      process.env.OF_ANOTHER_FILE = 'yes';
    });
    it('skips an hour', () => {
      jest.useFakeTimers();
      const callback = jest.fn();
      setTimeout(callback, 3_600_000);
      jest.runAllTimers();
      expect(callback).toHaveBeenCalledTimes(1);
    });`;
  const files = { 'shared.js': 'export const state = { users: 0 };', 'one.test.js': test, 'two.test.js': test };
  const { status, stderr } = npxJest(files, ['--maxWorkers=1']);
  expect(stderr).toMatch(/^Tests: +4 passed, 4 total$/m);
  expect(status).toBe(0);
});

it('reports coverage for the TypeScript sources', () => {
  const source = 'export function sign(n: number): string {\n  if (n < 0) {\n    return "-";\n  }\n  return "+";\n}\n';
  const { code, map } = transformSync(source, { loader: 'ts', sourcemap: true, sourcefile: '../../src/sign.ts' });
  writeFileSync(join(dir, 'packages/tiny/src/sign.ts'), source);
  writeFileSync(join(dir, 'packages/tiny/dist/src/sign.js'), `${code}//# sourceMappingURL=sign.js.map\n`);
  writeFileSync(join(dir, 'packages/tiny/dist/src/sign.js.map'), map);
  const test = 'import { sign } from "../src/sign.js"; it("is positive", () => expect(sign(1)).toBe("+"));';
  expect(npxJest({ 'sign.test.js': test }, ['--coverage']).stdout).toMatch(/sign\.ts +\|.*\| 3 *$/m);
});

it('fails when a filter matches nothing', () => {
  const { status, stdout } = npxJest({ 'good.test.js': 'it("passes", () => {});' }, ['goood']);
  expect(stdout).toContain('No tests found');
  expect(status).toBe(1);
});

it('fails for a skipped test with DAOS_TEST_NO_SKIPS=1, and only then', () => {
  const files = { 'some.test.js': 'it("passes", () => {}); describe.skip("fio", () => it("is missing", () => {}));' };
  expect(npxJest(files).status).toBe(0);
  const { status, stderr } = npxJest(files, [], { DAOS_TEST_NO_SKIPS: '1' });
  expect(stderr).toMatch(/^SKIPPED .*some\.test\.js: fio is missing$/m);
  expect(status).toBe(1);
});

it('shows log lines only for a file that fails or with D_LOG_MASK, and other output always', () => {
  const logging = (word: string) => `import { writeSync } from 'node:fs'; import { getLogger } from '@daos/gurt';
    it('logs', () => {
      getLogger('vos').error(['logged', '${word}'].join());
      writeSync(2, ['written', '${word}\\n'].join());
      expect('${word}').toBe('good');
    });`;
  const { stderr } = npxJest({ 'good.test.js': logging('good'), 'bad.test.js': logging('bad') }, ['--maxWorkers=1']);
  expect(stderr).not.toContain('logged,good');
  expect(stderr).toContain('written,good');
  expect(stderr).toMatch(/^Logged while .*bad\.test\.js ran:\nERR .* logged,bad$/m);
  expect(npxJest({}, ['good.test'], { D_LOG_MASK: 'ERR' }).stderr).toContain('logged,good');
});

it('ends a run whose test blocks its thread, names the file, and kills what the test started', async () => {
  const test = `import { spawn } from 'node:child_process'; import { writeFileSync } from 'node:fs';
    import { getLogger } from '@daos/gurt';
    it('blocks', () => {
      getLogger('vos').error('about to block');
      writeFileSync('pids', process.pid + ' ' + spawn('sleep', ['600']).pid);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`;
  const { status, stderr } = npxJest({ 'some.test.js': test }, [], { DAOS_TEST_SILENCE_MS: '15000' });
  expect(stderr).toMatch(/^FAIL .*some\.test\.js: no test has finished for 15 s$/m);
  expect(stderr).toMatch(/^ERR .* about to block$/m);
  expect(status).toBe(1);
  await until(() => !readFileSync(join(dir, 'pids'), 'utf8').split(' ').some(isRunning));
});

it('names the conditions for which a test or hook that times out was waiting, with their callers, and stops polling them', () => {
  const test = `import { until } from '@daos/gurt/testing';
    let [polls, wait] = [0];
    it('hangs', async () => {
      const met = until(() => 'at once' !== '');
      await Promise.all([met, (wait = until(() => ++polls < 0))]);
    }, 100);
    it('finds the polling stopped', async () => {
      const before = polls;
      await expect(wait).rejects.toThrow();
      expect(polls).toBe(before);
    });
    describe('a suite', () => {
      beforeAll(() => until(() => 'set up' === ''), 100);
      it('never starts', () => {});
    });`;
  const { status, stderr } = npxJest({ 'some.test.js': test });
  expect(stderr).toMatch(/● hangs\s+condition not met: \(\) => \+\+polls < 0\n[^●]*some\.test\.js:5:/);
  expect(stderr).toMatch(/condition not met: \(\) => 'set up' === ''\n[^●]*some\.test\.js:13:/);
  expect(stderr).not.toContain("not met: () => 'at once'");
  expect(stderr).toMatch(/^Tests: +2 failed, 1 passed, 3 total$/m);
  expect(status).toBe(1);
});

it('ends although a test leaves a timer running', () => {
  expect(npxJest({ 'some.test.js': 'it("forgets", () => void setInterval(() => {}, 1000));' }).status).toBe(0);
});
