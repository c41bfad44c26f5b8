import { dfsMount, isDfsError, type Dfs } from '../src/index.js';
import type { FakeContainer } from './fake_container.js';
import { fakeMount } from './fake_mount.js';

async function errnoOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'ok',
    (error: unknown) => (isDfsError(error) ? error.code : String(error)),
  );
}

describe('a container with the POSIX extension', () => {
  let container: FakeContainer;
  let dfs: Dfs;
  beforeEach(async () => {
    ({ container } = await fakeMount());
    dfs = await dfsMount(container, { posix: true });
    await dfs.mkdir('/d');
  });
  afterEach(() => dfs.umount());

  const read = (path: string) => dfs.readFile(path, 'utf8');

  it('gives a file several names, all of the same rank', async () => {
    await dfs.writeFile('/a', 'one');
    await dfs.setxattr('/a', 'user.tag', Buffer.from('blue'));
    await dfs.link('/a', '/d/b');
    await dfs.link('/d/b', '/c');
    await dfs.chmod('/c', 0o600);
    await dfs.writeFile('/d/b', 'two');
    for (const path of ['/a', '/d/b', '/c']) {
      expect(await read(path)).toBe('two');
      expect(await dfs.stat(path)).toMatchObject({ nlink: 3, size: 3n, mode: 0o100600 });
      expect((await dfs.getxattr(path, 'user.tag')).toString()).toBe('blue');
      expect(await dfs.listxattr(path)).toEqual(['user.tag']);
    }
  });

  it('keeps what a file holds until its last name is gone, and nothing after that', async () => {
    await dfs.writeFile('/a', 'one');
    const before = container.liveObjects();
    for (const path of ['/d/b', '/d/c', '/e']) await dfs.link('/a', path);
    await dfs.remove('/a');
    await dfs.remove('/d', { force: true });
    expect(await dfs.stat('/e')).toMatchObject({ nlink: 1 });
    await dfs.writeFile('/other', 'two');
    await dfs.rename('/other', '/e');
    expect(await read('/e')).toBe('two');
    expect(container.liveObjects()).toBe(before);
    const shared: string[] = [];
    for await (const { name } of dfs.shared.readdir()) shared.push(name);
    expect(shared.sort()).toEqual(['/', 'DFS_SB_METADATA']);
  });

  it('goes on with a file that was opened by a name which is gone, or before it had two', async () => {
    await dfs.writeFile('/a', 'one');
    const file = await dfs.open('/a', { access: 'rw' });
    await dfs.link('/a', '/b');
    await file.chmod(0o640);
    await dfs.remove('/a');
    await file.write(Buffer.from('ONE'), 0);
    expect(await file.stat()).toMatchObject({ mode: 0o100640, nlink: 1 });
    expect(await read('/b')).toBe('ONE');
    await file.close();
  });

  it('reads, changes and copies the attributes of an open file after it has got a second name, and those of no other file', async () => {
    const [file, copy] = [await dfs.open('/a', { create: true }), await dfs.open('/copy', { create: true })];
    await file.xattrs.set('user.old', Buffer.from('1'));
    await dfs.link('/a', '/b');
    await file.xattrs.set('user.new', Buffer.from('2'));
    expect((await file.xattrs.get('user.old')).toString()).toBe('1');
    await copy.xattrs.copyFrom(dfs.root.xattrsOf('b'));
    expect((await dfs.listxattr('/copy')).sort()).toEqual(['user.new', 'user.old']);
    await dfs.rename('/copy', '/a');
    const calls = [file.xattrs.get('user.old'), file.xattrs.list(), file.xattrs.remove('user.old')];
    expect(await Promise.all(calls.map(errnoOf))).toEqual(['ENOENT', 'ENOENT', 'ENOENT']);
  });

  it('moves a file to its shelter when it loses its last name, and nothing else', async () => {
    await dfs.writeFile('/a', 'kept');
    await dfs.setxattr('/a', 'user.tag', Buffer.from('blue'));
    await dfs.link('/a', '/b');
    for (const name of ['/other', '/new']) await dfs.writeFile(name, name);
    let uses = 0;
    const onUsed = (): void => void uses++;
    const shelter = { oid: (await dfs.lookup('/a')).oid, place: dfs.root.entryPlace('safe', 'remove'), onUsed };
    for (const name of ['other', 'a']) await dfs.root.remove(name, { shelter });
    expect([uses, await errnoOf(dfs.stat('/safe'))]).toEqual([0, 'ENOENT']);
    await dfs.root.rename('new', dfs.root, 'b', { shelter });
    expect(uses).toBe(1);
    expect([await read('/b'), await read('/safe'), await dfs.listxattr('/safe')]).toEqual(['/new', 'kept', ['user.tag']]);
  });

  it('renames one of the names, and leaves both where they lead to the same file', async () => {
    await dfs.writeFile('/a', 'one');
    await dfs.link('/a', '/b');
    await dfs.rename('/a', '/b');
    expect(await dfs.stat('/a')).toMatchObject({ nlink: 2 });
    await dfs.rename('/a', '/d/a');
    await dfs.writeFile('/x', 'x');
    await dfs.exchange('/b', '/x');
    expect([await read('/d/a'), await read('/x'), await read('/b')]).toEqual(['one', 'one', 'x']);
  });

  it('links symlinks and special files, too, and refuses folders and names that are taken', async () => {
    await dfs.symlink('target', '/s');
    await dfs.link('/s', '/d/s');
    expect(await dfs.readlink('/d/s')).toBe('target');
    await dfs.mknod('/pipe', { type: 'fifo', mode: 0o600 });
    await dfs.mknod('/disk', { type: 'block', rdev: 0x801 });
    await dfs.link('/disk', '/d/disk');
    expect(await dfs.lstat('/pipe')).toMatchObject({ mode: 0o010600, size: 0n, nlink: 1 });
    expect(await dfs.lstat('/d/disk')).toMatchObject({ mode: 0o060644, rdev: 0x801, nlink: 2 });
    expect(await errnoOf(dfs.link('/d', '/d2'))).toBe('EPERM');
    expect(await errnoOf(dfs.link('/s', '/pipe'))).toBe('EEXIST');
    expect(await errnoOf(dfs.link('/none', '/new'))).toBe('ENOENT');
    expect(await errnoOf(dfs.open('/pipe'))).toBe('EINVAL');
    for (const path of ['/disk', '/d/disk', '/pipe', '/s', '/d/s']) await dfs.remove(path);
  });

  it('stores access times and the sticky bit', async () => {
    const ns = -1_500_000_001n;
    await dfs.setAttributes('/d', { atimeNs: ns, mode: 0o1777 });
    expect(await dfs.stat('/d')).toMatchObject({ atimeNs: ns, mode: 0o041777 });
    await dfs.utimes('/d', 5n);
    expect(await dfs.stat('/d')).toMatchObject({ atimeNs: ns, mtimeNs: 5n });
  });

  it('keeps it for all who mount it later', async () => {
    const other = await dfsMount(container);
    await other.writeFile('/a', '');
    await other.link('/a', '/b');
    expect((await dfs.stat('/b')).nlink).toBe(2);
    await other.umount();
  });
});

describe('a container without the POSIX extension', () => {
  it('refuses what its layout does not hold, and says what to do', async () => {
    const { dfs } = await fakeMount();
    await dfs.writeFile('/a', '');
    const calls = [dfs.link('/a', '/b'), dfs.mknod('/p', { type: 'fifo' }), dfs.chmod('/a', 0o101600)];
    for (const call of calls) {
      await expect(call).rejects.toMatchObject({
        code: 'ENOTSUP',
        message: expect.stringContaining('mount it with the option "posix"') as string,
      });
    }
    await dfs.setAttributes('/a', { atimeNs: 1n });
    expect((await dfs.stat('/a')).atimeNs).toBeGreaterThan(1n);
  });
});
