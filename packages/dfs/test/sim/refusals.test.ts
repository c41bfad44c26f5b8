import { DaosError, pause } from '@daos/common';
import { Simulation } from '@daos/simulation';
import { jest } from '@jest/globals';

import { S_IFREG } from '../../src/layout.js';
import { ROOT_ID, type VfsFile } from '../../src/vfs/index.js';
import { Cluster, type Message } from './cluster.js';
import { ModelKernel } from './model_kernel.js';
import { SimStore } from './sim_store.js';

const FILE = { mode: S_IFREG | 0o644, umask: 0, uid: 0, gid: 0 };
const NAME = Buffer.from('file');

async function withOpenFile(
  work: (mount: { kernel: ModelKernel; store: SimStore; file: VfsFile; sleep(ms: number): Promise<void> }) => Promise<void>,
) {
  const simulation = new Simulation<Message>({ seed: 1, copyMessage: (message) => message });
  const cluster = new Cluster(simulation);
  const done = new Promise<void>((resolve, reject) => {
    simulation.process('mount', (self) => {
      const store = new SimStore(self, cluster);
      const kernel = new ModelKernel(self, store, 'close', 1000);
      const run = async () => {
        const { file } = await kernel.vfs.createFile(ROOT_ID, NAME, FILE, { writes: true, fillsPages: true, isSync: true });
        await work({ kernel, store, file, sleep: (ms) => pause(ms, undefined, self.clock) });
      };
      self.task(() => run().then(resolve, reject));
    });
  });
  await simulation.complete('the calls', 60_000, done);
}

it('a refused write is dropped from the pages that the kernel has copied it to', () =>
  withOpenFile(async ({ kernel, store, file }) => {
    const dropped: unknown[] = [];
    store.write = () => Promise.reject(new DaosError('QUOTA_LIMIT', 'full'));
    kernel.invalidatePages = async (_, ...range: unknown[]) => void dropped.push(range);
    const write = async (offset: bigint) =>
      kernel.vfs.write(file, Buffer.alloc(8192), offset, { appends: false, isSync: true, isInPages: true });
    await expect(write(4096n)).rejects.toMatchObject({ code: 'EDQUOT' });
    await expect(write(2n ** 63n - 2n)).rejects.toMatchObject({ code: 'EFBIG' });
    expect(dropped).toEqual([
      [4096n, 8192],
      [2n ** 63n - 2n, 8192],
    ]);
  }));

it('an unlinked file is freed later if that fails at its last close', () =>
  withOpenFile(async ({ kernel, store, file, sleep }) => {
    await kernel.vfs.remove(ROOT_ID, NAME, false);
    jest.spyOn(store, 'commit').mockRejectedValueOnce(new DaosError('RF', 'unhealthy'));
    await kernel.vfs.release(file);
    expect(await store.ownsOrphan(file.node.oid)).toBe(true);
    await sleep(2000);
    expect(await store.ownsOrphan(file.node.oid)).toBe(false);
  }));
