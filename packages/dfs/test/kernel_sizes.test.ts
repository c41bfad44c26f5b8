import { LeaseLevel } from '@daos/client';

import type { Context } from '../src/vfs/context.js';
import { KernelSizes } from '../src/vfs/cache/kernel_sizes.js';
import type { Node } from '../src/vfs/cache/node.js';
import { ROOT_ID } from '../src/vfs/index.js';
import { OneMount } from './sim/one_mount.js';

it('does not extend the size in the kernel to one that a short read has refuted', async () => {
  const extended: bigint[] = [];
  const kernel = { invalidatePages: async () => undefined, extendSize: async (_: unknown, size: bigint) => void extended.push(size) };
  const sizes = new KernelSizes({ options: { kernel }, pause: async () => undefined } as unknown as Context);
  const node = { inode: { mode: 0o100644 }, openCount: 1, lookups: 1, size: 9000n, kernelSize: 9000n, contentAt: 1, sizeRefutedAt: 0 };
  sizes.ended(node as Node, 100n, 2);
  await sizes.beforePages(node as Node, 4096n);
  expect(extended).toEqual([]);
  node.contentAt = 3;
  await sizes.beforePages(node as Node, 4096n);
  expect(extended).toEqual([9000n]);
});

it('extends the size in the kernel before the reply to a read of pages that cannot wait for its lease', async () => {
  const mount = new OneMount('close', { file: 'old size' });
  const { kernel, store, other, used } = mount;
  const extended: bigint[] = [];
  const acquire = store.acquire.bind(store);
  store.acquire = (target, request) => acquire(target, { ...request, level: LeaseLevel.NONE });
  const { file } = await mount.run(async () => kernel.open(await kernel.find(used, ROOT_ID, 'file'), false));
  // The invalidation of the first read's pages waits for the second read.
  Object.assign(kernel, {
    invalidatePages: (_node: unknown, offset = 0n) => new Promise<void>((resolve) => offset > 0n && resolve()),
    extendSize: async (_node: unknown, size: bigint) => void extended.push(size),
  });
  const page = Buffer.alloc(3);
  await mount.run(() => kernel.vfs.read(file, page, 0n));
  await mount.wait(1000);
  await mount.run(() => other.write(mount.inode('file'), Buffer.from('new and larger'), 0n));
  await mount.run(() => kernel.vfs.read(file, page, 0n));
  expect([page.toString(), extended]).toEqual(['new', [14n]]);
});
