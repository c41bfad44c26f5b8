import { once } from 'node:events';
import { mkdir, open, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { itWith, mountAt, mountObstacle } from '../../src/mounts.js';
import { isRoot, withTwoMounts } from './two_mounts.js';

(mountObstacle() ? describe.skip : describe)('a node ID never names another file', () => {
  const { temp, told } = withTwoMounts({ second: [] });
  const daos = async (...words: string[]): Promise<void> => expect(await temp().daos(words)).toMatchObject({ code: 0 });

  (isRoot ? itWith('python3') : it.skip)('in a file handle from another mount', async () => {
    const program = `
def handle_of(path):
    handle = ctypes.create_string_buffer(struct.pack('I', 128), 136)
    assert libc.name_to_handle_at(-100, path.encode(), handle, ctypes.byref(ctypes.c_int()), 0) == 0
    return handle
def read(directory, handle):
    fd = libc.open_by_handle_at(os.open(directory, os.O_RDONLY), handle, os.O_RDONLY)
    return errno.errorcode[ctypes.get_errno()] if fd < 0 else os.read(fd, 9).decode()
for name in 'ab': store(name, name)
for name in 'ba': os.stat(other + '/' + name)
tell(read('.', handle_of('a')), read(other, handle_of('a')))`;
    expect(await told(program)).toEqual(['a', 'ESTALE']);
  });

  /** Mounts the pool. `link` leads to a new container with the files `a` and `b`, which is also at `byLabel`. */
  async function withContainer(label: string, use: (link: string, byLabel: string) => Promise<void>): Promise<void> {
    const [pool, link] = [join(temp().work, label), join(temp().work, 'first', label, 'link')];
    await mkdir(join(link, '..'));
    await daos('container', 'create', 'tank', label, '--type=POSIX', '--path', link);
    for (const name of ['a', 'b']) await writeFile(join(link, name), name);
    const mount = await mountAt(temp(), pool, ['tank', '--disable-caching']);
    try {
      await use(join(pool, 'home', label, 'link'), join(pool, label));
    } finally {
      mount.kill('SIGINT');
      await once(mount, 'exit');
    }
  }

  it('when a container that was entered through a link is entered by its label', () =>
    withContainer('twice', async (link, byLabel) => {
      const a = await open(join(link, 'a'));
      const b = await open(join(byLabel, 'b'));
      expect([await a.readFile('utf8'), await b.readFile('utf8')]).toEqual(['a', 'b']);
      await Promise.all([a.close(), b.close()]);
    }));

  it('when access to a container with open files is revoked and granted again', () =>
    withContainer('evicted', async (link) => {
      const a = await open(join(link, 'a'));
      for (const principal of ['OWNER@', 'GROUP@']) await daos('container', 'delete-acl', 'tank', 'evicted', '--principal', principal);
      await daos('container', 'evict', 'tank', 'evicted', '--all');
      await expect(stat(link)).rejects.toMatchObject({ syscall: 'stat' });
      await daos('container', 'update-acl', 'tank', 'evicted', '--entry', 'A::OWNER@:rwdtTaAo');
      const b = await open(join(link, 'b'));
      await expect(a.readFile('utf8')).rejects.toMatchObject({ errno: -116 });
      await Promise.allSettled([a.close(), b.close()]);
      expect(await readFile(join(link, 'a'), 'utf8')).toBe('a');
    }));
});
