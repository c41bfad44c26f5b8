import { join } from 'node:path';

import type { Pool } from '@daos/client';
import { DaosError, objectIdClass } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { DfsError, dfsCall } from '../src/error.js';
import { dfsContCreate, dfsMount, type Dfs } from '../src/index.js';
import { nameBytes, pathComponents } from '../src/name.js';
import { OidAllocator } from '../src/oid_allocator.js';
import { effectiveTimes, timeOfEpoch } from '../src/stat.js';
import type { Inode } from '../src/layout.js';
import { fakeMount, treeOf } from './fake_mount.js';

describe('names', () => {
  it('of 255 bytes are valid, of 256 EINVAL; any byte but / and NUL is legal', () => {
    expect(nameBytes('x'.repeat(255), 'open')).toHaveLength(255);
    expect(nameBytes(Buffer.from([0x0a, 0xff, 0xfe]), 'open')).toEqual(Buffer.from([0x0a, 0xff, 0xfe]));
    for (const bad of ['x'.repeat(256), '', 'a/b', 'a\0b']) expect(() => nameBytes(bad, 'open')).toThrow(/EINVAL/);
    for (const dots of ['.', '..']) expect(() => nameBytes(dots, 'open')).toThrow(/ENOTSUP/);
  });

  it('come out of a path without empty parts and dots', () => {
    expect(pathComponents('//a/./b//', 'open').map(String)).toEqual(['a', 'b']);
    expect(() => pathComponents('relative', 'open')).toThrow(/EINVAL/);
    expect(() => pathComponents(`/${'x'.repeat(4096)}`, 'open')).toThrow(/EINVAL/);
  });
});

describe('chunk sizes', () => {
  it('that no file can have are EINVAL, before anything is made', async () => {
    const { dfs } = await fakeMount();
    await expect(dfsContCreate({} as Pool, { chunkSize: 2 ** 32 })).rejects.toMatchObject({ code: 'EINVAL' });
    for (const chunkSize of [2 ** 32, -1, 0.5]) {
      await expect(dfs.open('/f', { create: true, access: 'w', chunkSize })).rejects.toMatchObject({ code: 'EINVAL' });
    }
    expect(await treeOf(dfs)).toEqual({});
  });
});

describe('what a folder hands on to new entries', () => {
  const inodeOf = async (dfs: Dfs, path: string): Promise<Inode | undefined> => (await dfs.lookup(path)).inode;

  it('can be changed at any time, and holds for what is made from then on, also by who has the folder open', async () => {
    const { dfs } = await fakeMount();
    for (const folder of ['/', '/a']) {
      const at = (name: string): string => join(folder, name);
      if (folder !== '/') await dfs.mkdir(folder);
      await dfs.writeFile(at('before'), 'x');
      const open = await dfs.directory(folder);
      await dfs.setAttributes(folder, { chunkSize: 65_536, class: 'S2' });
      await dfs.writeFile(at('after'), 'x');
      await dfs.mkdir(at('below/deep'), { recursive: true });
      await dfs.writeFile(at('below/deep/file'), 'x');
      expect((await inodeOf(dfs, at('before')))?.chunkSize).toBe(0);
      for (const path of ['after', 'below/deep/file']) {
        const inode = await inodeOf(dfs, at(path));
        expect([inode?.chunkSize, objectIdClass(inode?.oid ?? { hi: 0n, lo: 0n }).name]).toEqual([65_536, 'S2']);
      }
      await dfs.setAttributes(folder, { chunkSize: null, class: null });
      expect(await dfs.lookup(folder)).toMatchObject({ inode: { chunkSize: 0, objectClass: 0 } });
      await open.writeFile('again', 'x');
      expect((await inodeOf(dfs, at('again')))?.chunkSize).toBe(0);
    }
  });

  it('is not for files, nor may it be what no file can have', async () => {
    const { dfs } = await fakeMount();
    await dfs.writeFile('/f', 'x');
    await expect(dfs.setAttributes('/f', { chunkSize: 65_536 })).rejects.toMatchObject({ code: 'ENOTSUP' });
    await expect(dfs.setAttributes('/', { chunkSize: 2 ** 32 })).rejects.toMatchObject({ code: 'EINVAL' });
    await expect(dfs.setAttributes('/', { class: 'X9' })).rejects.toThrow(/unknown object class "X9"/);
  });
});

describe('object ids of a mount', () => {
  it('share one low word, never repeat, and never touch the reserved ones', async () => {
    let allocations = 0;
    const oids = new OidAllocator(() => Promise.resolve(BigInt(allocations++)), 2);
    const seen = new Set<string>();
    for (let i = 0; i < 1000; i++) {
      const { hi, lo } = await oids.next();
      expect(lo === 0n && hi <= 1n).toBe(false);
      seen.add(`${hi}.${lo}`);
    }
    expect(seen.size).toBe(1000);
    expect(allocations).toBe(1);
  });

  it('come from a new low word after a reconnection', async () => {
    let [allocations, handle] = [0, 'first'];
    const oids = new OidAllocator(
      () => Promise.resolve(BigInt(++allocations)),
      undefined,
      () => handle,
    );
    const lows = [(await oids.next()).lo, (await oids.next()).lo];
    handle = 'second';
    lows.push((await oids.next()).lo, (await oids.next()).lo);
    expect(lows).toEqual([1n, 1n, 2n, 2n]);
  });

  it('asked for at once allocate once', async () => {
    let allocations = 0;
    const oids = new OidAllocator(async () => {
      await new Promise((resolve) => setTimeout(resolve, 5));
      return BigInt(++allocations);
    });
    const ids = await Promise.all(Array.from({ length: 50 }, () => oids.next()));
    expect(new Set(ids.map((id) => id.hi)).size).toBe(50);
    expect(allocations).toBe(1);
  });
});

describe('times', () => {
  const inode = { mtimeNs: 100n, ctimeNs: 200n, objectHlc: 0n } as Inode;
  const epoch = 0x1234_5678_9abc_0000n;

  it('are those of the entry while the object has no data', () => {
    expect(effectiveTimes(inode, 0n)).toEqual({ mtimeNs: 100n, ctimeNs: 200n });
  });
  it('follow the last change of the object', () => {
    expect(effectiveTimes(inode, epoch)).toEqual({ mtimeNs: timeOfEpoch(epoch), ctimeNs: timeOfEpoch(epoch) });
  });
  it('show a set mtime until the object changes again', () => {
    expect(effectiveTimes({ ...inode, objectHlc: epoch }, epoch | 5n).mtimeNs).toBe(100n);
    expect(effectiveTimes({ ...inode, objectHlc: epoch }, epoch + (1n << 30n)).mtimeNs).toBe(timeOfEpoch(epoch + (1n << 30n)));
  });
});

describe('a recursive mkdir', () => {
  it('goes through symlinks to folders, and through nothing else', async () => {
    const { dfs } = await fakeMount();
    await dfs.mkdir('/real/deep', { recursive: true });
    await dfs.symlink('real/deep', '/link');
    await dfs.symlink('../../link', '/real/deep/up');
    await dfs.symlink('/', '/root');
    await dfs.mkdir('/root/link/up/a/b', { recursive: true });
    for (const path of ['/link', '/root', '/link/a/b']) await dfs.mkdir(path, { recursive: true });
    expect(Object.keys(await treeOf(dfs)).filter((path) => path.includes('a/'))).toEqual(['/real/deep/a/b']);
    await dfs.writeFile('/file', Buffer.from('x'));
    await dfs.symlink('file', '/to-file');
    await dfs.symlink('nowhere', '/dangling');
    for (const [path, code] of [
      ['/file/x', 'ENOTDIR'],
      ['/to-file', 'ENOTDIR'],
      ['/dangling/x', 'ENOENT'],
    ]) {
      await expect(dfs.mkdir(path ?? '', { recursive: true })).rejects.toMatchObject({ code });
    }
  });
});

describe('await using', () => {
  it('closes a handle or a mount, unless that was done before', async () => {
    const { dfs } = await fakeMount();
    await dfs.mkdir('/d');
    await dfs.writeFile('/f', Buffer.from('x'));
    const left = [];
    for (const path of ['/d', '/f']) {
      await using open = await dfs.lookup(path);
      await using closed = await dfs.lookup(path);
      await closed.close();
      left.push(open);
    }
    for (const handle of left) await expect(handle.close()).rejects.toMatchObject({ der: 'NO_HDL' });
    await using mount = dfs;
    await mount.umount();
  });
});

describe('extended attributes', () => {
  it('are copied from container to container as bytes, beside those that are there', async () => {
    const [{ dfs: from }, { dfs: to }] = [await fakeMount(), await fakeMount()];
    for (const dfs of [from, to]) await dfs.writeFile('/f', Buffer.from('x'));
    await from.setxattr('/f', 'empty', Buffer.alloc(0));
    await from.setxattr('/f', 'same', Buffer.from([0xff, 0]));
    await to.setxattr('/f', 'same', Buffer.from('old'));
    await to.setxattr('/f', 'own', Buffer.from('kept'));
    await to.root.xattrsOf('f').copyFrom(from.root.xattrsOf('f'));
    expect((await to.listxattr('/f')).sort()).toEqual(['empty', 'own', 'same']);
    expect(await to.getxattr('/f', 'same')).toEqual(Buffer.from([0xff, 0]));
  });
});

describe('errors', () => {
  it('of a read-only mount and of bad names come as rejections', async () => {
    const { container } = await fakeMount();
    const dfs = await dfsMount(container, { mode: 'ro' });
    const change: (() => Promise<unknown>)[] = [
      () => dfs.mkdir('/d'),
      () => dfs.mkdir('/d', { recursive: true }),
      () => dfs.open('/f', { create: true }),
      () => dfs.setxattr('/f', 'a', Buffer.alloc(1)),
      () => dfs.chmod('/f', 0o600),
      () => dfs.setAttributes('/f', { uid: 1 }),
      () => dfs.truncate('/f', 0n),
      () => dfs.root.mkdir('d'),
      () => dfs.root.setAttributes({ uid: 1 }),
      () => dfs.root.xattrs.set('a', Buffer.alloc(1)),
    ];
    for (const call of change) await expect(call()).rejects.toMatchObject({ code: 'EPERM' });
    const look: (() => Promise<unknown>)[] = [
      () => dfs.stat('f'),
      () => dfs.readFile('f'),
      () => dfs.getxattr('f', 'a'),
      () => dfs.directory('f'),
    ];
    for (const call of look) await expect(call()).rejects.toMatchObject({ code: 'EINVAL' });
  });
  it('of a read-only mount come with the write to an existing file, not with its open', async () => {
    const { container, dfs: writer } = await fakeMount();
    await writer.writeFile('/f', 'abc');
    const dfs = await dfsMount(container, { mode: 'ro' });
    for (const file of [await dfs.open('/f', { access: 'rw' }), await dfs.root.openFile('f', { access: 'rw' })]) {
      expect((await file.readRest(0)).toString()).toBe('abc');
      await expect(file.write(Buffer.from('x'), 0)).rejects.toMatchObject({ code: 'EPERM', syscall: 'write' });
    }
    await expect(dfs.open('/f', { access: 'rw', truncate: true })).rejects.toMatchObject({ code: 'EPERM', syscall: 'open' });
    expect(await writer.readFile('/f', 'utf8')).toBe('abc');
  });
  it('of DAOS become errno names with call and path', async () => {
    const failing = dfsCall('open', '/a', () => Promise.reject(new DaosError('NO_PERM', 'no')));
    await expect(failing).rejects.toMatchObject({ code: 'EPERM', errno: 1, syscall: 'open', path: '/a' });
    await expect(dfsCall('write', '/a', () => Promise.reject(new DaosError('NOSPACE')))).rejects.toBeInstanceOf(DfsError);
  });
});

describe('forEachLimit', () => {
  it('runs all items, at most so many at once', async () => {
    let running = 0;
    let most = 0;
    let done = 0;
    await forEachLimit(
      Array.from({ length: 40 }, (_, i) => i),
      7,
      async () => {
        most = Math.max(most, ++running);
        await new Promise((resolve) => setTimeout(resolve, 1));
        running--;
        done++;
      },
    );
    expect({ most, done }).toEqual({ most: 7, done: 40 });
  });
  it('throws the first failure after running work has ended', async () => {
    await expect(forEachLimit([1, 2, 3], 2, (i) => (i === 2 ? Promise.reject(new Error('two')) : Promise.resolve()))).rejects.toThrow(
      'two',
    );
  });
});

describe('what was opened in a folder', () => {
  it('goes on when the handle of that folder is closed, which itself does not', async () => {
    const { dfs } = await fakeMount();
    const outer = await dfs.root.mkdir('outer');
    const [inner, file] = [await outer.mkdir('inner'), await outer.openFile('file', { create: true })];
    await outer.close();
    await inner.writeFile('new', 'text');
    expect((await file.stat()).isFile()).toBe(true);
    for (const call of [() => outer.mkdir('late'), () => outer.readdir().next()]) {
      await expect(call()).rejects.toMatchObject({ code: 'EINVAL' });
    }
  });
});

describe('what an inode cannot hold', () => {
  it.each([{ uid: -2 }, { uid: 1.5 }, { gid: 2 ** 32 }, { mtimeNs: 2n ** 63n * 10n ** 9n }, { atimeNs: -(10n ** 30n) }])(
    'is EINVAL and changes nothing: %p',
    async (fields) => {
      const { dfs } = await fakeMount();
      await dfs.writeFile('/f', 'text');
      const before = await dfs.stat('/f');
      const file = await dfs.open('/f', { access: 'rw' });
      const refusal = { code: 'EINVAL', message: expect.stringContaining(Object.keys(fields)[0]!) as string };
      await expect(file.setAttributes({ size: 0n, ...fields })).rejects.toMatchObject(refusal);
      expect(await dfs.stat('/f')).toEqual(before);
    },
  );

  it('is EINVAL as the owner of something new', async () => {
    const { dfs } = await fakeMount();
    await expect(dfs.root.mkdir('d', { uid: -1 })).rejects.toMatchObject({ code: 'EINVAL', path: '/d' });
    await expect(dfs.root.createFile('f', { gid: NaN })).rejects.toMatchObject({ code: 'EINVAL', path: '/f' });
    expect(await treeOf(dfs)).toEqual({});
  });
});
