import { itWith, mountObstacle } from '../../src/mounts.js';
import { withTwoMounts } from './two_mounts.js';

const missing = mountObstacle();
if (missing) it.skip(`handovers between mounts: not here, ${missing}`, () => undefined);

const itInPython = itWith('python3');

/** A writer on the first mount appends and syncs a record, and then its number. `follow` runs on the second, and counts its failures. */
const growing = (follow: string, readers = 1): string => `
size, last = 20000, 100
at = lambda n: 4096 + (n - 1) * size
out = os.open('file', os.O_RDWR | os.O_CREAT); os.write(out, bytes(4096)); os.fsync(out)
def write():
    for n in range(1, last + 1):
        os.pwrite(out, bytes([n]) * size, at(n)); os.fsync(out)
        os.pwrite(out, bytes([n]), 0); os.fsync(out)
def follow():
    file, seen, wrong = os.open(other + '/file', os.O_RDONLY), 0, 0
${follow.replace(/^/gm, '    ')}
    os._exit(min(wrong, 99))
children = [os.fork() or follow() for _ in range(${readers})]
write()
tell(*[os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) for child in children])`;

(missing ? describe.skip : describe).each([[[]], [['--async']]])('what a mount with the options %j hands over', (options: string[]) => {
  const { told } = withTwoMounts({ first: options, second: options });

  itInPython('is read up to the last synced record while the writer goes on', async () => {
    const follow = `
while seen < last:
    if seen := os.pread(file, 1, 0)[0]: wrong += os.pread(file, size, at(seen)) != bytes([seen]) * size`;
    expect(await told(growing(follow, 2))).toEqual([0, 0]);
  });

  itInPython('can be mapped at the size that fstat returns', async () => {
    const follow = `
while (end := os.fstat(file).st_size) < at(last + 1):
    with mmap.mmap(file, end, prot=mmap.PROT_READ) as mapping: wrong += end > 4096 and mapping[end - 1] == 0`;
    expect(await told(growing(follow))).toEqual([0]);
  });

  itInPython('appears in a mapping that was made larger than the file', async () => {
    const follow = `
libc.mmap.restype = ctypes.c_void_p
start = libc.mmap(None, ctypes.c_size_t(at(last + 1)), mmap.PROT_READ, mmap.MAP_SHARED, file, ctypes.c_long(0))
while seen < last:
    if seen := ctypes.string_at(start, 1)[0]: wrong += ctypes.string_at(start + at(seen), size) != bytes([seen]) * size`;
    expect(await told(growing(follow))).toEqual([0]);
  });

  itInPython('does not wait for the invalidations of other files', async () => {
    // Each write keeps a page locked until the other mount has dropped its own, and the invalidation of an fstat waits for that page.
    const program = `
import threading
for turn in range(10):
    gate, threads = threading.Barrier(20), []
    def call(function, *args): gate.wait(); function(*args)
    pairs = []
    for i in range(10):
        name, mounts = f'{turn}.{i}', ['.', other]
        store(name, 'h' * 100)
        writer, reader = [os.open(f'{mounts[(i + side) % 2]}/{name}', os.O_RDWR) for side in (0, 1)]
        os.pwrite(reader, b'm' * 10, 100); os.fsync(reader)
        pairs.append((writer, reader))
    for writer, reader in pairs:
        os.pread(writer, 10, 0); os.pread(reader, 10, 0)
        threads += [threading.Thread(target=call, args=args) for args in [(os.pwrite, writer, b'w', 8192), (os.fstat, writer)]]
    failures = []; threading.excepthook = lambda failure: failures.append(str(failure.exc_value))
    for thread in threads: thread.start()
    for thread in threads: thread.join()
    sizes = {os.fsync(writer) or os.fstat(reader).st_size for writer, reader in pairs}
    if failures or sizes != {8193}: break
tell(failures, *sizes)`;
    expect(await told(program)).toEqual([[], 8193]);
  });

  itInPython('ends where it was truncated, however far the kernel reads ahead', async () => {
    const program = `
data, lengths = os.urandom(12 << 20), []
for turn, size in enumerate([5000, 1 << 20, 3_000_001, 5 << 20, 7_000_000] * 3):
    with open('file', 'wb') as file: file.write(data)
    with open(other + '/file', 'rb', buffering=0) as file:
        found = file.read(1000); os.truncate('file', size)
        while more := file.read(3 << 20): found += more
    if found != data[:size]: lengths.append([size, len(found)])
tell(*lengths)`;
    expect(await told(program)).toEqual([]);
  });

  itInPython('has no links once it is removed, also while the remover has it open', async () => {
    const program = `
first = os.open('lock', os.O_RDWR | os.O_CREAT); os.write(first, b'text'); os.fsync(first)
second = os.open(other + '/lock', os.O_RDWR)
look = lambda: (os.fstat(second).st_nlink, os.pread(second, 9, 0).decode())
before = look(); os.rename('lock', 'moved'); moved = look(); os.unlink('moved'); removed = look()
os.write(first, b'more'); os.fsync(first)
tell(before, moved, removed, look())`;
    expect(await told(program)).toEqual([
      [1, 'text'],
      [1, 'text'],
      [0, 'text'],
      [0, 'textmore'],
    ]);
  });

  for (const [kind, lock] of [
    ['flock', 'fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)'],
    ['OFD lock', "fcntl.fcntl(file, fcntl.F_OFD_SETLK, struct.pack('hhqqi', fcntl.F_WRLCK, 0, 0, 0, 0)) and None"],
  ]) {
    itInPython(`includes the ${kind} of a closed file, but not that of one with another descriptor`, async () => {
      const program = `
store('file'); paths, refusals = ['file', other + '/file'], 0
def locked(path):
    file = os.open(path, os.O_RDWR)
    return file, tried(lambda: ${lock})
for turn in range(150):
    file, refusal = locked(paths[turn % 2]); refusals += refusal is not None
    os.close(file)
file, _ = locked(paths[0]); os.close(os.dup(file))
held = [locked(paths[1])[1] for _ in range(3)]
os.close(file)
tell(refusals, held, locked(paths[1])[1])`;
      expect(await told(program)).toEqual([0, ['EAGAIN', 'EAGAIN', 'EAGAIN'], null]);
    });
  }
});
