import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { WORKSPACE } from '../../src/commands.js';
import { useJestIn } from './scratch_workspace.js';

const SCRIPT = join(WORKSPACE, 'scripts/test_long.mjs');

describe('npm run test:long', () => {
  const listed = (...args: string[]) =>
    execFileSync(process.execPath, [SCRIPT, '--list', ...args], { encoding: 'utf8' }).match(/(?<=^ {2}).*/gm) ?? [];

  it('runs every long test, and every test that the gate reduces, in full in exactly one suite', () => {
    const find = ['packages', 'apps', 'bindings', 'tests', '-name', 'node_modules', '-prune', '-o', '-name', '*.long.test.js', '-print'];
    const compiled = execFileSync('find', find, { cwd: WORKSPACE, encoding: 'utf8' }).trim().split('\n');
    const search = [
      '-rlE',
      '--include=*.ts',
      '--exclude-dir=dist',
      '--exclude-dir=src',
      '(byTier|isLongTier|itLong)[(<]',
      ...find.slice(0, 4),
    ];
    const reduced = execFileSync('grep', search, { cwd: WORKSPACE, encoding: 'utf8' })
      .trim()
      .split('\n')
      .map((source) => source.replace(/\/test\/(.*)ts$/, '/dist/test/$1js'));
    const inFull = [...listed('gate').filter((file) => !reduced.includes(file)), ...listed('--without-gate')];
    expect(inFull.sort()).toEqual([...new Set([...compiled, ...reduced])].sort());
  });

  it('refuses an unknown suite, and names the known ones', () => {
    const { status, stderr } = spawnSync(process.execPath, [SCRIPT, 'upgrades'], { encoding: 'utf8' });
    expect(stderr).toMatch(/no suite "upgrades": choose among gate, .*upgrade/);
    expect(status).toBe(1);
  });
});

describe('suites of long tests', () => {
  let root: string;
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'long-suites-'));
    useJestIn(root);
  });
  afterEach(() => rmSync(root, { recursive: true }));

  /** Runs the tests of a package `tiny`, with one suite for each prefix. */
  function run(tests: Record<string, string>, prefixes: string[]) {
    for (const [name, text] of Object.entries(tests)) {
      for (const path of [`test/${name}.long.test.ts`, `dist/test/${name}.long.test.js`].map((each) => join(root, 'packages/tiny', each))) {
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, text);
      }
    }
    const rules = Object.fromEntries(prefixes.map((prefix) => [prefix, { prefixes: [`tiny/${prefix}`] }]));
    const program = `import { runSuites, summaryOf } from '${WORKSPACE}/scripts/lib/long/runner.mjs';
      import { suitesOf } from '${WORKSPACE}/scripts/lib/long/suites.mjs';
      const run = { root: process.cwd(), logs: 'logs', signal: new AbortController().signal, print() {} };
      process.stdout.write(summaryOf(await runSuites(suitesOf('.', ${JSON.stringify(rules)}), run)));`;
    const env = { PATH: process.env['PATH'] };
    return spawnSync(process.execPath, ['--input-type=module', '-e', program], { cwd: root, env, encoding: 'utf8' });
  }

  it('continue after a failed test and a dead runner, and end with a summary', () => {
    const tests = {
      wrong: 'it("adds", () => expect(1 + 1).toBe(3)); it("passes", () => {});',
      dead: 'process.kill(process.ppid, "SIGKILL"); process.kill(process.pid, "SIGKILL");',
      broken: 'throw new Error("cannot be loaded");',
      right: 'it("passes", () => {});',
    };
    const { stdout } = run(tests, Object.keys(tests));
    expect(stdout).toMatch(/^FAIL .*wrong\.long\.test\.js\n.*adds/m);
    expect(stdout).toContain('FAIL suite dead: see logs/dead.log');
    expect(stdout).toContain('cannot be loaded');
    const rows = stdout.slice(stdout.indexOf('\nsuite ')).trim().split('\n');
    expect(rows.map((row) => row.split(/ +/).slice(0, 4).join(' '))).toEqual([
      'suite result passed failed',
      'wrong FAILED 1 1',
      'dead FAILED 0 1',
      'broken FAILED 0 1',
      'right passed 1 0',
      '',
      '2 passed, 3 failed',
    ]);
  });

  it('refuse a test that is in none of them, and a prefix without a test', () => {
    expect(run({ one: '', two: '' }, ['one']).stderr).toContain('the long test tiny/two is in no suite');
    expect(run({}, ['one', 'two', 'three']).stderr).toContain('no long test begins with tiny/three');
  });
});
