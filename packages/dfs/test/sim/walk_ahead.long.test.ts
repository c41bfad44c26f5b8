import { DaosError } from '@daos/common';

import { S_IFDIR, S_IFREG, type Inode } from '../../src/layout.js';
import { WalkOrder } from '../../src/vfs/cache/walk_order.js';
import { ROOT_ID } from '../../src/vfs/index.js';
import { ROOT, inodeOf } from './model_container.js';
import { OneMount } from './one_mount.js';
import { createEntry, walk } from './programs.js';

const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i).padStart(3, '0'));

/** A new mount of directories with files, each of which contains its path. It counts how often each kind of request is waited for. */
function mountOf(directories: number, files: number, rootFiles: Record<string, string> = {}) {
  const mount = new OneMount('close', rootFiles);
  const { store, cluster, simulation } = mount;
  const { container } = cluster;
  let hi = 1000n;
  const add = (parent: Inode, name: string, mode: number): Inode => {
    const inode = inodeOf(mode, { hi: ++hi, lo: 0n });
    container.commit(createEntry(parent, name, inode));
    return inode;
  };
  for (const name of numbered(directories)) {
    const directory = add(ROOT, name, S_IFDIR);
    for (const file of numbered(files)) {
      container.object(add(directory, file, S_IFREG).oid).write(0, Buffer.from(`${name}/${file}`), container.nextEpoch());
    }
  }
  const sentAt = { leases: [] as number[], listings: [] as number[], reads: [] as number[] };
  const [acquire, listNames, read] = [store.leases.acquire.bind(store.leases), store.listNames.bind(store), store.read.bind(store)];
  store.leases.acquire = (...args) => (sentAt.leases.push(simulation.nowMs), acquire(...args));
  store.listNames = (oid, anchor) => (anchor ?? sentAt.listings.push(simulation.nowMs), listNames(oid, anchor));
  store.read = (...args) => (sentAt.reads.push(simulation.nowMs), read(...args));
  const { kernel, used } = mount;
  return {
    mount,
    sentAt,
    batches: (kind: keyof typeof sentAt) => new Set(sentAt[kind]).size,
    walk: (job: Parameters<typeof walk>[3]) => mount.run(() => walk(kernel, used, ROOT_ID, job)),
    list: (directory = ROOT_ID) => mount.run(() => kernel.list(directory)),
    read: (name: string) =>
      mount.run(async () => String(await kernel.read(await kernel.open(await kernel.find(used, ROOT_ID, name), false)))),
  };
}

it('`ls -lR` of 30 directories with 300 files lists each once, and leases and lists in a few batches', async () => {
  const tree = mountOf(30, 10);
  expect(await tree.walk('stat')).toEqual(Array(300).fill('7'));
  expect(tree.sentAt.listings).toHaveLength(31);
  expect(tree.batches('listings')).toBeLessThanOrEqual(5);
  expect(tree.batches('leases')).toBeLessThanOrEqual(8);
  expect(tree.sentAt.reads).toEqual([]);
});

it.each([
  [30, 10, 31],
  [1, 300, 10],
])('`diff -r` of %d directories with %d files each fetches each file once, in %d batches', async (directories, files, batches) => {
  const tree = mountOf(directories, files);
  expect(await tree.walk('read')).toEqual(numbered(directories).flatMap((name) => numbered(files).map((file) => `${name}/${file}`)));
  expect([tree.sentAt.reads.length, tree.batches('reads')]).toEqual([300, batches]);
});

it('`rm -r` of 300 files takes their exclusive leases by directory', async () => {
  const tree = mountOf(30, 10);
  await tree.walk('remove');
  expect(tree.mount.files).toEqual({});
  expect(tree.batches('leases')).toBeLessThanOrEqual(32);
});

it('lists nothing ahead while the cache is over its limit', async () => {
  const tree = mountOf(1100, 0);
  const { kernel, used } = tree.mount;
  await tree.mount.run(async () => {
    for (const name of numbered(1100)) await kernel.find(used, ROOT_ID, name);
    await kernel.list(ROOT_ID);
    for (const name of numbered(3)) await kernel.list(await kernel.find(used, ROOT_ID, name));
  });
  expect(tree.sentAt.listings).toHaveLength(4);
});

describe('small files', () => {
  const FILES = { a: 'a', b: 'b', c: 'c', d: 'd', large: 'x'.repeat(65_537) };

  it('are not read ahead without a listing, for a single read, or after a pause', async () => {
    const tree = mountOf(0, 0, FILES);
    await tree.read('a');
    await tree.list();
    await tree.read('b');
    await tree.mount.wait(1500);
    await tree.read('c');
    expect(tree.sentAt.reads).toHaveLength(3);
  });

  it('are fetched again if another client has written them since they were read ahead', async () => {
    const { mount, sentAt, list, read } = mountOf(0, 0, FILES);
    await list();
    expect([await read('a'), await read('b'), sentAt.reads.length]).toEqual(['a', 'b', 4]);
    await mount.run(() => mount.other.write(mount.inode('c'), Buffer.from('C'), 0n));
    expect([await read('c'), await read('d'), sentAt.reads.length]).toEqual(['C', 'd', 5]);
  });

  it('fail only their own read if they are damaged', async () => {
    const { mount, list, read } = mountOf(0, 0, FILES);
    const intact = mount.store.read.bind(mount.store);
    mount.store.read = (inode, ...rest) =>
      inode.oid.hi === mount.inode('c').oid.hi ? Promise.reject(new DaosError('CSUM')) : intact(inode, ...rest);
    await list();
    expect([await read('a'), await read('b'), await read('d')]).toEqual(['a', 'b', 'd']);
    await expect(read('c')).rejects.toThrow(/EIO/);
  });
});

it.each([
  ['the listing', 'jihg', ['jihg', '', 'fe', '']],
  ['the names', 'abcd', ['abcd', '', 'ef', '']],
  ['neither', 'ej', ['', '']],
])('predicts a program that follows the order of %s', (_, visits, predicted) => {
  const order = new WalkOrder('jihgfedcba'.split(''));
  expect(visits.split('').map((name) => order.visit(name, 4).join(''))).toEqual(predicted);
});
