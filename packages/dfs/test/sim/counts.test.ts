import { Simulation } from '@daos/simulation';

import { S_IFREG } from '../../src/layout.js';
import { ROOT_ID } from '../../src/vfs/index.js';
import { Cluster, type Message } from './cluster.js';
import { ROOT, inodeOf } from './model_container.js';
import { ModelKernel } from './model_kernel.js';
import { createEntry } from './programs.js';
import { SimStore } from './sim_store.js';

const FILE = { mode: S_IFREG | 0o644, umask: 0, uid: 0, gid: 0 };

it.each([
  [5, 8],
  [300, 32],
])('200 creates in a directory of %d entries that was never listed fetch %d of their names', async (entries, fetches) => {
  const simulation = new Simulation<Message>({ seed: 1, copyMessage: (message) => message });
  const cluster = new Cluster(simulation);
  for (let i = 0; i < entries; i++)
    cluster.container.commit(createEntry(ROOT, `old ${i}`, inodeOf(FILE.mode, { hi: BigInt(2 + i), lo: 0n })));
  const fetched: string[] = [];
  const created = new Promise<void>((resolve, reject) => {
    simulation.process('mount', (self) => {
      const store = new SimStore(self, cluster);
      const readEntries = store.readEntries.bind(store);
      store.readEntries = (directory, names) => {
        if (names.length === 1) fetched.push(String(names[0]));
        return readEntries(directory, names);
      };
      const { vfs } = new ModelKernel(self, store, 'async', 1000);
      const create = async () => {
        for (let i = 0; i < 200; i++) await vfs.create(ROOT_ID, Buffer.from(`new ${i}`), FILE);
        await expect(async () => vfs.create(ROOT_ID, Buffer.from(`old ${entries - 1}`), FILE)).rejects.toThrow(/EEXIST/);
      };
      self.task(() => create().then(resolve, reject));
    });
  });
  await simulation.complete('the creates', 60_000, created);
  expect(fetched.filter((name) => name.startsWith('new'))).toHaveLength(fetches);
});

interface SmallReads {
  write(text: string, offset: bigint): bigint | Promise<bigint>;
  readAt(...offsets: bigint[]): Promise<void>;
}

/** Runs reads of 4 bytes on a file with chunks of 64. Returns what they read, and the length of each fetch. */
async function smallReads(content: string, reads: (file: SmallReads) => Promise<void>): Promise<{ texts: string[]; fetches: number[] }> {
  const simulation = new Simulation<Message>({ seed: 1, copyMessage: (message) => message });
  const cluster = new Cluster(simulation);
  const fetches: number[] = [];
  const texts: string[] = [];
  const done = new Promise<void>((resolve, reject) => {
    simulation.process('mount', (self) => {
      const store = new SimStore(self, cluster);
      const read = store.read.bind(store);
      store.read = (inode, into, ...rest) => {
        fetches.push(into.length);
        return read(inode, into, ...rest);
      };
      const { vfs } = new ModelKernel(self, store, 'async', 1000);
      const work = async () => {
        const { file } = await vfs.createFile(ROOT_ID, Buffer.from('file'), FILE, { writes: true, fillsPages: true, isSync: false });
        const write = (text: string, offset: bigint) =>
          vfs.write(file, Buffer.from(text), offset, { appends: false, isSync: false, isInPages: true });
        const readAt = async (...offsets: bigint[]) => {
          for (const offset of offsets) {
            const into = Buffer.alloc(4);
            texts.push(into.toString('latin1', 0, await vfs.read(file, into, offset)));
          }
        };
        await write(content, 0n);
        await vfs.fsync(file);
        await reads({ write, readAt });
      };
      self.task(() => work().then(resolve, reject));
    });
  });
  await simulation.complete('the reads', 60_000, done);
  return { texts, fetches };
}

it('small reads fetch each checksum chunk once, and again after a write', async () => {
  const { texts, fetches } = await smallReads('0123456789'.repeat(10), async (file) => {
    await file.readAt(11n, 0n, 60n, 98n, 70n);
    await file.write('new', 1n);
    await file.readAt(0n, 11n);
  });
  expect(texts).toEqual(['1234', '0123', '0123', '89', '0123', '0new', '1234']);
  expect(fetches).toEqual([64, 36, 64]);
});

it('small reads that never return to a chunk fetch only their range, until reads return again', async () => {
  const offsets = (first: number, count: number, step: number) => Array.from({ length: count }, (_, i) => BigInt(first + i * step));
  const { texts, fetches } = await smallReads('0123'.repeat(16 * 334), async (file) => {
    await file.readAt(...offsets(0, 324, 64));
    await file.readAt(...offsets(324 * 64, 16 * 10, 4));
  });
  expect(texts).toEqual(Array(484).fill('0123'));
  const probe = [...Array<number>(16).fill(4), 64];
  expect(fetches.slice(0, 324)).toEqual([...Array<number>(256).fill(64), ...probe, ...probe, ...probe, ...probe]);
  expect(fetches.slice(324)).toEqual([...probe, ...Array<number>(8).fill(64)]);
});
