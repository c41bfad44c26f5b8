import { itLong } from '@daos/gurt/testing';

import { dfsMount, type Dfs, type DfsDirectory, type NewEntry } from '../src/index.js';
import { REMOVED_AT_ONCE_MAX } from '../src/names/remove.js';
import type { FakeContainer } from './fake_container.js';
import { fakeMount, treeOf } from './fake_mount.js';

function file(directory: DfsDirectory, name: string, content = name): NewEntry {
  return { directory, name, body: { kind: 'file', content: Buffer.from(content) }, attributes: {} };
}

describe('a batch of new entries', () => {
  it('is one commit, across directories', async () => {
    const { container, dfs } = await fakeMount();
    const directory = await dfs.root.mkdir('d');
    container.calls = [];
    await directory.batches.create([
      { ...file(directory, 'f'), attributes: { mode: 0o600, uid: 7, xattrs: new Map([['user.a', Buffer.from('b')]]) } },
      { directory: dfs.root, name: 'l', body: { kind: 'symlink', target: 'd/f' }, attributes: {} },
      { directory, name: 'e', body: { kind: 'directory' }, attributes: {} },
    ]);
    expect(container.calls).toEqual(['commit']);
    expect(await treeOf(dfs)).toEqual({ '/d': '/', '/d/e': '/', '/d/f': 'f', '/l': '-> d/f' });
    expect([await dfs.stat('/l'), await dfs.listxattr('/d/f')]).toMatchObject([{ mode: 0o100600, uid: 7 }, ['user.a']]);
  });

  it('stores nothing when a name is taken or repeated, content is too large, or a directory is gone', async () => {
    const { dfs } = await fakeMount();
    const { root } = dfs;
    await dfs.writeFile('/taken', 'old');
    const gone = await root.mkdir('gone');
    await dfs.remove('/gone');
    for (const [entry, code] of [
      [file(root, 'taken'), 'EEXIST'],
      [file(root, 'new'), 'EEXIST'],
      [file(root, 'large', 'x'.repeat(65_537)), 'EFBIG'],
      [file(gone, 'f'), 'ENOENT'],
    ] as const) {
      await expect(root.batches.create([file(root, 'new'), entry])).rejects.toMatchObject({ code });
    }
    expect(await treeOf(dfs)).toEqual({ '/taken': 'old' });
  });

  it('inherits the group that another client has just given to its setgid directory', async () => {
    const { container, dfs } = await fakeMount();
    const directory = await dfs.root.mkdir('d');
    await (await (await dfsMount(container)).directory('/d')).changeAttributes({ mode: 0o2775, gid: 2000 });
    await directory.batches.create([file(directory, 'f')]);
    expect((await dfs.stat('/d/f')).gid).toBe(2000);
  });

  it('is not updated once one of its entries has been replaced', async () => {
    const { dfs } = await fakeMount();
    const created = await dfs.root.batches.create([file(dfs.root, 'a'), file(dfs.root, 'b')]);
    await dfs.rename('/a', '/b');
    const updates = created.map((entry) => ({ entry, attributes: { mode: 0o777 } }));
    await expect(dfs.root.batches.update(updates)).rejects.toMatchObject({ code: 'ENOENT' });
    expect([await treeOf(dfs), (await dfs.stat('/b')).mode]).toEqual([{ '/b': 'a' }, 0o100644]);
  });
});

describe('removing a tree that is too large for one commit', () => {
  const PER_DIRECTORY = 10;
  const DIRECTORIES = Math.ceil(REMOVED_AT_ONCE_MAX / PER_DIRECTORY);
  let container: FakeContainer;
  let dfs: Dfs;

  beforeEach(async () => {
    ({ container, dfs } = await fakeMount());
    const top = await dfs.root.mkdir('top');
    for (let i = 0; i < DIRECTORIES; i++) {
      const directory = await top.mkdir(`d${i}`);
      await top.batches.create(Array.from({ length: PER_DIRECTORY }, (_, k) => file(directory, `f${k}`)));
    }
    container.calls = [];
  });

  it('takes one commit per several hundred entries and leaves no object', async () => {
    await dfs.remove('/top', { force: true });
    expect(container.calls.filter((call) => call === 'commit').length).toBeLessThanOrEqual(10);
    expect([await treeOf(dfs), container.liveObjects()]).toEqual([{}, 1]);
  });

  itLong('spares a subtree of several batches that another client moves out meanwhile', async () => {
    const other = await dfsMount(container);
    await dfs.mkdir('/outer');
    await dfs.rename('/top', '/outer/top');
    const objects = container.liveObjects();
    container.pause = async () => {
      if (container.calls.at(-1) !== 'commit') return;
      container.pause = () => Promise.resolve();
      await other.rename('/outer/top', '/top');
    };
    await dfs.remove('/outer', { force: true });
    expect(container.liveObjects()).toBe(objects - 1);
  });

  itLong('spares what another client moves out meanwhile, and leaks nothing that it adds', async () => {
    const other = await dfsMount(container);
    container.pause = async () => {
      if (container.calls.at(-1) !== 'commit') return;
      container.pause = () => Promise.resolve();
      await other.rename('/top/d0', '/saved');
      await other.rename('/top/d1/f0', '/file');
      await other.writeFile('/top/d10/late', 'x');
    };
    await dfs.remove('/top', { force: true });
    const saved = Array.from({ length: PER_DIRECTORY }, (_, k) => [`/saved/f${k}`, `f${k}`]);
    expect(await treeOf(other)).toEqual({ '/saved': '/', '/file': 'f0', ...Object.fromEntries(saved) });
    // Besides the files: the superblock, the root and /saved.
    expect(container.liveObjects()).toBe(PER_DIRECTORY + 1 + 3);
  });
});
