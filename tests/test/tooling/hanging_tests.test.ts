import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const JEST = fileURLToPath(new URL('../../../../scripts/jest.mjs', import.meta.url));

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'hanging-test-'));
  mkdirSync(join(dir, 'dist', 'test'), { recursive: true });
  writeFileSync(join(dir, 'package.json'), '{ "type": "module" }');
});
afterEach(() => {
  rmSync(dir, { recursive: true });
});

/** Runs a test file as packages do; it says in `dir/pid` who runs it. */
function run(program: string, ...args: string[]) {
  const notePid = `import { writeFileSync } from 'node:fs'; writeFileSync('pid', String(process.pid));`;
  writeFileSync(join(dir, 'dist', 'test', 'some.test.js'), `${notePid} ${program}`);
  const env = { ...process.env, DAOS_TEST_GRACE_MS: '2000', FORCE_COLOR: '0' };
  return spawnSync(process.execPath, [JEST, '--testTimeout=10', ...args], { cwd: dir, env, encoding: 'utf8' });
}

it.each([
  [
    'a test that never gives its thread back',
    'it("turns round", () => { for (;;); });',
    /^FAIL dist\/test\/some.test.js: "turns round" does not end$/m,
  ],
  [
    'a hook that does not',
    'beforeAll(() => { for (;;); }); it("waits", () => {});',
    /^FAIL dist\/test\/some.test.js: beforeAll does not end$/m,
  ],
  [
    'what a test leaves open',
    'it("forgets", () => { setInterval(() => {}, 1000); });',
    /^FAIL something that dist\/test\/some.test.js left open keeps/m,
  ],
])(
  '%s cannot hang the run, which names it',
  (_, program, message) => {
    const { status, stderr } = run(program);
    expect(stderr).toMatch(message);
    expect(status).toBe(1);
    expect(() => process.kill(Number(readFileSync(join(dir, 'pid'), 'utf8')), 0)).toThrow('ESRCH');
  },
  60_000,
);

it('a process without a test file waits for the one that has the last', () => {
  writeFileSync(join(dir, 'dist', 'test', 'short.test.js'), 'it("is over soon", () => {});');
  const { status, stderr } = run('it("takes its time", () => new Promise((done) => setTimeout(done, 5000)), 20_000);', '--maxWorkers=2');
  expect(stderr).toMatch(/^Tests: +2 passed, 2 total$/m);
  expect(status).toBe(0);
}, 60_000);

it('a test that waits for nothing fails at its limit, and the next one runs', () => {
  const { status, stderr } = run('it("waits", () => new Promise(() => {}), 1500); it("follows", () => {}, 60_000);');
  expect(stderr).toContain('Exceeded timeout of 1500 ms');
  expect(stderr).toMatch(/^Tests: +1 failed, 1 passed, 2 total$/m);
  expect(status).toBe(1);
});

it('processes that compete for one processor are found to wait, and one that sleeps is not', async () => {
  const { ProcessorWait } = (await import(new URL('../../../../scripts/lib/processor_wait.mjs', import.meta.url).href)) as {
    ProcessorWait: new () => { waitedMs: number; look(pids: (number | undefined)[]): void };
  };
  const [, processor = '0'] = /Cpus_allowed_list:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8')) ?? [];
  const busy = [0, 1].map(() => spawn('taskset', ['-c', processor, 'sh', '-c', 'while :; do :; done']));
  const asleep = spawn('sleep', ['600']);
  try {
    while (!readFileSync(`/proc/${asleep.pid}/stat`, 'utf8').includes('(sleep) S')) await sleep(10);
    const [ofBusy, ofAsleep] = [new ProcessorWait(), new ProcessorWait()];
    for (; ofBusy.waitedMs < 200; await sleep(50)) {
      ofBusy.look(busy.map(({ pid }) => pid));
      ofAsleep.look([asleep.pid]);
    }
    expect(ofAsleep.waitedMs).toBeLessThan(ofBusy.waitedMs / 2);
  } finally {
    for (const child of [...busy, asleep]) child.kill('SIGKILL');
  }
});
