import { itWith, mountObstacle } from '../../src/mounts.js';
import { withTwoMounts } from './two_mounts.js';

const obstacle = mountObstacle();

/** `paused` stops a process for a block; `in_thread` runs a call beside the program; `blocked` waits until a task sleeps in a FUSE request. */
const TOOLS = `
import contextlib, signal, subprocess, threading, time
signal.signal(signal.SIGALRM, lambda *_: None)
@contextlib.contextmanager
def paused(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        # the other threads keep serving until the one that takes the signal has been scheduled
        while any('(stopped)' not in open(f'/proc/{pid}/task/{task}/status').read() for task in os.listdir(f'/proc/{pid}/task')): time.sleep(0.01)
        yield
    finally: os.kill(pid, signal.SIGCONT)
def in_thread(call):
    result = []
    thread = threading.Thread(target=lambda: result.append(tried(call))); thread.start()
    return thread, lambda: (thread.join(), result[0])[1]
def blocked(task):
    while 'request_wait_answer' not in open(f'/proc/{task}/wchan').read(): time.sleep(0.01)
def c(name, *args): return 'ok' if getattr(libc, name)(*args) >= 0 else errno.errorcode[ctypes.get_errno()]
def is_free(path): return subprocess.run(['flock', '-n', path, 'true']).returncode == 0
`;

(obstacle === undefined ? describe : describe.skip)(`a mount during a pause${obstacle ? `: not here, ${obstacle}` : ''}`, () => {
  const { temp, told, firstPid } = withTwoMounts();
  const run = (program: string) => told(`${TOOLS}\nengine, dfuse = ${temp().system.enginePids()[0]}, ${firstPid()}\n${program}`);
  const test = itWith('python3', 'flock');

  test('returns the true result of a modification whose caller handles a signal', async () => {
    const results = await run(`
for name in ['unlinked', 'renamed', 'truncated', 'linked', 'changed', 'log', 'lock']: store(name, '1')
log, lock = os.open('log', os.O_WRONLY | os.O_APPEND | os.O_DSYNC), os.open('lock', os.O_RDWR)
calls = [
    lambda: c('write', log, b'2', 1), lambda: c('unlink', b'unlinked'), lambda: c('rename', b'renamed', b'new'),
    lambda: c('mkdir', b'directory', 0o755), lambda: c('open', b'created', os.O_CREAT | os.O_EXCL | os.O_WRONLY | os.O_DSYNC, 0o644),
    lambda: c('truncate', b'truncated', ctypes.c_long(0)), lambda: c('link', b'linked', b'link'),
    lambda: c('setxattr', b'changed', b'user.a', b'1', 1, os.XATTR_CREATE), lambda: c('flock', lock, fcntl.LOCK_EX | fcntl.LOCK_NB)]
results = []
for call in calls:
    with paused(engine):
        thread, result = in_thread(call)
        blocked(thread.native_id); signal.pthread_kill(thread.ident, signal.SIGALRM); thread.join(1.5)
    results.append(result())
tell(results, sorted(os.listdir(other)), open(f'{other}/log').read(), os.path.getsize(f'{other}/truncated'), is_free(f'{other}/lock'))`);
    const names = ['changed', 'created', 'directory', 'link', 'linked', 'lock', 'log', 'new', 'truncated'];
    expect(results).toEqual([Array(9).fill('ok'), names, '12', 0, false]);
  }, 180_000);

  test('interrupts a wait for a lock, whether its holder, its mount or the engine blocks it, and takes no lock', async () => {
    const results = await run(`
results = []
for i, pause in enumerate([contextlib.nullcontext(), paused(dfuse), paused(engine)]):
    held = os.open(str(i), os.O_RDWR | os.O_CREAT); wanted = os.open(f'{other}/{i}', os.O_RDWR)
    fcntl.flock(held, fcntl.LOCK_EX)
    with pause:
        thread, result = in_thread(lambda: c('flock', wanted, fcntl.LOCK_EX))
        blocked(thread.native_id); signal.pthread_kill(thread.ident, signal.SIGALRM)
        outcome = result()
    fcntl.flock(held, fcntl.LOCK_UN); time.sleep(1)
    results.append([outcome, is_free(str(i))])
tell(*results)`);
    expect(results).toEqual(Array(3).fill(['EINTR', true]));
  }, 180_000);

  test('lets a killed caller exit, also after a handled signal, and releases its lock only after its write', async () => {
    const results = await run(`
results = []
for fatal in [signal.SIGKILL, signal.SIGTERM]:
    name = fatal.name; ready, go = os.pipe(), os.pipe()
    child = os.fork()
    if child == 0:
        fd = os.open(name, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_DSYNC); fcntl.flock(fd, fcntl.LOCK_EX)
        os.write(ready[1], b'.'); os.read(go[0], 1); os.write(fd, b'child '); os._exit(0)
    os.read(ready[0], 1); fd = os.open(name, os.O_WRONLY | os.O_APPEND)
    with paused(engine):
        os.write(go[1], b'.'); blocked(child)
        os.kill(child, signal.SIGALRM); time.sleep(1.5); os.kill(child, fatal)
        status = os.waitpid(child, 0)[1]
        thread, result = in_thread(lambda: fcntl.flock(fd, fcntl.LOCK_EX)); thread.join(0.5)
        is_early = not thread.is_alive()
    result(); os.write(fd, b'parent')
    results.append([os.WTERMSIG(status) == fatal, is_early, open(f'{other}/{name}').read()])
tell(*results)`);
    expect(results).toEqual(Array(2).fill([true, false, 'child parent']));
  }, 180_000);

  test('fences a mount that has lost its locks, and leaves those of the new holder alone', async () => {
    const results = await run(`
names = ['written', 'appended', 'truncated', 'punched', 'mapped', 'buffered', 'freed', 'tagged', 'copied']
for name in names: store(name, 'old')
mine = {name: os.open(name, os.O_RDWR | (os.O_APPEND if name == 'appended' else 0)) for name in names}
theirs = {name: os.open(f'{other}/{name}', os.O_RDWR) for name in names}
unlocked = os.open('unlocked', os.O_WRONLY | os.O_CREAT)
store('source', 'bad'); source = os.open('source', os.O_RDONLY)
for fd in mine.values(): fcntl.flock(fd, fcntl.LOCK_EX)
mapping = mmap.mmap(mine['mapped'], 3); mapping[:] = b'bad'
fcntl.flock(mine['freed'], fcntl.LOCK_UN); time.sleep(0.12)
os.pwrite(mine['buffered'], b'x' * 131072, 0)
with paused(dfuse):
    for fd in theirs.values(): fcntl.flock(fd, fcntl.LOCK_EX); os.ftruncate(fd, 0); os.pwrite(fd, b'new', 0)
    late = [in_thread(call) for call in [
        lambda: os.pwrite(mine['written'], b'bad', 0), lambda: os.write(mine['appended'], b'bad'),
        lambda: os.ftruncate(mine['truncated'], 0), lambda: c('fallocate', mine['punched'], 3, ctypes.c_long(0), ctypes.c_long(3)),
        lambda: os.setxattr(mine['tagged'], 'user.state', b'bad'), lambda: os.copy_file_range(source, mine['copied'], 3, 0, 0),
        lambda: fcntl.flock(mine['freed'], fcntl.LOCK_EX | fcntl.LOCK_NB), lambda: os.write(unlocked, b'fine')]]
    for thread, _ in late: blocked(thread.native_id)
errors = [result() for _, result in late] + [tried(mapping.flush), tried(lambda: os.fsync(mine['buffered']))]
time.sleep(3)
tell(errors, [os.pread(fd, 9, 0).decode() for fd in theirs.values()], is_free(f'{other}/freed'))`);
    expect(results).toEqual([[...Array(6).fill('EIO'), 'EAGAIN', 4, 'EIO', 'EIO'], Array(9).fill('new'), false]);
  }, 180_000);

  test('fences the calls that were in progress when a mount lost its locks', async () => {
    const results = await run(`
names = ['shortened', 'cleared', 'grown', 'log']
for name in names: store(name, 'old data')
mine = {name: os.open(name, os.O_RDWR | os.O_DIRECT | (os.O_APPEND if name == 'log' else 0)) for name in names}
theirs = {name: os.open(f'{other}/{name}', os.O_RDWR) for name in names}
for fd in mine.values(): fcntl.flock(fd, fcntl.LOCK_EX)
for fd in theirs.values(): os.pread(fd, 9, 0)
with contextlib.ExitStack() as resumes:
    with paused(engine):
        running = [in_thread(call) for call in [
            lambda: os.ftruncate(mine['shortened'], 1), lambda: c('fallocate', mine['cleared'], 3, ctypes.c_long(0), ctypes.c_long(2)),
            lambda: c('fallocate', mine['grown'], 0, ctypes.c_long(0), ctypes.c_long(99)), lambda: os.write(mine['log'], b'bad')]]
        for thread, _ in running: blocked(thread.native_id)
        time.sleep(0.5)
        resumes.enter_context(paused(dfuse))
    for fd in theirs.values(): fcntl.flock(fd, fcntl.LOCK_EX); os.ftruncate(fd, 0); os.pwrite(fd, b'new', 0); os.fsync(fd)
tell([result() for _, result in running], [os.pread(fd, 9, 0).decode() for fd in theirs.values()])`);
    expect(results).toEqual([Array(4).fill('EIO'), Array(4).fill('new')]);
  }, 180_000);
});
