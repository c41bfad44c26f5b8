import { execFile, type ChildProcess } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { until } from '@daos/gurt/testing';

import { TempSystem, WORKSPACE } from '../../src/index.js';
import { ended, itWith, mountAt, mountObstacle } from '../../src/mounts.js';
import { isRoot } from './two_mounts.js';

const obstacle = mountObstacle() ?? (isRoot ? undefined : 'it needs root');

const PRELUDE = `
import ctypes, errno, fcntl, json, os, signal, subprocess, sys, time
def store(name, data):
    with open(name, 'wb') as file: file.write(data)
def load(name, offset=0):
    with open(name, 'rb') as file: file.seek(offset); return file.read(5).decode()
def tried(call):
    try: call(); return 'ok'
    except OSError as error: return errno.errorcode[error.errno]
def is_free(path): return subprocess.run(['flock', '-n', path, 'true']).returncode == 0
def tell(*results): print(json.dumps(results))
`;

(obstacle === undefined ? describe : describe.skip)(`a mount${obstacle ? `: not here, ${obstacle}` : ''}`, () => {
  let temp: TempSystem;
  const mounts = new Map<string, ChildProcess>();
  const run = promisify(execFile);
  const told = async (program: string): Promise<unknown> =>
    JSON.parse((await run('python3', ['-c', PRELUDE + program], { cwd: temp.work })).stdout);
  const test = itWith('python3', 'flock');

  async function mount(name: string, ...options: string[]): Promise<ChildProcess> {
    const child = await mountAt(temp, join(temp.work, name), ['tank', 'home', ...options]);
    mounts.set(name, child);
    return child;
  }

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 1, size: 400_000_000n });
    await mount('other');
  });
  afterAll(async () => {
    for (const [name, child] of mounts) {
      child.kill('SIGKILL');
      await run('umount', ['-cl', join(temp.work, name)]).catch(() => undefined);
    }
    await temp.remove();
  });

  test('with --async has stored everything when umount(2) returns, and looks like any other', async () => {
    const { pid } = await mount('unmounted', '--async');
    expect((await run('findmnt', ['-no', 'SOURCE', join(temp.work, 'unmounted')])).stdout).toBe('daos://tank/home\n');
    expect(await temp.daos(['filesystem', 'ls', join(temp.work, 'unmounted')])).toMatchObject({ code: 0 });
    const results = await told(`
os.mkdir('unmounted/all')
for n in range(50): store(f'unmounted/all/{n}', b'x' * 20000)
result = ctypes.CDLL(None).umount(b'unmounted'); tried(lambda: os.kill(${pid}, 9))
tell(result, len(os.listdir('other/all')))`);
    expect(results).toEqual([0, 50]);
  });

  /** Sends SIGTERM to a mount that has a buffered write while the engines are paused, and `during` runs once it waits for them. */
  async function stoppedInOutage(name: string, during: (dfuse: ChildProcess) => unknown): Promise<{ status: number | null; log: string }> {
    const logFile = join(temp.work, `${name}.log`);
    const log = (): Promise<string> => readFile(logFile, 'utf8').catch(() => '');
    const dfuse = await mountAt(temp, join(temp.work, name), ['tank', 'home', '--async'], { D_LOG_FILE: logFile });
    mounts.set(name, dfuse);
    const engines = temp.system.enginePids();
    try {
      await told(`
fd = os.open('${name}/${name}', os.O_CREAT | os.O_WRONLY); os.write(fd, b'first'); os.fsync(fd)
for pid in ${JSON.stringify(engines)}: os.kill(pid, signal.SIGSTOP)
os.pwrite(fd, b'later', 0); tell()`);
      dfuse.kill('SIGTERM');
      await until(async () => (await log()).includes('waiting for the servers to store'), 100);
      await during(dfuse);
    } finally {
      for (const pid of engines) process.kill(pid, 'SIGCONT');
    }
    return { status: await ended(dfuse), log: await log() };
  }

  test('that is stopped while the servers are away stores its buffered changes when they return', async () => {
    expect((await stoppedInOutage('patient', () => undefined)).status).toBe(0);
    expect(await told(`tell(load('other/patient'))`)).toEqual(['later']);
  });

  test('exits at a second SIGTERM while the servers are away, and names the changes that it discards', async () => {
    const { status, log } = await stoppedInOutage('hurried', (dfuse) => dfuse.kill('SIGTERM') && ended(dfuse));
    expect(status).toBe(1);
    expect(log).toContain("was discarded: write '/hurried'");
  });

  test('releases its locks within seconds when it is killed', async () => {
    const { pid } = await mount('killed');
    // Without the target's knowledge, a lock is released only after it was asked for during 20 s.
    const results = await told(`
fd = os.open('killed/lock', os.O_CREAT | os.O_RDWR); fcntl.flock(fd, fcntl.LOCK_EX); before = is_free('other/lock')
os.kill(${pid}, 9); time.sleep(3)
tell(before, any(is_free('other/lock') or time.sleep(1) for _ in range(8)))`);
    expect(results).toEqual([false, true]);
  });

  test('keeps its locks through a pause and a restart, discards the writes that were overtaken, and reports them', async () => {
    const dfuse = await mount('paused');
    const dmg = JSON.stringify([process.execPath, join(WORKSPACE, 'apps/dmg/bin/dmg.mjs'), '-o', temp.system.controlConfig, 'system']);
    const results = await told(`
MIB = 1 << 20; names = {'small': 0, 'streamed': MIB, 'alone': MIB, 'written': 0, 'closed': 0}
for name in [*names, 'held']: store(f'paused/{name}', b'first')
go, started = os.pipe()
if os.fork() == 0:  # first, because a child's close of a file flushes it
    os.read(go, 1)
    for verb in 'stop', 'start': subprocess.run(${dmg} + [verb], check=True, stdout=sys.stderr)
    for name in 'small', 'streamed', 'written', 'closed':
        fd = os.open(f'other/{name}', os.O_WRONLY); os.pwrite(fd, b'newer', names[name]); os.close(fd)
    os._exit(0)
held = os.open('paused/held', os.O_RDWR); fcntl.flock(held, fcntl.LOCK_EX)
fds = {name: os.open(f'paused/{name}', os.O_WRONLY) for name in names}
for name, offset in names.items(): os.pwrite(fds[name], b'older' * (30000 if offset else 1), offset)
os.kill(${dfuse.pid}, signal.SIGSTOP); os.write(started, b'.'); os.wait(); os.kill(${dfuse.pid}, signal.SIGCONT)
calls = {'written': lambda fd: os.write(fd, b'o'), 'closed': os.close}
outcomes = {name: tried(lambda: calls.get(name, os.fsync)(fd)) for name, fd in fds.items()}
again = [tried(lambda: os.write(fds['small'], b'')), tried(lambda: os.fsync(fds['small']))]
tell(outcomes, [load(f'other/{name}', offset) for name, offset in names.items()], again, is_free('other/held'), tried(lambda: os.write(held, b'.')))`);
    // The streamed write is sent after 10 ms, which may be before the pause.
    const outcomes = { small: 'EIO', streamed: expect.stringMatching(/EIO|ok/) as unknown, alone: 'ok', written: 'EIO', closed: 'EIO' };
    expect(results).toEqual([outcomes, ['newer', 'newer', 'older', 'newer', 'newer'], ['ok', 'ok'], false, 'ok']);
    const { stdout } = await temp.daos(['filesystem', 'query', join(temp.work, 'paused')]);
    expect(stdout).toMatch(/Discarded changes: [34]\n[^]* home: \d x .*write '\/(small|written|closed)'.*conflicting change/);
    dfuse.kill('SIGTERM');
    expect(await ended(dfuse)).toBe(1);
  });

  test('fails the write itself in a full pool, loses nothing that it has accepted, and goes on when there is space', async () => {
    const dfuse = await mount('full', '--async');
    const results = await told(`
log = os.open('other/log', os.O_CREAT | os.O_WRONLY | os.O_APPEND); accepted = {}
def fill(name, fd, size):
    accepted[name] = 0
    try:
        while True: accepted[name] += os.write(fd, bytes(size))
    except OSError as error: os.fsync(fd); return errno.errorcode[error.errno]
refusals = []
for name, size in [('other/largeo', 1 << 20), ('full/largef', 1 << 20), ('full/smallf', 5000)]:
    fd = os.open(name, os.O_CREAT | os.O_WRONLY); refusals.append(fill(name, fd, size)); os.close(fd)
refusals.append(fill('other/log', log, 4 << 20))  # its mount may have some granted space left
missing = [name for name, size in accepted.items() if os.stat(name.replace('full/', 'other/')).st_size < size]
os.unlink('other/largeo')
while tried(lambda: store('other/probe', bytes(8 << 20))) != 'ok': time.sleep(1)
tell(refusals, missing, tried(lambda: os.write(log, b'again')), tried(lambda: os.close(log)))`);
    expect(results).toEqual([Array(4).fill('ENOSPC'), [], 'ok', 'ok']);
    dfuse.kill('SIGTERM');
    expect(await ended(dfuse)).toBe(0);
  });
});
