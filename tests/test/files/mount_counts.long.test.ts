import { execFile, type ChildProcess } from 'node:child_process';
import { chmodSync, closeSync, fstatSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { TempSystem, runCommand } from '../../src/index.js';
import { ended, itWith, mountAt, mountObstacle } from '../../src/mounts.js';

const FILES = 400;
const DIRECTORIES = 10;
const RUNS_MAX = 3;
/** A slow host must not add RPCs. This delays the timer that commits an open batch, and the periodic search for orphans. */
const SLOW_TIMERS = `for (const [name, periodMs] of [['setTimeout', 500], ['setInterval', 11000]]) {
  const start = globalThis[name];
  globalThis[name] = (run, ms, ...rest) => start(run, ms === periodMs ? 60 * ms : ms, ...rest);
}`;
const obstacle = mountObstacle();

(obstacle === undefined ? describe : describe.skip)(`the object RPCs of a mount${obstacle ? `: not here, ${obstacle}` : ''}`, () => {
  let temp: TempSystem;
  const mounts: ChildProcess[] = [];
  const shell = async (script: string): Promise<string> =>
    (await promisify(execFile)('bash', ['-ec', script], { cwd: temp.work })).stdout.trim();
  const mount = async (name: string, ...options: string[]): Promise<unknown> =>
    mounts.push(
      await mountAt(temp, join(temp.work, name), ['tank', 'home', ...options], {
        NODE_OPTIONS: `--require ${join(temp.work, 'timers.cjs')}`,
      }),
    );

  /** As the engine has counted them. */
  async function served(): Promise<{ commits: number; reads: number }> {
    const args = ['--socket_dir', temp.system.agentDir, '--csv', '--path', 'pool'];
    const counts = { commits: 0, reads: 0 };
    for (const [, op = '', value] of (await runCommand('metrics', 'daos_metrics', args)).stdout.matchAll(/\/ops\/(\w+)\/tgt_\d+,(\d+)/g)) {
      if (!op.startsWith('dtx')) counts[/update|punch|compound/.test(op) ? 'commits' : 'reads'] += Number(value);
    }
    return counts;
  }

  async function costOf(script: string): Promise<{ commits: number; reads: number }> {
    const before = await served();
    await shell(script);
    const after = await served();
    return { commits: after.commits - before.commits, reads: after.reads - before.reads };
  }

  /** Each mount also has periodic work, so the script is repeated until some run is free of it. */
  async function expectLeastCost(script: string, expected: { commits: number; reads: number }): Promise<void> {
    let least = await costOf(script);
    for (let run = 1; run < RUNS_MAX && (least.commits > expected.commits || least.reads > expected.reads); run++) {
      const { commits, reads } = await costOf(script);
      least = { commits: Math.min(least.commits, commits), reads: Math.min(least.reads, reads) };
    }
    expect(least).toEqual(expected);
  }

  async function unmountAllBut(kept: number): Promise<void> {
    const ending = mounts.splice(kept);
    for (const one of ending) one.kill('SIGINT');
    await Promise.all(ending.map(ended));
  }

  async function start(targets: number): Promise<void> {
    temp = await TempSystem.start({ targets });
    writeFileSync(join(temp.work, 'timers.cjs'), SLOW_TIMERS);
    await mount('default');
    await mount('async', '--async');
  }

  async function stop(): Promise<void> {
    await unmountAllBut(0);
    await temp.remove();
  }

  beforeAll(async () => {
    await start(1);
    for (let i = 0; i < FILES; i++) {
      const directory = join(temp.work, 'tree', `d${i % DIRECTORIES}`);
      mkdirSync(directory, { recursive: true });
      writeFileSync(join(directory, `f${i}`), `${i} `.repeat(10 * i));
    }
    await shell('tar cf tree.tar tree');
  });
  afterAll(stop);

  it.each([
    ['default', 1, 1.5],
    ['async', 0, 0.1],
  ])('for tar x in %s mode are more than %d and at most %d commits per file', async (mode, least, most) => {
    const { commits, reads } = await costOf(`mkdir ${mode}/${mode}; tar xf tree.tar -C ${mode}/${mode}; sync ${mode}`);
    expect(commits / FILES).toBeGreaterThan(least);
    expect(commits / FILES).toBeLessThanOrEqual(most);
    expect(reads / FILES).toBeLessThan(0.1);
    await shell(`diff -r tree default/${mode}/tree; diff -r tree async/${mode}/tree`);
  });

  it("for the first fstat of a new file in a shared directory bring the other mount's change", async () => {
    await shell('mkdir default/shared');
    for (let i = 0; i < 5; i++) {
      const file = openSync(join(temp.work, `default/shared/${i}`), 'wx', 0o644);
      chmodSync(join(temp.work, `async/shared/${i}`), 0o600);
      const { mode } = fstatSync(file);
      closeSync(file);
      expect(mode & 0o777).toBe(0o600);
    }
  });

  it('for 2,000 appends through one descriptor are at most 20 commits', async () => {
    const { commits } = await costOf('dd if=/dev/zero of=default/log bs=100 count=2000 oflag=append conv=notrunc status=none');
    expect(commits).toBeGreaterThan(0);
    expect(commits).toBeLessThanOrEqual(20);
    expect(await shell('stat -c %s async/log')).toBe('200000');
  });

  it.each([
    ['O_DSYNC', 'default', 'oflag=dsync'],
    ['O_DSYNC in asynchronous mode', 'async', 'oflag=dsync'],
    ['O_DIRECT', 'default', 'oflag=direct'],
    ['--disable-wb-cache', '--disable-wb-cache', ''],
    ['--disable-caching', '--disable-caching', ''],
  ])('with %s are a commit per write', async (_, name, flag) => {
    if (name.startsWith('--')) await mount(name, name);
    const { commits } = await costOf(`dd if=/dev/zero of=./${name}/through bs=4096 count=50 ${flag} status=none`);
    expect(commits).toBeGreaterThanOrEqual(50);
  });

  itWith('git')("for a repeated git status are none, besides the two commits of git's lock file", async () => {
    await unmountAllBut(1);
    await shell(`mkdir default/git; cd default/git; tar xf ../../tree.tar; git init -q; git add tree/d1
      git -c user.name=test -c user.email=test@example.com commit -qm test; sleep 1; git status; git status`);
    await expectLeastCost('git -C default/git --no-optional-locks status', { commits: 0, reads: 0 });
    await expectLeastCost('git -C default/git status', { commits: 2, reads: 0 });
  });

  it('for a first listing grow with the directories, not with the files, and are none for the second', async () => {
    await shell('mkdir default/listed; tar xf tree.tar -C default/listed');
    await unmountAllBut(0);
    await mount('fresh');
    const { reads } = await costOf('ls -lR fresh/listed');
    expect(reads).toBeGreaterThan(DIRECTORIES);
    expect(reads).toBeLessThan(8 * DIRECTORIES);
    await expectLeastCost('ls -lR fresh/listed; ! test -e fresh/listed/tree/missing', { commits: 0, reads: 0 });
  });

  it.each([
    ['by name are shared', 'named', 'find tree -type f | while read f; do echo "named/cold-named/$f"; done | xargs cat', 0.5],
    ['in a walk are shared', 'walked', 'tar c walked/cold-walked', 0.5],
  ])('for cold reads %s', async (_, name, script, most) => {
    await unmountAllBut(0);
    await mount(name, '--async');
    await shell(`mkdir ${name}/cold-${name}; tar xf tree.tar -C ${name}/cold-${name}`);
    await unmountAllBut(0);
    await mount(name);
    expect((await costOf(`${script} | wc -c`)).reads / FILES).toBeLessThan(most);
    await shell(`diff -r tree ${name}/cold-${name}/tree`);
  });

  it('for large reads land in buffers that are reused', async () => {
    const preload = join(temp.work, 'count.cjs');
    writeFileSync(
      preload,
      `const allocate = Buffer.allocUnsafeSlow;
      Buffer.allocUnsafeSlow = (size) => (size >= 1 << 20 && require('fs').appendFileSync(__dirname + '/buffers', '.'), allocate(size));`,
    );
    mounts.push(await mountAt(temp, join(temp.work, 'counted'), ['tank', 'home'], { NODE_OPTIONS: `--require ${preload}` }));
    await shell(`dd if=/dev/zero of=counted/large bs=1M count=48 status=none
      for i in $(seq 12); do dd if=counted/large iflag=nocache count=0; dd if=counted/large of=/dev/null bs=1M; done`);
    expect(Number(await shell('stat -c %s buffers'))).toBeLessThanOrEqual(72);
  });

  describe('on two targets', () => {
    beforeAll(() => stop().then(() => start(2)));

    it.each([
      ['default', []],
      ['async', ['--async']],
    ])('for synced overwrites of a large file in %s mode include no read of its bound', async (mode, options) => {
      // For a second after another mount has recalled the directory's lease, each open takes four reads.
      await unmountAllBut(0);
      await mount(mode, ...options);
      await shell(`head -c 20M /dev/urandom > large; cp large ${mode}/large-${mode}; sync ${mode}/large-${mode}`);
      const write = `dd if=large of=${mode}/large-${mode} bs=4096 count=1 skip=$i seek=$i conv=notrunc,fsync status=none`;
      expect((await costOf(`for i in $(seq 300 200 4100); do ${write}; done`)).reads).toBeLessThan(5);
      await unmountAllBut(0);
      await mount('reader');
      await shell(`cmp large reader/large-${mode}`);
    });
  });
});
