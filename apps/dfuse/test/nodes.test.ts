import { DfsStat, S_IFDIR, S_IFREG, type Inode } from '@daos/dfs';

import { CACHING_DEFAULT } from '../src/fs/caching.js';
import { ROOT_NODE } from '../src/fs/nodes/node_table.js';
import { Nodes } from '../src/fs/nodes/nodes.js';

const NAME = Buffer.from('file');

/** A folder with one file of 4 bytes, which another client may replace between the reads of its name and of its size. */
function folderWithFile(caching = CACHING_DEFAULT) {
  const state = { current: 2n, isReplacedNext: false, isEmptied: false };
  const inodeOf = (lo: bigint, mode = S_IFREG) => ({ oid: { hi: 0n, lo }, mode }) as Inode;
  const root = {
    inode: inodeOf(1n, S_IFDIR),
    find: () => Promise.resolve({ inode: inodeOf(state.current) }),
    entryPlace: () => undefined,
    anyHandleOf: (_: unknown, { inode }: { inode: Inode }) => ({
      inode,
      close: () => Promise.resolve(),
      async statFrom(known: Inode | Promise<Inode>) {
        await known;
        if (state.isReplacedNext) state.current++;
        state.isReplacedNext = false;
        const size = inode.oid.lo === state.current && !state.isEmptied ? 4n : 0n;
        return new DfsStat(S_IFREG, size, 0, 0, 0, 0n, 0n, {}, { epoch: 7n });
      },
    }),
  };
  return { state, nodes: new Nodes({ number: 0, dfs: { root, shared: root }, caching, surroundings: {} } as never) };
}

describe('a file that is replaced while its attributes are read', () => {
  it('is not found empty by a look-up, which finds the new one', async () => {
    const { state, nodes } = folderWithFile();
    state.isReplacedNext = true;
    expect(await nodes.lookup(ROOT_NODE, NAME)).toMatchObject({ ino: 3n << 32n, stat: { size: 4n } });
  });

  it('is stale for open and fstat, unlike one that was emptied', async () => {
    const { state, nodes } = folderWithFile();
    const node = nodes.get((await nodes.lookup(ROOT_NODE, NAME))!.node);
    state.isEmptied = true;
    expect((await nodes.stat(node)).size).toBe(0n);
    state.isReplacedNext = true;
    await expect(nodes.stat(node)).rejects.toMatchObject({ code: 'ESTALE' });
  });
});

describe('a name that the kernel was just told of', () => {
  const HOUR_MS = 3_600_000;

  it.each([
    ['needs no look in a listing', HOUR_MS, HOUR_MS, { ino: 2n << 32n, mode: S_IFREG }],
    ['does where names are not cached', 0, HOUR_MS, undefined],
    ['does where attributes are not cached', HOUR_MS, 0, undefined],
  ])('%s', async (_, nameMs, attributesMs, expected) => {
    const { nodes } = folderWithFile({ ...CACHING_DEFAULT, nameMs, attributesMs });
    expect(nodes.justSeen(ROOT_NODE, NAME)).toBeUndefined();
    const node = nodes.get((await nodes.lookup(ROOT_NODE, NAME))!.node);
    expect(nodes.justSeen(ROOT_NODE, NAME)).toEqual(expected);
    await nodes.changes.during([node], () => Promise.resolve());
    expect(nodes.justSeen(ROOT_NODE, NAME)).toBeUndefined();
  });
});

describe('a file that gets name after name', () => {
  it('has no more of them read before a change than the kernel may rely on', async () => {
    const sharedId = { hi: 9n, lo: 9n };
    const inodeOf = (linkCount: number) => ({ oid: { hi: 0n, lo: 2n }, mode: S_IFREG, linkCount }) as Inode;
    let reads = 0;
    const root = { inode: { oid: { hi: 0n, lo: 1n } }, find: () => Promise.resolve({ inode: inodeOf(++reads) }) };
    const nodes = new Nodes({ number: 0, dfs: { root, shared: root }, caching: CACHING_DEFAULT, surroundings: {} } as never);
    const counts = Array.from({ length: 1000 }, (_, i) => i + 1);
    const [node] = counts.map((count) =>
      nodes.refer(nodes.table.root, Buffer.from(`${count}`), { inode: inodeOf(count), sharedId }, undefined),
    );
    await nodes.lostNames.check(node!, { isRetry: false });
    const trusted = counts.filter((count) => nodes.validityOf(new DfsStat(S_IFREG, 0n, 0, 0, 0, 0n, 0n, inodeOf(count))).nameMs > 0);
    expect([reads, trusted.length, nodes.table.entrancesOf(node!).length]).toEqual([16, 16, 1000]);
  });
});
