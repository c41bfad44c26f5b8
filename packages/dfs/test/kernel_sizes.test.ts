import type { Context } from '../src/vfs/context.js';
import { KernelSizes } from '../src/vfs/cache/kernel_sizes.js';
import type { Node } from '../src/vfs/cache/node.js';

it('does not extend the size in the kernel to one that a short read has refuted', async () => {
  const extended: bigint[] = [];
  const kernel = { extendSize: async (_: unknown, size: bigint) => void extended.push(size) };
  const sizes = new KernelSizes({ options: { kernel }, pause: async () => undefined } as unknown as Context);
  const node = { inode: { mode: 0o100644 }, openCount: 1, lookups: 1, size: 9000n, kernelSize: 9000n, contentAt: 1, sizeRefutedAt: 0 };
  sizes.ended(node as Node, 100n, 2);
  sizes.told(node as Node, 100n);
  await sizes.beforePages(node as Node, 4096n);
  expect(extended).toEqual([]);
  node.contentAt = 3;
  await sizes.beforePages(node as Node, 4096n);
  expect(extended).toEqual([9000n]);
});
