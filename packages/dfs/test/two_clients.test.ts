import {
  dfsFromGlobal,
  dfsHandleFromGlobal,
  dfsHandleToGlobal,
  dfsMount,
  dfsPromises,
  dfsToGlobal,
  type Dfs,
  type DfsDirectory,
  type DfsFile,
} from '../src/index.js';
import { REMOVED_AT_ONCE_MAX } from '../src/names/remove.js';
import type { FakeContainer } from './fake_container.js';
import { fakeMount, treeOf } from './fake_mount.js';

const text = (value: string): Buffer => Buffer.from(value);

describe('two clients', () => {
  let container: FakeContainer;
  let a: Dfs;
  let b: Dfs;
  beforeEach(async () => {
    ({ container, dfs: a } = await fakeMount());
    b = await dfsMount(container);
  });

  it('share a mount and open entries without an RPC', async () => {
    await a.mkdir('/d/e', { recursive: true });
    const [file, directory] = [await a.open('/d/f', { create: true, access: 'rw' }), await a.lookup('/d/e')];
    container.calls = [];
    const shared = await dfsFromGlobal(container, dfsToGlobal(a));
    const sharedFile = (await dfsHandleFromGlobal(shared, dfsHandleToGlobal(a, file))) as DfsFile;
    const sharedDirectory = (await dfsHandleFromGlobal(shared, dfsHandleToGlobal(a, directory))) as DfsDirectory;
    expect(container.calls).toEqual([]);
    await sharedFile.write(text('shared'), 0);
    expect(await b.readFile('/d/f', 'utf8')).toBe('shared');
    await expect(shared.root.rename('d', sharedDirectory, 'cycle')).rejects.toMatchObject({ code: 'EINVAL' });
    await expect(dfsHandleFromGlobal(shared, dfsToGlobal(a))).rejects.toMatchObject({ code: 'EINVAL' });
  });

  it('that rename one file: one has it, the other is told', async () => {
    await a.writeFile('/job', text('work'));
    const results = await Promise.allSettled([a.rename('/job', '/job.a'), b.rename('/job', '/job.b')]);
    const [winner] = ['/job.a', '/job.b'].filter((_, i) => results[i]?.status === 'fulfilled');
    expect(results).toContainEqual({ status: 'rejected', reason: expect.objectContaining({ code: 'ENOENT' }) as Error });
    expect(await treeOf(b)).toEqual({ [winner!]: 'work' });
  });

  it('of which one removes a name that it has seen before the other changed it: what it names now goes', async () => {
    await a.writeFile('/f', text('first'));
    const lastSeen = (await a.root.find('f', 'stat'))?.inode;
    await b.rename('/f', '/moved');
    await expect(a.root.remove('f', { lastSeen })).rejects.toMatchObject({ code: 'ENOENT' });
    await b.writeFile('/f', text('second'));
    await a.root.remove('f', { lastSeen });
    expect(await treeOf(b)).toEqual({ '/moved': 'first' });
  });

  it.each(['readFile', 'copyFile'])(
    'of which one replaces a large file during %s of the other: that has it whole, or is told',
    async (call) => {
      const answers = new Set<unknown>();
      for (let before = 0; !answers.has('old'); before++) {
        container.pause = () => Promise.resolve();
        await Promise.all([a.writeFile('/f', Buffer.alloc(3 << 20, 'old')), a.writeFile('/new', text('new'))]);
        let calls = 0;
        container.pause = () => (calls++ === before ? b.rename('/new', '/f') : Promise.resolve());
        const fs = dfsPromises(a);
        const read = call === 'readFile' ? a.readFile('/f') : fs.copyFile('/f', '/copy').then(() => a.readFile('/copy'));
        const told = ({ code }: { code: string }): string => (code === 'ENOENT' ? 'ESTALE' : code);
        answers.add(await read.then((content) => (content.length === 3 << 20 ? 'old' : content.subarray(0, 9).toString()), told));
      }
      expect([...answers].sort()).toEqual(['ESTALE', 'new', 'old']);
    },
  );

  it('that create one name: one has it, the other is told', async () => {
    await b.mkdir('/d');
    for (const create of [(dfs: Dfs) => dfs.mkdir('/d/x'), (dfs: Dfs) => dfs.open('/d/y', { create: true, exclusive: true })]) {
      const results = await Promise.allSettled([create(a), create(b)]);
      const answers = results.map((result) => (result.status === 'fulfilled' ? 'ok' : (result.reason as { code: string }).code));
      expect(answers.sort()).toEqual(['EEXIST', 'ok']);
    }
  });

  it('of which one removes a folder that the other knows: nothing is stored in it any more', async () => {
    await a.mkdir('/out/deep', { recursive: true });
    await a.writeFile('/precious', text('the only copy'));
    const known = await a.directory('/out');
    await b.remove('/out', { force: true });
    for (const call of [
      a.writeFile('/out/day', text('1')),
      a.open('/out/day', { create: true }),
      a.mkdir('/out/new'),
      a.symlink('/x', '/out/link'),
      a.rename('/precious', '/out/precious'),
      a.mkdir('/out/deep/new'),
      known.mkdir('new'),
      known.writeFile('day', text('1')),
      a.root.rename('precious', known, 'precious'),
    ]) {
      await expect(call).rejects.toMatchObject({ code: 'ENOENT' });
    }
    expect(await treeOf(b)).toEqual({ '/precious': 'the only copy' });
    expect(container.liveObjects()).toBe(3);
  });

  it('of which one renames a folder, and takes an entry away at any moment: the other finds the folder by what is left', async () => {
    for (let moment = 1; moment <= 12; moment++) {
      await a.mkdir('/d');
      for (const name of ['x', 'y']) await a.writeFile(`/d/${name}`, text(name));
      const known = await a.directory('/d');
      await b.rename('/d', '/e');
      const end = container.calls.length + moment;
      container.pause = async () => {
        if (container.calls.length < end) return;
        container.pause = () => Promise.resolve();
        await b.rename('/e/x', '/x');
      };
      await known.writeFile('new', text('new'));
      container.pause = () => Promise.resolve();
      expect(await treeOf(b)).toMatchObject({ '/e/new': 'new', '/e/y': 'y' });
      for (const path of ['/e', '/x']) await b.remove(path, { force: true }).catch(() => undefined);
    }
  });

  it('of which one removes a file while the other opens it, or creates it if it is missing: that never fails', async () => {
    for (let moment = 1; moment <= 6; moment++) {
      await a.writeFile('/f', text('old'));
      const end = container.calls.length + moment;
      container.pause = async () => {
        if (container.calls.length < end) return;
        container.pause = () => Promise.resolve();
        await b.remove('/f');
      };
      const file = await a.root.openFile('f', { create: true, access: 'rw' });
      await file.close();
      container.pause = () => Promise.resolve();
      await b.remove('/f').catch(() => undefined);
    }
  });

  it('of which one makes a folder anew: the other finds the new one', async () => {
    await a.mkdir('/out');
    await a.writeFile('/out/day1', text('1'));
    await b.remove('/out', { force: true });
    await b.mkdir('/out');
    await a.writeFile('/out/day2', text('2'));
    await a.mkdir('/out/deep/er', { recursive: true });
    expect(await treeOf(b)).toEqual({ '/out': '/', '/out/day2': '2', '/out/deep': '/', '/out/deep/er': '/' });
  });

  it('of which one renames a folder: paths of the other end there, what it has opened goes on', async () => {
    await a.mkdir('/d/sub', { recursive: true });
    const known = await a.directory('/d/sub');
    await known.writeFile('one', text('1'));
    await b.rename('/d', '/e');
    await expect(a.writeFile('/d/sub/two', text('2'))).rejects.toMatchObject({ code: 'ENOENT' });
    await expect(a.readFile('/d/sub/one')).rejects.toMatchObject({ code: 'ENOENT' });
    await b.rename('/e/sub', '/f');
    await known.writeFile('two', text('2'));
    expect(await treeOf(b)).toEqual({ '/e': '/', '/f': '/', '/f/one': '1', '/f/two': '2' });
  });

  it('that move two folders each into the other: one does', async () => {
    for (const name of ['/x', '/y']) await a.mkdir(name);
    const results = await Promise.allSettled([a.rename('/x', '/y/x'), b.rename('/y', '/x/y')]);
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
    expect(Object.keys(await treeOf(b))).toHaveLength(2);
  });

  it('of which one removes a folder that the other fills all the time: it goes', async () => {
    await a.mkdir('/d/deep', { recursive: true });
    for (let i = 0; i < 300; i++) await a.symlink('t', `/d/deep/${i}`);
    let arrived = 0;
    container.pause = async () => {
      await new Promise(setImmediate);
      arrived++;
    };
    let isRemoved = false;
    const removal = a.remove('/d', { force: true }).then(() => {
      isRemoved = true;
    });
    for (let added = 0; !isRemoved; added++) {
      for (const until = arrived + 50; arrived < until && !isRemoved;) await new Promise(setImmediate);
      await b.symlink('t', `/d/deep/late${added}`).catch((error: unknown) => expect(error).toMatchObject({ code: 'ENOENT' }));
    }
    await removal;
    expect(await treeOf(b)).toEqual({});
  });

  it('of which one reads a file that the other replaces: it sees the old one or the new one', async () => {
    await a.writeFile('/f', text('old'));
    await a.writeFile('/new', text('new one'));
    const reads = Promise.all(
      Array.from({ length: 20 }, async (_, i) => {
        for (let turns = 0; turns < i; turns++) await new Promise(setImmediate);
        return [(await b.readFile('/f')).toString(), (await b.stat('/f')).size] as const;
      }),
    );
    container.pause = () => new Promise(setImmediate);
    await a.rename('/new', '/f');
    const seen = await reads;
    expect(new Set(seen.map(([content]) => content))).toEqual(new Set(['old', 'new one']));
    for (const [, size] of seen) expect([3n, 7n]).toContain(size);
  });
});

describe('two names on one object, as an interrupted rename could leave them before it was one commit', () => {
  it('become one by renaming one to the other', async () => {
    const { container, dfs } = await fakeMount();
    await dfs.mkdir('/d');
    await dfs.writeFile('/d/old', text('kept'));
    const { dkeys } = container.data((await dfs.directory('/d')).oid);
    dkeys.set('new', dkeys.get('old')!);
    await dfs.rename('/d/old', '/d/new');
    expect(await treeOf(dfs)).toEqual({ '/d': '/', '/d/new': 'kept' });
  });
});

describe('a folder with more than is removed at once', () => {
  it('is removed in parts', async () => {
    const { container, dfs } = await fakeMount();
    await dfs.mkdir('/many/deep', { recursive: true });
    const folder = await dfs.directory('/many/deep');
    await folder.symlink('one', 't');
    const { dkeys } = container.data(folder.oid);
    for (let i = 0; i < REMOVED_AT_ONCE_MAX; i++) dkeys.set(`copy ${i}`, dkeys.get('one')!);
    await dfs.writeFile('/many/f', text('x'));
    await dfs.remove('/many', { force: true });
    expect(await treeOf(dfs)).toEqual({});
    expect(container.liveObjects()).toBe(1);
  });
});
