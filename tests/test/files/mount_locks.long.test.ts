import { itWith, mountObstacle } from '../../src/mounts.js';
import { withTwoMounts } from './two_mounts.js';

const KINDS = ['flock', 'ofd', 'posix'];
const WORKERS = 4;
const TURNS = 25;

const LOCKS = `
def record(type): return struct.pack('hhqqi', type, 0, 0, 0, 0)
def set_lock(kind, fd, locks, waits=True):
    if kind == 'flock': return fcntl.flock(fd, (fcntl.LOCK_EX if locks else fcntl.LOCK_UN) | (0 if waits else fcntl.LOCK_NB))
    commands = (fcntl.F_OFD_SETLK, fcntl.F_OFD_SETLKW) if kind == 'ofd' else (fcntl.F_SETLK, fcntl.F_SETLKW)
    fcntl.fcntl(fd, commands[waits], record(fcntl.F_WRLCK if locks else fcntl.F_UNLCK))
def start(run):
    pid = os.fork()
    if pid: return pid
    try: run(); os._exit(0)
    finally: os._exit(1)
def join(pid): assert os.waitpid(pid, 0)[1] == 0
`;

(mountObstacle() ? describe.skip : describe)('locks of real processes', () => {
  const { told } = withTwoMounts({ second: [] });
  const test = itWith('python3');

  for (const [mounts, directories] of [
    ['one mount', "['.']"],
    ['two mounts', "['.', other]"],
  ]) {
    for (const kind of KINDS) {
      test(`lose no increment: ${kind} on ${mounts}, released by unlock, close and exit`, async () => {
        const program = `${LOCKS}
def increment(path, release):
    fd = os.open(path, os.O_RDWR)
    set_lock('${kind}', fd, True)
    os.pwrite(fd, b'%08d' % (int(os.pread(fd, 8, 0)) + 1), 0)
    if release == 'unlock': set_lock('${kind}', fd, False)
    if release == 'close': os.close(fd)
def work(path, release):
    for turn in range(${TURNS}):
        if release == 'exit': join(start(lambda: increment(path, release)))
        else: increment(path, release)
def count(release):
    store(release, '00000000')
    paths = [directory + '/' + release for directory in ${directories}]
    for pid in [start(lambda: work(paths[i % len(paths)], release)) for i in range(${WORKERS})]: join(pid)
    return int(open(release).read())
tell(*map(count, ['unlock', 'close', 'exit']))`;
        expect(await told(program)).toEqual([WORKERS * TURNS, WORKERS * TURNS, WORKERS * TURNS]);
      });
    }
  }

  for (const kind of ['flock', 'ofd']) {
    test(`are free as soon as close has returned, also while the kernel reads ahead: ${kind}`, async () => {
      const program = `${LOCKS}
store(other + '/file', 'x' * (8 << 20))
next = os.open('file', os.O_RDWR)
set_lock('${kind}', next, True); set_lock('${kind}', next, False)
results = set()
for turn in range(20):
    fd = os.open('file', os.O_RDWR)
    set_lock('${kind}', fd, True)
    if turn % 2: os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED); os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_WILLNEED)
    os.close(fd)
    if turn % 4 < 2 and '${kind}' == 'ofd' and fcntl.fcntl(next, fcntl.F_OFD_GETLK, record(fcntl.F_WRLCK))[0] != fcntl.F_UNLCK: results.add('reported')
    results.add(tried(lambda: set_lock('${kind}', next, True, False)) or 'granted')
    set_lock('${kind}', next, False)
tell(*results)`;
      expect(await told(program)).toEqual(['granted']);
    });
  }

  test('exclude only within a mount if they are of a directory', async () => {
    const program = `${LOCKS}
tell(*[tried(lambda: set_lock('flock', os.open(path, os.O_RDONLY), True, False)) for path in ['.', '.', other]])`;
    expect(await told(program)).toEqual([null, 'EAGAIN', null]);
  });
});
