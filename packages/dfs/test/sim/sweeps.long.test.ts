import { DaosError } from '@daos/common';
import { seededRandom } from '@daos/gurt';

import { S_IFDIR, S_IFREG, type Inode } from '../../src/layout.js';
import { ChunkCache } from '../../src/vfs/cache/chunk_cache.js';
import type { Node } from '../../src/vfs/cache/node.js';
import type { Context } from '../../src/vfs/context.js';
import { ROOT_ID, type NodeId } from '../../src/vfs/index.js';
import { ROOT, inodeOf } from './model_container.js';
import { OneMount } from './one_mount.js';
import { createEntry, walk } from './programs.js';

function shuffled(paths: readonly string[]): string[] {
  const [random, left] = [seededRandom(1), [...paths]];
  return paths.flatMap(() => left.splice(random.below(left.length), 1));
}

/** A new mount of directories `d0`, `d1` and so on, whose files begin with their paths. */
function dataSet(directories: number, files: number, nodesMax = 65_536) {
  const mount = new OneMount('close', {}, nodesMax);
  const { store, kernel, used } = mount;
  const { container } = mount.cluster;
  let hi = 1000n;
  const newInode = (mode: number): Inode => inodeOf(mode, { hi: ++hi, lo: 0n });
  const inodes = new Map<string, Inode>();
  for (let i = 0; i < directories; i++) {
    container.commit(createEntry(ROOT, `d${i}`, newInode(S_IFDIR)));
    for (let j = 0; j < files; j++) {
      const [name, inode] = [String(j).padStart(4, '0'), newInode(S_IFREG)];
      container.commit(createEntry(mount.inode(`d${i}`), name, inode));
      container.object(inode.oid).write(0, Buffer.from(`d${i}/${name}`), container.nextEpoch());
      inodes.set(`d${i}/${name}`, inode);
    }
  }
  /** `ahead`: the entries of batched lookups with content. `readsMs`: when the content of known files was requested. */
  const sent = { lookups: 0, ahead: 0, pages: 0, readsMs: new Set<number>() };
  const [readEntries, listNames, read] = [store.readEntries.bind(store), store.listNames.bind(store), store.read.bind(store)];
  store.isNear = () => true;
  store.readEntries = (oid, names, link) => {
    sent.lookups++;
    if (link && names.length > 1) sent.ahead += names.length;
    return readEntries(oid, names, link);
  };
  store.listNames = (oid, anchor, limit) => (limit && sent.pages++, listNames(oid, anchor, limit ?? 512));
  store.read = (...args) => (sent.readsMs.add(mount.simulation.nowMs), read(...args));
  const find = async (path: string): Promise<NodeId> => {
    let node = ROOT_ID;
    for (const name of path.split('/')) node = await kernel.find(used, node, name);
    return node;
  };
  const cat = (paths: readonly string[]): Promise<string[]> =>
    mount.run(async () => {
      const texts: string[] = [];
      for (const path of paths) {
        const handle = await kernel.open(await find(path), false);
        const into = Buffer.alloc(path.length);
        await kernel.vfs.read(handle.file, into, 0n);
        texts.push(String(into));
        await kernel.close(handle);
        await mount.process.sleep(5);
      }
      return texts;
    });
  return { mount, sent, inodes, paths: [...inodes.keys()], find, cat, newInode };
}

it.each([
  [100, 10, 600],
  [1, 1000, 80],
])('random reads in %d directories of %d files take fewer than %d calls, and load each file once', async (directories, files, calls) => {
  const { sent, paths, cat } = dataSet(directories, files);
  expect(await cat(shuffled(paths))).toEqual(shuffled(paths));
  expect(sent.lookups + sent.pages + sent.readsMs.size).toBeLessThan(calls);
  expect(sent.ahead).toBeLessThan(paths.length);
});

it('random reads after a listing are batched, without another', async () => {
  const { mount, sent, paths, find, cat } = dataSet(1, 600);
  await mount.run(async () => mount.kernel.list(await find('d0')));
  expect(await cat(shuffled(paths))).toEqual(shuffled(paths));
  expect(sent.pages).toBe(0);
  expect(sent.readsMs.size).toBeLessThan(40);
});

it('stops after 512 files that are not used, and resumes when they are', async () => {
  const { sent, paths, cat } = dataSet(1, 1000);
  await cat(paths.slice(900));
  expect(sent.ahead).toBe(512);
  await cat(paths.slice(0, 100));
  expect(sent.ahead).toBe(900);
});

it('pins at most 64 MiB', () => {
  const chunks = new ChunkCache({ cache: { nodesMax: 65_536 }, store: {} } as Context);
  const content = Buffer.alloc(65_536);
  let id = 0;
  for (; id < 2000 && chunks.canPin(1); id++) {
    chunks.pin({ id } as Node);
    chunks.keep({ id } as Node, content, 1);
  }
  chunks.unpin({ id: 0 } as Node);
  expect([id, chunks.canPin(1), chunks.canPin(2)]).toEqual([1024, true, false]);
});

it('keeps at most a quarter of the inode cache, until the directory is idle', async () => {
  const files = 250;
  const { mount, sent, paths, cat } = dataSet(2, files + 200, 4 * files);
  await cat(paths.slice(0, 60));
  const first = sent.ahead;
  expect(first).toBeGreaterThan(files - 64);
  expect(first).toBeLessThanOrEqual(files + 60);
  await mount.wait(61_000);
  await cat(paths.slice(-20));
  expect(sent.ahead - first).toBeGreaterThanOrEqual(128);
});

it('shows what another client has written since the sweep', async () => {
  const { mount, sent, inodes, paths, cat } = dataSet(1, 10);
  await cat(paths.slice(0, 3));
  await mount.wait(100);
  expect(sent.ahead).toBe(7);
  await mount.run(() => mount.other.write(inodes.get('d0/0005') as Inode, Buffer.from('D'), 0n));
  expect(await cat(['d0/0005', 'd0/0006'])).toEqual(['D0/0005', 'd0/0006']);
});

it('a sweep that fails does not fail a read', async () => {
  const { mount, paths, cat } = dataSet(1, 10);
  mount.store.listNames = () => Promise.reject(new DaosError('CSUM'));
  expect(await cat(paths)).toEqual(paths);
});

it('does not sweep a directory in which another client creates files', async () => {
  const { mount, sent, paths, cat, newInode } = dataSet(1, 20);
  for (const [i, path] of paths.entries()) {
    await mount.run(() => mount.other.commit(createEntry(mount.inode('d0'), `new${i}`, newInode(S_IFREG))));
    if (i >= 10) await mount.wait(1500);
    await cat([path]);
  }
  expect(sent.pages).toBe(0);
});

it('does not sweep for stat, for files that it writes and reads back, or for `rm -r`', async () => {
  const { mount, sent, paths, find, cat } = dataSet(1, 20);
  const { kernel, used } = mount;
  const names = ['a', 'b', 'c', 'd', 'e'];
  await mount.run(async () => {
    for (const path of paths.slice(0, 10)) await find(path);
    for (const name of names) {
      const handle = await kernel.create(used, await find('d0'), name);
      await kernel.write(handle, name);
      await kernel.close(handle);
    }
  });
  await cat(names.map((name) => `d0/${name}`));
  await mount.run(() => walk(kernel, used, ROOT_ID, 'remove'));
  expect(sent).toMatchObject({ pages: 0, ahead: 0 });
});
