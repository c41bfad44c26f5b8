import { execFile, type ChildProcess } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';

import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { TempSystem, WORKSPACE } from '../../src/index.js';
import { ended, itWith, mountAt, mountObstacle } from '../../src/mounts.js';
import { Caller, randomCall } from './posix_calls.js';

const run = promisify(execFile);

const missing = mountObstacle();
if (missing) it.skip(`a mount as a local disk: not here, ${missing}`, () => undefined);

const isRoot = process.getuid?.() === 0;
const itInPython = itWith('python3');
const itAsRoot = isRoot ? itInPython : it.skip;

/** What all programs begin with. `other` is their folder in the second mount; `tell` gives the test a result. */
const PRELUDE = `
import ctypes, errno, fcntl, json, mmap, os, struct, sys
libc = ctypes.CDLL(None, use_errno=True)
other = sys.argv[1]
def store(name, text=''):
    with open(name, 'w') as file: file.write(text)
def tried(call):
    try: return call()
    except OSError as error: return errno.errorcode[error.errno]
def tell(*results): print(json.dumps(results))
`;

(missing ? describe.skip : describe)('a mount, where programs expect what a local disk does,', () => {
  let temp: TempSystem;
  let mounts: ChildProcess[];
  let count = 0;

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 1 });
    mounts = await Promise.all([
      mountAt(temp, join(temp.work, 'first'), ['tank', 'home', ...(isRoot ? ['-M'] : [])]),
      mountAt(temp, join(temp.work, 'second'), ['tank', 'home', '--disable-caching']),
    ]);
  }, 120_000);
  afterAll(async () => {
    for (const mount of mounts) mount.kill('SIGINT');
    await Promise.all(mounts.map(ended));
    await temp.remove();
  }, 60_000);

  /** Runs a program in a new folder of the first mount; the result is what it tells. */
  async function told(program: string): Promise<unknown> {
    const name = String(++count);
    const cwd = join(temp.work, 'first', name);
    await mkdir(cwd);
    return JSON.parse((await run('python3', ['-c', PRELUDE + program, join(temp.work, 'second', name)], { cwd })).stdout);
  }

  /** Gives a program `remove`, which neither mount hears of. */
  const removal = (): string => `
import subprocess
daos = ${JSON.stringify([process.execPath, join(WORKSPACE, 'apps/daos/bin/daos.mjs')])}
os.environ['DAOS_AGENT_DRPC_DIR'] = ${JSON.stringify(temp.system.agentDir)}
def remove(name): subprocess.run(daos + ['fs', 'rm', '-r', os.path.abspath(name)], check=True)`;

  it.each(seedsOf('files/mount_rules', 2))('answers random calls as the disk of this machine does: DAOS_SEED=%d', async (seed) => {
    const random = seededRandom(seed);
    const [disk, mount] = [await Caller.in(join(temp.work, `disk ${seed}`)), await Caller.in(join(temp.work, 'first', `seed ${seed}`))];
    try {
      for (let serial = 0; serial < 500; serial++) {
        const call = randomCall(random, serial);
        expect([call, await mount.make(call)]).toEqual([call, await disk.make(call)]);
      }
    } finally {
      await Promise.all([disk.close(), mount.close()]);
    }
  });

  itInPython('makes names in a folder that was moved, whatever has become of its old place', async () => {
    const program = `
os.makedirs('old/ours'); os.mkdir('theirs')
os.rename('old/ours', 'ours'); os.rmdir('old'); os.rename(other + '/theirs', other + '/moved')
store('ours/file'); store('moved/file')
tell(os.listdir(other + '/ours'), os.listdir(other + '/moved'))`;
    expect(await told(program)).toEqual([['file'], ['file']]);
  });

  itInPython('keeps an open file usable while other programs rename and remove it, and nothing of it afterwards', async () => {
    const program = `
import random, threading
wrong = []
def use(number):
    for _ in range(60):
        fd = tried(lambda: os.open(random.choice('ab'), os.O_CREAT | os.O_RDWR))
        if fd == 'ESTALE': continue  # removed twice within one call
        steps = [lambda: os.pwrite(fd, b'text', 4 * number), lambda: os.fstat(fd).st_size > 0, lambda: os.pread(fd, 4, 4 * number) == b'text']
        answers = [fd] if type(fd) is str else [*map(tried, steps), os.close(fd)]
        if answers != [4, True, True, None]: wrong.append(answers)
        tried(random.choice([lambda: os.unlink('a'), lambda: os.rename('a', 'b'), lambda: os.rename('b', 'a')]))
threads = [threading.Thread(target=use, args=[number]) for number in range(4)]
for thread in threads: thread.start()
for thread in threads: thread.join()
tell(*wrong)`;
    expect(await told(program)).toEqual([]);
    // the last close is not waited for
    const kept = async (): Promise<boolean> => (await temp.daos(['fs', 'ls', 'daos://tank/home'])).stdout.includes('.dfuse-removed');
    for (let tries = 0; tries < 10 && (await kept()); tries++) await setTimeout(200);
    expect(await kept()).toBe(false);
  });

  itInPython('creates a file anew that another mount has just removed', async () => {
    const program = `
store('file', 'old'); os.stat('file'); os.unlink(other + '/file'); store('file', 'new')
tell(open(other + '/file').read())`;
    expect(await told(program)).toEqual(['new']);
  });

  itInPython('removes no file for a folder that another mount has just replaced with it, nor the reverse', async () => {
    const program = `
os.mkdir('a'); store('b'); os.stat('a'); os.stat('b')
os.rmdir(other + '/a'); store(other + '/a'); os.unlink(other + '/b'); os.mkdir(other + '/b')
tell(tried(lambda: os.rmdir('a')), tried(lambda: os.unlink('b')), sorted(os.listdir(other)))`;
    expect(await told(program)).toEqual(['ENOTDIR', 'EISDIR', ['a', 'b']]);
  });

  itInPython('lets one of two mounts claim a file or folder by the same rename', async () => {
    const program = `
def linked(name): store('first'); os.link('first', name); os.unlink('first')
def claim(number, make):
    job, taken = 'job %d' % number, 'taken %d' % number
    make(job); os.stat(job); os.rename(other + '/' + job, other + '/' + taken)
    return tried(lambda: os.rename(job, taken))
tell(*[claim(*one) for one in enumerate([store, os.mkdir, linked] * 2)])`;
    expect(await told(program)).toEqual(Array(6).fill('ENOENT'));
  });

  itInPython('finds what another mount has just renamed, by every kind of call', async () => {
    const program = `
def after_move(number, make, call):
    old, new = 'old %d' % number, 'new %d' % number
    make(old); os.stat(old); os.rename(other + '/' + old, other + '/' + new)
    return tried(lambda: call(new) and None)
calls = [(store, os.stat), (store, store), (store, os.unlink), (os.mkdir, os.listdir), (os.mkdir, lambda name: store(name + '/file')), (os.mkdir, os.mkdir)]
tell(*[after_move(number, *call) or 'done' for number, call in enumerate(calls)])`;
    expect(await told(program)).toEqual([...Array<string>(5).fill('done'), 'EEXIST']);
  });

  itInPython('empties no file through a name that another mount has just taken from it', async () => {
    const program = `
def rotated(name, rotate, empty):
    store(name, 'old'); os.stat(name); rotate(other + '/' + name, other + '/' + name + '.1'); os.stat(name + '.1'); tried(lambda: empty(name))
    return open(other + '/' + name + '.1').read()
def relink(old, new): os.link(old, new); os.link(old, new + ' too'); os.unlink(old)
cut = lambda name: os.truncate(name, 0)
tell(rotated('a', os.rename, store), rotated('b', relink, store), rotated('c', os.rename, cut), rotated('d', relink, cut))`;
    expect(await told(program)).toEqual(['old', 'old', 'old', 'old']);
  });

  itInPython('writes to the file that it has renamed, where another mount had just changed both names', async () => {
    const program = `
store('from', 'open'); fd = os.open('from', os.O_RDONLY)
os.rename(other + '/from', other + '/to'); store(other + '/from', 'moved')
os.rename('from', 'to'); store('to', 'written')
tell(open(other + '/to').read(), os.pread(fd, 9, 0).decode())`;
    expect(await told(program)).toEqual(['written', 'open']);
  });

  itInPython('does nothing through a descriptor to what another mount has put in the place of its file', async () => {
    const program = `
store('file'); fd = os.open('file', os.O_RDWR)
store(other + '/new'); os.setxattr(other + '/new', 'user.a', b'theirs'); os.rename(other + '/new', other + '/file')
calls = [lambda: os.setxattr(fd, 'user.a', b'ours'), lambda: os.removexattr(fd, 'user.a'), lambda: os.getxattr(fd, 'user.a').decode(),
         lambda: os.listxattr(fd), lambda: os.link('/proc/self/fd/%d' % fd, 'link', src_dir_fd=0, follow_symlinks=True)]
tell(*map(tried, calls), os.getxattr('file', 'user.a').decode(), os.listdir(other))`;
    expect(await told(program)).toEqual([...Array<string>(5).fill('ESTALE'), 'theirs', ['file']]);
  });

  itInPython('takes nothing else for an open file that it removes or replaces', async () => {
    const program = `
for name in 'a', 'b', 'new': store(name, name)
opened = [os.open(name, os.O_RDONLY) for name in 'ab']
os.unlink(other + '/a'); os.mkdir(other + '/a'); store(other + '/a/file'); os.unlink(other + '/b')
tell(tried(lambda: os.unlink('a')), tried(lambda: os.rename('new', 'b')), os.listdir(other + '/a'), sorted(os.listdir(other)))`;
    expect(await told(program)).toEqual(['EISDIR', null, ['file'], ['a', 'b']]);
  });

  itInPython('cuts nothing off that another mount writes while it allocates and punches', async () => {
    const program = `
import threading
store('file'); ours, theirs = os.open('file', os.O_RDWR), os.open(other + '/file', os.O_RDWR)
for at in range(0, 400, 10):
    writer = threading.Thread(target=os.pwrite, args=[theirs, b'!', at + 9]); writer.start()
    assert libc.fallocate64(ours, 16 * (at % 20 == 0), ctypes.c_int64(at), ctypes.c_int64(5)) == 0
    writer.join()
tell(os.pread(theirs, 500, 0).count(b'!'))`;
    expect(await told(program)).toEqual([40]);
  });

  itInPython('reads after each open what another mount has closed: longer, shorter, or of the same length and time', async () => {
    const program = `
import time
def read_after(text, pause=0):
    fd = os.open(other + '/file', os.O_WRONLY); os.write(fd, text); os.ftruncate(fd, len(text)); os.utime(fd, (5, 5)); os.close(fd)
    time.sleep(pause)
    fd = os.open('file', os.O_RDONLY)
    try: return os.read(fd, 99).decode()
    finally: os.close(fd)
store('file', '9'); os.stat('file')
# content is kept between two opens when it is a second old
tell(read_after(b'100'), read_after(b'ab', 1.1), read_after(b'cd', 1.1))`;
    expect(await told(program)).toEqual(['100', 'ab', 'cd']);
  });

  itInPython('lists names with the numbers that their files have', async () => {
    const program = `
for i in range(100): os.symlink('target', str(i))
entries = list(os.scandir(other))
tell(len(entries), [entry.name for entry in entries if entry.inode() != os.lstat(entry.name).st_ino])`;
    expect(await told(program)).toEqual([100, []]);
  });

  itInPython('has attributes of open folders and FIFOs that are removed or replaced', async () => {
    const program = `
for name in 'abc': os.mkdir(name, 0o750)
os.mkfifo('pipe', 0o640)
opened = [os.open('a', 0), os.open('b', 0), os.open('pipe', os.O_RDWR)]
os.rmdir('a'); os.rename('c', 'b'); os.unlink('pipe')
tell(*[[os.fstat(fd).st_nlink, oct(os.fstat(fd).st_mode)] for fd in opened])`;
    expect(await told(program)).toEqual([
      [0, '0o40750'],
      [0, '0o40750'],
      [0, '0o10640'],
    ]);
  });

  itInPython('does not let a file end early that another mount has removed or replaced', async () => {
    const program = `
def read_after(change):
    store(other + '/file', 'text'); store(other + '/new', 'new')
    fd = os.open('file', os.O_RDWR | os.O_APPEND)
    os.fstat(fd); change()
    try: return tried(lambda: os.pread(fd, 9, 0).decode())
    finally: os.close(fd)
tell(*map(read_after, [
    lambda: os.truncate(other + '/file', 0),
    lambda: os.rename(other + '/new', other + '/file'),
    lambda: os.unlink(other + '/file'),
]))`;
    expect(await told(program)).toEqual(['', 'ESTALE', 'ESTALE']);
  });

  itInPython('reads neither zeros nor an end from a file that another client has removed, whoever has written to it', async () => {
    const program = `
${removal()}
store('written', 'text'); store('filled')
written, filled = [os.open(other + '/' + name, os.O_RDONLY) for name in ('written', 'filled')]
os.fstat(written); os.fstat(filled)
store('filled', 'text'); os.unlink('filled')
# this mount does not know of the removal, and writes on
late = os.open('written', os.O_WRONLY); remove('written'); os.pwrite(late, b'!', 9)
tell(*[tried(lambda: os.pread(fd, 4, 0).decode()) for fd in (written, filled)])`;
    expect(await told(program)).toEqual(['ESTALE', 'ESTALE']);
  });

  itInPython('does not either while the attributes of that file are cached', async () => {
    const program = `
${removal()}
os.mkdir(other + '/in')
for name in 'ab': store(other + '/in/' + name, 'x' * 9000)
writers = [os.open(other + '/in/' + name, os.O_WRONLY) for name in 'ab']
readers = [os.open('in/' + name, os.O_RDONLY) for name in 'ab']
remove('in'); os.pwrite(writers[0], b'!', 0); os.pwrite(writers[1], b'!', 8999)
tell(*[tried(lambda: os.pread(fd, 4, 100).decode()) for fd in readers])`;
    expect(await told(program)).toEqual(['ESTALE', 'ESTALE']);
  });

  itInPython('shows the holder of a lock what the one before has written: in a mapping, and whatever time the file has', async () => {
    const program = `
def counted(name, read):
    store(name, '0'); ours, theirs = os.open(name, os.O_RDWR), os.open(other + '/' + name, os.O_RDWR); memory = mmap.mmap(ours, 1)
    for fd in ours, theirs, ours, theirs, ours:
        fcntl.flock(fd, fcntl.LOCK_EX)
        os.pwrite(fd, b'%d' % (int(read(fd, memory) if fd == ours else os.pread(fd, 1, 0)) + 1), 0); os.utime(fd, (5, 5)); memory[0]
        fcntl.flock(fd, fcntl.LOCK_UN)
    return open(other + '/' + name).read()
tell(counted('mapped', lambda fd, memory: memory[:]), counted('read', lambda fd, memory: os.pread(fd, 1, 0)))`;
    expect(await told(program)).toEqual(['5', '5']);
  });

  itInPython('shows the holder of a lock that the name of his file leads to another one', async () => {
    const program = `
store('lock'); store(other + '/new')
fd = os.open('lock', 0); before = os.fstat(fd).st_ino
theirs = os.open(other + '/lock', 0); fcntl.flock(theirs, fcntl.LOCK_EX)
os.rename(other + '/new', other + '/lock'); os.close(theirs)
fcntl.flock(fd, fcntl.LOCK_EX)
tell(os.stat('lock').st_ino != before)`;
    expect(await told(program)).toEqual([true]);
  });

  itInPython('frees the locks of an open file with its last descriptor, and leaves those of processes', async () => {
    const program = `
def lock(fd, start): return tried(lambda: bool(fcntl.fcntl(fd, fcntl.F_OFD_SETLK, struct.pack('hhqqi', fcntl.F_WRLCK, 0, start, 1, 0))))
store('file')
first, second = os.open('file', os.O_RDWR), os.open('file', os.O_RDWR)
copy = os.dup(first)
lock(first, 0); os.close(first)
while_open = lock(second, 0)
fcntl.lockf(copy, fcntl.LOCK_EX, 1, 5)
end, go = os.pipe()
if os.fork() == 0: os.close(go); os.read(end, 1); os._exit(0)
os.close(copy); fcntl.lockf(second, fcntl.LOCK_EX, 1, 5)
os.close(go); os.wait()
fcntl.fcntl(second, fcntl.F_OFD_SETLKW, struct.pack('hhqqi', fcntl.F_WRLCK, 0, 0, 1, 0))
tell(while_open, lock(second, 5))`;
    expect(await told(program)).toEqual(['EAGAIN', 'EAGAIN']);
  });

  itInPython('shows no zeros to a program that follows a log which another one writes', async () => {
    const program = `
def followed(name, flags):
    store(name); fd = os.open(name, os.O_RDONLY); found = b''
    if os.fork() == 0:
        log = os.open(name, os.O_WRONLY | flags)
        for _ in range(200): os.write(log, b'x' * 1500)
        os._exit(0)
    while os.waitpid(-1, os.WNOHANG)[0] == 0: found += os.read(fd, 1 << 20)
    return (found + os.read(fd, 1 << 20)).count(b'x')
tell(followed('appended', os.O_APPEND), followed('written', 0))`;
    expect(await told(program)).toEqual([300_000, 300_000]);
  });

  itInPython('makes files without a name, which can get one', async () => {
    const program = `
kept, dropped = [os.open('.', os.O_TMPFILE | os.O_RDWR, 0o600) for _ in 'ab']
for fd in kept, dropped: os.write(fd, b'text')
before = [os.fstat(kept).st_nlink, os.listdir('.')]
os.link('/proc/self/fd/%d' % kept, 'named', src_dir_fd=os.open('.', 0), follow_symlinks=True)
os.close(kept); os.close(dropped)
tell(before, os.listdir(other), open(other + '/named').read(), os.stat('named').st_nlink)`;
    expect(await told(program)).toEqual([[0, []], ['named'], 'text', 1]);
  });

  itInPython('refuses the names that removed files have, and no others', async () => {
    const program = `
store('.dfuse-removed-by me')
tell(tried(lambda: store('.dfuse-removed-0123456789abcdef-1')), os.listdir(other))`;
    expect(await told(program)).toEqual(['EINVAL', ['.dfuse-removed-by me']]);
  });

  itInPython('takes O_TRUNC of an empty file for a change', async () => {
    const program = `
store('stamp'); os.utime('stamp', (5, 5)); store('stamp')
tell(os.stat(other + '/stamp').st_mtime > 5)`;
    expect(await told(program)).toEqual([true]);
  });

  itInPython('allocates, punches and zeroes ranges, with and without a change of the size', async () => {
    const program = `
def after(mode, offset, length):
    store('file', 'abcdef'); fd = os.open('file', os.O_RDWR)
    assert libc.fallocate64(fd, mode, ctypes.c_int64(offset), ctypes.c_int64(length)) == 0
    os.close(fd)
    return open(other + '/file').read().replace('\\0', '.')
tell(after(0, 1, 2), after(0, 4, 4), after(1, 4, 4), after(3, 1, 2), after(3, 4, 4), after(16, 1, 2), after(16, 4, 4), after(17, 4, 4), after(16, 7, 1))`;
    expect(await told(program)).toEqual(['abcdef', 'abcdef..', 'abcdef', 'a..def', 'abcd..', 'a..def', 'abcd....', 'abcd..', 'abcdef..']);
  });

  itInPython('maps a file that is open for appending, where the kernel can', async () => {
    const program = `
fd = os.open('file', os.O_CREAT | os.O_RDWR | os.O_APPEND); os.write(fd, b'text')
def change():
    memory = mmap.mmap(fd, 4); memory[0] = ord('T'); os.write(fd, b'!'); memory.flush()
    return open(other + '/file').read()
tell(tried(change), tuple(map(int, os.uname().release.split('-')[0].split('.')[:2])) >= (6, 7))`;
    const [content, canMap] = (await told(program)) as [string, boolean];
    expect(canMap ? ['Text!'] : ['Text!', 'ENODEV']).toContain(content);
  });

  itAsRoot('gives the group of a set-group-id folder to all that is made in it, and the bit to folders', async () => {
    const program = `
os.umask(0o022); os.chown('.', 0, 77); os.chmod('.', 0o2775)
store('file'); os.mkdir('folder'); store('folder/file'); os.symlink('file', 'link'); os.mkfifo('pipe')
os.chmod('.', 0o775); store('later')
tell(*['%d %o' % (stat.st_gid, stat.st_mode & 0o7777) for stat in
       [os.lstat(other + '/' + name) for name in ('file', 'folder', 'folder/file', 'link', 'pipe', 'later')]])`;
    expect(await told(program)).toEqual(['77 644', '77 2755', '77 644', '77 777', '77 644', '0 644']);
  });

  itAsRoot('takes the set-id bits from a file that another user opens with O_TRUNC', async () => {
    const program = `
for name in 'by root', 'by user': store(name, 'text'); os.chmod(name, 0o6777)
store('by root')
if os.fork() == 0: os.setuid(8); store('by user'); os._exit(0)
os.wait()
tell(*[oct(os.stat(other + '/' + name).st_mode & 0o7777) for name in ('by root', 'by user')])`;
    expect(await told(program)).toEqual(['0o6777', '0o777']);
  });
});
