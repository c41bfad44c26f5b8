import { itWith, mountObstacle } from '../../src/mounts.js';
import { withTwoMounts } from './two_mounts.js';

const missing = mountObstacle();
if (missing) it.skip(`the kernel's cache of a mount: not here, ${missing}`, () => undefined);

const itInPython = itWith('python3');

/** `file` is open as `fd`, and its two pages are cached. */
const CACHED = `
import random, time
store('file', 'a' * 8192)
fd = os.open('file', os.O_RDWR)
os.pread(fd, 8192, 0)`;

(missing ? describe.skip : describe)("the kernel's cache of a file that a program reads and writes in turns", () => {
  const { told } = withTwoMounts();

  itInPython('outlasts the writes', async () => {
    const program = `${CACHED}
def reads(): return json.loads(os.getxattr('..', 'user.dfuse.query'))['statistics']['READ']
before = reads()
for number in range(100): os.pwrite(fd, b'b', 2 * number); os.pread(fd, 1, 5000)
tell(reads() - before)`;
    const [reads] = (await told(program)) as [number];
    expect(reads).toBeLessThan(50);
  });

  itInPython('keeps no time from `stat`, which shows a buffered write at once and its stored time afterwards', async () => {
    const program = `${CACHED}
def shown(found): return found.st_size, found.st_mtime_ns, found.st_ctime_ns
def is_stored(look):
    before = look(); os.pwrite(fd, b'b', os.lseek(fd, 0, os.SEEK_END)); os.pread(fd, 1, 0)
    is_newer = all(new > old for new, old in zip(shown(look()), shown(before)))
    os.fsync(fd)
    return is_newer, shown(look()) == shown(os.stat(other + '/file'))
tell(*is_stored(lambda: os.fstat(fd)), *is_stored(lambda: os.stat('file')))`;
    expect(await told(program)).toEqual([true, true, true, true]);
  });

  itInPython('shows what another mount writes: soon, and at once under a lock or behind an append', async () => {
    const program = `${CACHED}
theirs = os.open(other + '/file', os.O_RDWR)
def seen(offset): os.pwrite(fd, b'b', 0); return os.pread(fd, 9, offset).decode()
seen(0); os.pwrite(theirs, b'soon', 8192)
any(seen(8192) or time.sleep(0.001) for _ in range(10000))
soon = seen(8192)
fcntl.flock(theirs, fcntl.LOCK_EX); os.pwrite(theirs, b'lock', 8192); fcntl.flock(theirs, fcntl.LOCK_UN)
fcntl.flock(fd, fcntl.LOCK_EX); locked = seen(8192)
os.pwrite(theirs, b' and', 8196); fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND); os.write(fd, b' more')
tell(soon, locked, os.pread(fd, 99, 8192).decode())`;
    expect(await told(program)).toEqual(['soon', 'lock', 'lock and more']);
  });

  itInPython('has the new end as soon as an append returns that the kernel has placed at the old end', async () => {
    const program = `${CACHED}
theirs = os.open(other + '/file', os.O_WRONLY | os.O_APPEND); fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND)
model, wrong = b'', []
for number in range(100):
    os.write(theirs, b'theirs'); os.write(fd, b'own'); model += b'theirsown'
    if os.pread(fd, 1024, 8192) != model: wrong.append(number)
tell(wrong)`;
    expect(await told(program)).toEqual([[]]);
  });

  itInPython('shows what another mount has written before new attributes were set', async () => {
    const program = `${CACHED}
theirs = os.open(other + '/file', os.O_WRONLY)
def shown(text, change):
    os.pread(fd, 8192, 0); os.pwrite(fd, b'b', 0); os.pwrite(theirs, text.encode(), 5000); change()
    any(os.pread(fd, 4, 5000).decode() == text or time.sleep(0.01) for _ in range(500))
    return os.pread(fd, 4, 5000).decode()
tell(shown('mode', lambda: os.fchmod(fd, 0o600)), shown('time', lambda: os.utime(fd, (5, 5))), shown('size', lambda: os.ftruncate(fd, 8192)))`;
    expect(await told(program)).toEqual(['mode', 'time', 'size']);
  });

  itInPython('holds what was written, by whatever means', async () => {
    const program = `${CACHED}
dice, model = random.Random(1), bytearray(b'a' * 8192)
only, appending = os.open('file', os.O_WRONLY), os.open('file', os.O_WRONLY | os.O_APPEND)
def put(at, data): model.extend(bytes(max(0, at - len(model)))); model[at:at + len(data)] = data
def cached(at, data): os.pwrite(fd, data, at); put(at, data)
def past_cache(at, data): os.pwrite(only, data, at); put(at, data)
def appended(_, data): os.write(appending, data); model.extend(data)
def cut(at, _): os.ftruncate(fd, at + 1); put(at + 1, b''); del model[at + 1:]
def mapped(at, data):
    with mmap.mmap(fd, 0) as pages: pages[at % len(model)] = model[at % len(model)] = data[0]; pages.flush()
wrong = []
for step in range(300):
    change = dice.choice([cached] * 6 + [past_cache, appended, cut, mapped])
    change(dice.randrange(len(model) + 6000), dice.randbytes(dice.choice([1, 700, 4096, 9000])))
    if os.pread(fd, 1 << 22, 0) != model: wrong.append([step, change.__name__])
os.fsync(only)
tell(wrong, open(other + '/file', 'rb').read() == model)`;
    expect(await told(program)).toEqual([[], true]);
  });
});

(missing ? describe.skip : describe)("the kernel's cache of a file that another mount changes", () => {
  const { told } = withTwoMounts({ second: [] });

  itInPython('never has old attributes, names or pages, whether the file is open or is opened by several programs at once', async () => {
    const program = `
import concurrent.futures
def load(_):
    with open('file') as file: return file.read(4)
store('file'); held, wrong = os.open('file', os.O_RDONLY), []
for number in range(1, 40):
    text = f'{number:04}'
    with open(other + '/file', 'r+') as file: file.write(text * number)
    os.chmod(other + '/file', 0o600 + number); store(f'{other}/{number}')
    with concurrent.futures.ThreadPoolExecutor(4) as pool: opened = set(pool.map(load, range(4)))
    found = [opened, os.pread(held, 4, 0).decode(), os.stat('file').st_size, os.fstat(held).st_mode & 0o777]
    if found + [os.path.exists(str(n)) for n in (number, number + 1)] != [{text}, text, 4 * number, 0o600 + number, True, False]: wrong.append(number)
tell(wrong)`;
    expect(await told(program)).toEqual([[]]);
  });
});
