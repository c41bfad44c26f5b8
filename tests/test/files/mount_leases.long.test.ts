import { join } from 'node:path';

import { WORKSPACE } from '../../src/index.js';
import { itWith, mountObstacle } from '../../src/mounts.js';
import { withTwoMounts } from './two_mounts.js';

const obstacle = mountObstacle();
const REDUNDANT = '--properties=rd_fac:1,rd_lvl:rank,ec_cell_sz:4KiB';
const SETUPS = {
  'plain objects': { system: { targets: 2 }, second: [] },
  'replicated objects': { system: { engines: 2 }, container: [REDUNDANT], first: ['--async'], second: [] },
  'erasure-coded objects': {
    system: { engines: 3 },
    container: [REDUNDANT, '--file-oclass=EC_2P1G1', '--dir-oclass=EC_2P1G1'],
    first: ['--async'],
    second: [],
  },
};

(obstacle === undefined ? describe : describe.skip).each(Object.entries(SETUPS))('two caching mounts of %s', (_, setup) => {
  const { temp, told, firstPid } = withTwoMounts(setup);
  const test = itWith('python3');

  /** `daos` is a client without a session. `soon` allows for the kernel's cache of attributes. */
  const run = (program: string): Promise<unknown> =>
    told(`
import random, signal, subprocess, time
os.environ['DAOS_AGENT_DRPC_DIR'] = ${JSON.stringify(temp().system.agentDir)}
here = 'daos://tank/${'container' in setup ? 'shared' : 'home'}/' + os.path.basename(other)
def daos(verb, name): return subprocess.check_output(${JSON.stringify([process.execPath, join(WORKSPACE, 'apps/daos/bin/daos.mjs'), 'fs'])} + [verb, f'{here}/{name}'], text=True)
def load(name, mode='r'):
    with open(name, mode) as file: return file.read()
def soon(check): return any(check() or time.sleep(0.02) for _ in range(500))
${program}`);

  test('recall what the other has buffered, and so does a client without a session', async () => {
    const results = await run(`
fd = os.open('open', os.O_CREAT | os.O_WRONLY | os.O_APPEND)
os.write(fd, b'one'); first = load(other + '/open')
time.sleep(1.2); os.write(fd, b' two'); second = daos('cat', 'open')
absent = os.path.exists(other + '/late'); store('late', 'there')
tell(first, second, absent, load(other + '/late'), sorted(os.listdir(other)))`);
    expect(results).toEqual(['one', 'one two', false, 'there', ['late', 'open']]);
  });

  test('forget what a client without a session removes', async () => {
    const results = await run(`
store('file', 'text'); cached = [load('file'), load(other + '/file')]; daos('rm', 'file')
tell(cached, tried(lambda: load('file')), tried(lambda: load(other + '/file')), os.listdir('.'), os.listdir(other))`);
    expect(results).toEqual([['text', 'text'], 'ENOENT', 'ENOENT', [], []]);
  });

  test('read what was written in turns, at any offset and length', async () => {
    const results = await run(`
dice, model, wrong = random.Random(1), bytearray(), []
store('file')
for step in range(40):
    writer, reader = dice.sample(['file', other + '/file'], 2)
    fd = os.open(writer, os.O_RDWR)
    for _ in range(dice.randrange(1, 5)):
        at, data = dice.randrange(len(model) + 9000), dice.randbytes(dice.choice([1, 4096, 8192, 20000, 200000]))
        if dice.random() < 0.1: os.ftruncate(fd, 0); model.clear()
        os.pwrite(fd, data, at); model.extend(bytes(max(0, at - len(model)))); model[at:at + len(data)] = data
    os.close(fd)
    if load(reader, 'rb') != model: wrong.append(step)
tell(wrong)`);
    expect(results).toEqual([[]]);
  });

  test('store the mode and times that were set between the writes and the close', async () => {
    const results = await run(`
def shown(name): found = os.stat(name); return [found.st_mode & 0o777, found.st_size, found.st_mtime_ns]
fd = os.open('file', os.O_CREAT | os.O_WRONLY, 0o600)
os.write(fd, b'x' * 10000); os.utime(fd, ns=(5, 7)); os.fchmod(fd, 0o640); os.close(fd)
tell(shown('file'), shown(other + '/file'))`);
    expect(results).toEqual(Array(2).fill([0o640, 10000, 7]));
  });

  test("move a directory's mtime with its names, and not with the attributes or data of its files", async () => {
    const results = await run(`
def times(): return [os.stat(path).st_mtime_ns for path in ('d', other + '/d')]
os.mkdir('d'); store('d/file'); os.utime('d', ns=(5, 7))
os.chmod('d/file', 0o600); os.utime(other + '/d/file', (1, 1)); os.setxattr('d/file', 'user.a', b'1'); store('d/file', 'text')
time.sleep(1.2); kept = times(); os.unlink(other + '/d/file')
tell(kept, soon(lambda: min(times()) > 1e18))`);
    expect(results).toEqual([[7, 7], true]);
  });

  test('keep an open file and a working directory that the other moves elsewhere', async () => {
    const results = await run(`
os.makedirs('a/work'); os.makedirs('b/c'); store('file', 'old')
fd = os.open('file', os.O_RDWR); os.chdir('a/work')
os.rename(other + '/a/work', other + '/b/c/moved'); os.rename(other + '/file', other + '/b/file')
store('new', 'text'); os.fchmod(fd, 0o600); os.pwrite(fd, b'new', 0); os.close(fd)
tell(os.listdir('.'), load(other + '/b/c/moved/new'), load(other + '/b/file'), soon(lambda: os.stat(other + '/b/file').st_mode & 0o777 == 0o600))`);
    expect(results).toEqual([['new'], 'text', 'new', true]);
  });

  test('go on without a mount that is paused, whose buffered write then fails and is never stored', async () => {
    const results = await run(`
store('file', 'old'); fd = os.open('file', os.O_WRONLY); os.fsync(fd)
os.pwrite(fd, b'first', 0); os.kill(${firstPid()}, signal.SIGSTOP)
try: seen = load(other + '/file'); store(other + '/file', 'second')
finally: os.kill(${firstPid()}, signal.SIGCONT)
outcome = tried(lambda: os.fsync(fd)); tried(lambda: os.close(fd))
tell([seen, outcome] in (['old', 'EIO'], ['first', None]) or [seen, outcome], load('file'), load(other + '/file'))`);
    expect(results).toEqual([true, 'second', 'second']);
  });
});
