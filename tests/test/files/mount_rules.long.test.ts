import { join } from 'node:path';

import { seededRandom } from '@daos/gurt';
import { seedsOf, until } from '@daos/gurt/testing';

import { itWith, mountObstacle } from '../../src/mounts.js';
import { Caller, randomCall } from './posix_calls.js';
import { isRoot, withTwoMounts } from './two_mounts.js';

const missing = mountObstacle();
if (missing) it.skip(`a mount as a local disk: not here, ${missing}`, () => undefined);

const itInPython = itWith('python3');
const itAsRoot = isRoot ? itInPython : it.skip;

(missing ? describe.skip : describe)('a mount, where programs expect what a local disk does,', () => {
  const { temp, told } = withTwoMounts();

  it.each(seedsOf('files/mount_rules', 2))('answers random calls as the disk of this machine does: DAOS_SEED=%d', async (seed) => {
    const random = seededRandom(seed);
    const [disk, mount] = [await Caller.in(join(temp().work, `disk ${seed}`)), await Caller.in(join(temp().work, 'first', `seed ${seed}`))];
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
    const kept = async (): Promise<boolean> => (await temp().daos(['fs', 'ls', 'daos://tank/home'])).stdout.includes('.dfuse-removed');
    await until(async () => !(await kept()), 200);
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
