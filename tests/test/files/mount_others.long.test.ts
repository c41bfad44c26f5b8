import { release } from 'node:os';
import { join } from 'node:path';

import { WORKSPACE } from '../../src/index.js';
import { itWith, mountObstacle } from '../../src/mounts.js';
import { withTwoMounts } from './two_mounts.js';

const missing = mountObstacle();
if (missing) it.skip(`a mount beside others: not here, ${missing}`, () => undefined);

const itInPython = itWith('python3');

(missing ? describe.skip : describe)('a mount whose kernel has cached what others change', () => {
  const { temp, told } = withTwoMounts();

  /** Gives a program `remove`, which neither mount hears of. */
  const removal = (): string => `
import subprocess
daos = ${JSON.stringify([process.execPath, join(WORKSPACE, 'apps/daos/bin/daos.mjs')])}
os.environ['DAOS_AGENT_DRPC_DIR'] = ${JSON.stringify(temp().system.agentDir)}
def remove(name): subprocess.run(daos + ['fs', 'rm', '-r', os.path.abspath(name)], check=True)`;

  itInPython('creates a file anew that another mount has just removed', async () => {
    const program = `
store('file', 'old'); os.stat('file'); os.unlink(other + '/file'); store('file', 'new')
tell(open(other + '/file').read())`;
    expect(await told(program)).toEqual(['new']);
  });

  itInPython('finds at once what another mount has put into a folder that it is filling, however it came there', async () => {
    const program = `
import threading
def filled(number, put):
    folder, done = 'folder %d' % number, threading.Event()
    os.mkdir(folder)
    for name in range(60): store('%s/%d' % (folder, name))
    def look():
        name = 60
        while not done.is_set(): os.path.exists('%s/%d' % (folder, name := name + 1))
    looking = threading.Thread(target=look); looking.start()
    put('%s/%s/new' % (other, folder)); found = os.path.lexists(folder + '/new')
    done.set(); looking.join()
    return found, all(os.path.exists('%s/%d' % (folder, name)) for name in range(60))
def moved(path): store(other + '/moved'); os.rename(other + '/moved', path)
tell(*[filled(*one) for one in enumerate([store, os.mkdir, moved, lambda path: os.symlink('to', path)])])`;
    expect(await told(program)).toEqual(Array(4).fill([true, true]));
  });

  itInPython('is read by a mount without caching with one request each time, which can map and run its files all the same', async () => {
    const program = `
import shutil, subprocess
def asked(): return json.loads(os.getxattr(os.path.dirname(other), 'user.dfuse.query'))['statistics']['GETATTR']
store('file', 'old'); shutil.copy(shutil.which('echo'), 'echo')
read = os.open(other + '/file', os.O_RDONLY)
before = asked(); seen = {os.pread(read, 2, 0).decode() for _ in range(100)}; looks = asked() - before
store('file', 'longer')
now = os.pread(read, 9, 0).decode()
tell(*seen, now, mmap.mmap(read, 0, prot=mmap.PROT_READ)[:].decode(), subprocess.check_output([other + '/echo', 'runs'], text=True), looks < 10)`;
    const [major = 0, minor = 0] = release().split('.').map(Number);
    // older kernels would refuse the mapping
    expect(await told(program)).toEqual(['ol', 'longer', 'longer', 'runs\n', major * 100 + minor >= 606]);
  });

  itInPython('shows what is stored after each new mode, whatever was done to the file or folder before', async () => {
    const program = `
def shown(name):
    found = os.lstat(name)
    return [getattr(found, 'st_' + field) for field in ('mode', 'nlink', 'size', 'gid', 'atime_ns', 'mtime_ns', 'ctime_ns')]
def through(call, flags=os.O_RDWR):
    def change(name):
        descriptor = os.open(name, flags); os.fchmod(descriptor, 0o600); call(descriptor); os.fchmod(descriptor, 0o600); os.close(descriptor)
    return change
def mapped(descriptor):
    with mmap.mmap(descriptor, 0) as pages: pages[0] = 1; os.fchmod(descriptor, 0o600); pages.flush()
def by_other(then):
    def change(name): store(other + '/' + name, 'longer than it was'); then(name)
    return change
def locked(name):
    descriptor = os.open(name, os.O_RDWR); os.fchmod(descriptor, 0o600)
    with open(other + '/' + name, 'a') as file: fcntl.flock(file, fcntl.LOCK_EX); file.write('more'); file.flush()
    fcntl.flock(descriptor, fcntl.LOCK_EX); os.fchmod(descriptor, 0o600); os.close(descriptor)
def within(call):
    def change(name): store(name + '/a'); os.chmod(name, 0o700); call(name + '/a')
    return change
files = dict(
    write=through(lambda fd: os.pwrite(fd, b'x', 9)), append=through(lambda fd: os.write(fd, b'x'), os.O_WRONLY | os.O_APPEND),
    large=through(lambda fd: os.write(fd, bytes(1 << 20))), grow=through(lambda fd: os.posix_fallocate(fd, 0, 99)), mapped=through(mapped),
    cut=lambda name: os.truncate(name, 1), emptied=lambda name: os.close(os.open(name, os.O_WRONLY | os.O_TRUNC)),
    times=lambda name: os.utime(name, (1, 2)), link=lambda name: os.link(name, 'second name'), locked=locked,
    opened=by_other(lambda name: open(name).close()), evicted=by_other(lambda name: os.getxattr(name, 'user.dfuse.evict')))
folders = dict(
    made=within(lambda path: os.mkdir(path + 'b')), renamed=within(lambda path: os.rename(path, path + 'b')), removed=within(os.unlink),
    linked=within(lambda path: os.link(path, path + 'b')), entry=within(lambda path: os.chmod(path, 0o600)),
    marked=within(lambda path: os.setxattr(path, 'user.a', b'')))
def differs(name, change):
    os.mkdir(name) if name in folders else store(name, 'text')
    os.chmod(name, 0o700); change(name); os.chmod(name, 0o750)
    return shown(name) != shown(other + '/' + name)
tell(*[name for name, change in {**files, **folders}.items() if differs(name, change)])`;
    expect(await told(program)).toEqual([]);
  });

  itInPython('opens in place of a new file what another mount has just made, as the flags and its mode say', async () => {
    const program = `
def after(name, make, flags):
    tried(lambda: os.stat(name)); make(other + '/' + name)
    return tried(lambda: os.pread(os.open(name, os.O_CREAT | os.O_RDWR | flags), 9, 0).decode())
def secret(name): store(name, 'text'); os.chmod(name, 0o600 if os.getuid() == 0 else 0)
text = lambda name: store(name, 'text')
seen = [after('a', text, 0), after('b', text, os.O_TRUNC), after('c', text, os.O_EXCL), after('d', os.mkdir, 0)]
os.chmod('.', 0o777); tried(lambda: os.stat('e')); secret(other + '/e')
if os.getuid() == 0: os.seteuid(1234)
tell(*seen, tried(lambda: os.open('e', os.O_CREAT | os.O_RDONLY)))`;
    expect(await told(program)).toEqual(['text', '', 'EEXIST', 'EISDIR', 'EACCES']);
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

  itInPython('changes no file by a name that another mount has just taken from it, however many names it has', async () => {
    const program = `
def after_loss(names, lost, call):
    folder = '%d %d %s' % (names, lost, call.__name__); os.mkdir(folder); store(folder + '/0', 'old')
    for name in range(1, names): os.link(folder + '/0', '%s/%d' % (folder, name))
    path = '%s/%d' % (folder, lost); os.stat(path); os.unlink(other + '/' + path)
    return tried(lambda: call(path)), open('%s/%s/1' % (other, folder)).read()
def link(path): os.link(path, path + ' too')
tell(*[after_loss(names, lost, call) for names in (16, 17, 20) for lost in (0, names - 1) for call in (store, link)])`;
    const kept = [
      [null, 'old'],
      ['ENOENT', 'old'],
    ];
    expect(await told(program)).toEqual(Array(6).fill(kept).flat());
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
    // Once its cached attributes have expired, the kernel refuses the link itself, as it does for a removed file on a disk.
    const linkError = expect.stringMatching(/^(ESTALE|ENOENT)$/);
    expect(await told(program)).toEqual([...Array<string>(4).fill('ESTALE'), linkError, 'theirs', ['file']]);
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
    expect(await told(program)).toEqual(['', 'text', 'text']);
  });

  itInPython('reads to its end what another client has removed, by every means, cached or not', async () => {
    const program = `
${removal()}
content = os.urandom(5 << 19); os.mkdir('in'); names = [str(number) for number in range(8)]
for name in names:
    with open('in/' + name, 'wb') as file: file.write(content)
fds = [os.open(os.path.join(other if number % 2 else '.', 'in', name), 0) for number, name in enumerate(names)]
remove('in')
def whole(fd): return os.fdopen(os.dup(fd), 'rb').read() == content
def mapped(fd): return mmap.mmap(fd, 0, mmap.MAP_PRIVATE, mmap.PROT_READ)[:] == content
def holes(fd): return [os.lseek(fd, 7, os.SEEK_DATA), os.lseek(fd, 7, os.SEEK_HOLE), tried(lambda: os.lseek(fd, len(content), os.SEEK_DATA))]
def stat(fd): return os.fstat(fd).st_size
tell(*[tried(lambda: [whole, mapped, holes, stat][number // 2](fd)) for number, fd in enumerate(fds)], os.fstat(fds[1]).st_nlink)`;
    const holes = [7, 5 << 19, 'ENXIO'];
    expect(await told(program)).toEqual([true, true, true, true, holes, holes, 5 << 19, 5 << 19, 0]);
  });

  itInPython('does so past the cache, too, where the file has grown since it was opened', async () => {
    const program = `
store(other + '/file', 'a' * 4096); fd = os.open('file', os.O_RDWR | os.O_APPEND)
store(other + '/file', 'b' * 9000); os.unlink(other + '/file')
tell(os.pread(fd, 9, 8998).decode())`;
    expect(await told(program)).toEqual(['bb']);
  });

  itInPython('gives each reader one whole version of a file that another mount replaces without pause', async () => {
    const program = `
import threading
def version(number): return chr(65 + number % 26) * (200000 + number % 26)
def replace():
    for number in range(15): store(other + '/new', version(number)); os.rename(other + '/new', other + '/file')
store('file', version(0)); writer = threading.Thread(target=replace); writer.start(); answers = set()
while writer.is_alive(): answers.add(tried(lambda: open('file').read() in map(version, range(26))))
tell(*answers)`;
    expect(await told(program)).toEqual([true]);
  });

  itInPython('loses no line of a log that another mount exchanges for new ones without pause', async () => {
    const program = `
import threading
def rotate():
    for old in [other + '/log.%d' % number for number in range(20)]:
        store(old); assert libc.renameat2(-100, old.encode(), -100, (other + '/log').encode(), 2) == 0
def append():
    with open('log', 'a') as file: return file.write('.')
store('log'); rotator = threading.Thread(target=rotate); rotator.start(); answers = []
while rotator.is_alive(): answers.append(tried(append))
tell(sum(os.stat(other + '/' + name).st_size for name in os.listdir(other)) == answers.count(1), answers.count('ESTALE'))`;
    expect(await told(program)).toEqual([true, 0]);
  });

  itInPython('follows an open file that another mount renames, writes on, empties and at last removes', async () => {
    const program = `
store('log', 'one'); fd = os.open(other + '/log', os.O_RDWR); seen = []
def look(): seen.append([os.pread(fd, 99, 0).decode(), os.fstat(fd).st_size, os.fstat(fd).st_nlink])
def append(text):
    with open('log.1', 'a') as file: file.write(text)
os.rename('log', 'log.1'); store('log', 'next'); look()
append(' two'); os.truncate('log.1', 9); look()
os.ftruncate(fd, 2); look()
os.truncate('log.1', 0); look()
append('other'); look()
store('log.1', 'three'); os.unlink('log.1'); look()
tell(*seen, tried(lambda: os.ftruncate(fd, 1)))`;
    expect(await told(program)).toEqual([
      ['one', 3, 1],
      ['one two\0\0', 9, 1],
      ['on', 2, 1],
      ['', 0, 1],
      ['other', 5, 1],
      ['three', 5, 0],
      'ESTALE',
    ]);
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
    expect(await told(program)).toEqual(['ESTALE', 'text']);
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

  itInPython('holds one SQLite database for both', async () => {
    const program = `
import sqlite3, threading
def connect(folder): return sqlite3.connect(folder + '/db', timeout=60, isolation_level=None)
connect('.').execute('create table t(n integer)')
def count(folder):
    db = connect(folder)
    for _ in range(6): db.executescript('begin immediate; insert into t select count(*) from t; commit')
threads = [threading.Thread(target=count, args=[folder]) for folder in ('.', other)]
for thread in threads: thread.start()
for thread in threads: thread.join()
tell(*[connect('.').execute(query).fetchone() for query in ('pragma integrity_check', 'select count(distinct n), max(n) from t')])`;
    expect(await told(program)).toEqual([['ok'], [12, 11]]);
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
});
