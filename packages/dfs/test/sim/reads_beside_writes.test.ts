import { LeaseLevel } from '@daos/client';
import { DaosError } from '@daos/common';

import { ROOT_ID } from '../../src/vfs/index.js';
import { ModelKernel, type Handle } from './model_kernel.js';
import { OneMount } from './one_mount.js';
import { SimStore } from './sim_store.js';

const [PAGE, STREAMED, MIB] = [4096, 128 << 10, 1 << 20];

const open = (mount: OneMount, kernel = mount.kernel) =>
  mount.run(async () => kernel.open(await kernel.find(mount.used, ROOT_ID, 'file'), true));
const stream = async ({ vfs }: ModelKernel, { file }: Handle, offset: number) =>
  vfs.write(file, Buffer.alloc(STREAMED, 'w'), BigInt(offset), { appends: false, isSync: false, isInPages: true });

function refuseLeases({ store }: OneMount): void {
  const acquire = store.acquire.bind(store);
  store.acquire = (target, request) => acquire(target, { ...request, level: LeaseLevel.NONE });
  Object.defineProperty(store.leases, 'isHealthy', { value: false });
}

it('two mounts store their streamed writes while each has a read of pages that waits for its own', async () => {
  const mount = new OneMount('close', { file: 'x'.repeat(3 * MIB) });
  const process = mount.simulation.process('second', () => undefined);
  const kernels = [mount.kernel, new ModelKernel(process, new SimStore(process, mount.cluster), 'close')];
  const sides = [];
  for (const [i, kernel] of kernels.entries()) sides.push({ kernel, handle: await open(mount, kernel), offset: (1 + i) * MIB });
  const readPage = (kernel: ModelKernel, { node, file }: Handle) =>
    kernel.locked(node, () => kernel.vfs.read(file, Buffer.alloc(PAGE), 0n));
  // After this contention both have shared leases, and pages.
  for (const { kernel, handle, offset } of sides)
    await mount.run(() => stream(kernel, handle, offset).then(() => kernel.vfs.fsync(handle.file)));
  for (const { kernel, handle } of sides) await mount.run(() => readPage(kernel, handle));
  const reads = sides.map(({ kernel, handle, offset }) => stream(kernel, handle, offset).then(() => readPage(kernel, handle)));
  await mount.wait(60_000);
  expect(kernels.flatMap(({ vfs }) => vfs.unstored())).toEqual([]);
  expect(await Promise.all(reads)).toEqual([PAGE, PAGE]);
});

it('the size includes a write that was streamed while the fetch of the size waited for an earlier one', async () => {
  const mount = new OneMount('close', { file: 'x'.repeat(2 * MIB) });
  const { kernel, store, other, process } = mount;
  const handle = await open(mount);
  let end = 2 * MIB;
  const append = () => stream(kernel, handle, (end += STREAMED) - STREAMED);
  await mount.run(() => append().then(() => kernel.vfs.fsync(handle.file)));
  // The other client's read makes the lease shared, and `allocate` makes the size unknown.
  await mount.run(() => other.read(mount.inode('file'), Buffer.alloc(1), 0n));
  const [array, write] = [store.array(), store.write.bind(store)];
  Object.assign(store, { array: () => ({ ...array, grow: async () => undefined }) });
  await mount.run(async () => kernel.vfs.allocate(handle.file, 0n, 1n, { clears: false, keepsSize: false }));
  store.write = (...args) => process.sleep(3).then(() => write(...args));
  await mount.run(async () => {
    await append();
    const asking = kernel.vfs.getAttributes(handle.node);
    await process.sleep(2);
    await Promise.all([append(), asking]);
    await kernel.vfs.fsync(handle.file);
  });
  expect((await mount.run(async () => kernel.vfs.getAttributes(handle.node))).stat.size).toBe(BigInt(end));
});

it.each(['ftruncate', 'fallocate'])('a read of pages needs no notification of the size that this mount has set by %s', async (call) => {
  const mount = new OneMount('close', { file: 'x'.repeat(PAGE) });
  const { kernel, store } = mount;
  const { node, file } = await open(mount);
  const extended: bigint[] = [];
  const array = { ...store.array(), grow: (size: bigint) => store.setSize(mount.inode('file'), size) };
  Object.assign(store, { array: () => array });
  Object.assign(kernel, { extendSize: async (_: unknown, size: bigint) => void extended.push(size) });
  await mount.run(async () => {
    if (call === 'ftruncate') await kernel.vfs.setAttributes(node, { size: BigInt(MIB) }, file);
    else await kernel.vfs.allocate(file, 0n, BigInt(MIB), { clears: false, keepsSize: false });
    await kernel.vfs.fsync(file);
    await kernel.vfs.read(file, Buffer.alloc(PAGE), 0n);
  });
  expect([mount.files.file?.length, extended]).toEqual([MIB, []]);
});

describe('a read of pages without a lease', () => {
  async function afterAppend() {
    const mount = new OneMount('close', { file: 'x'.repeat(2 * PAGE + 100) });
    refuseLeases(mount);
    const handle = await open(mount);
    const notified: string[] = [];
    Object.assign(mount.kernel, {
      invalidatePages: async (_: unknown, offset = 0n, length = 0) => void notified.push(`invalidate ${offset}-${length || 'end'}`),
      extendSize: async (_: unknown, size: bigint) => void notified.push(`extend ${size}`),
    });
    const readPage = (page: number, locksPages = true) =>
      mount.run(() => mount.kernel.vfs.read(handle.file, Buffer.alloc(PAGE), BigInt(page * PAGE), locksPages));
    await readPage(2);
    await mount.run(() => mount.other.write(mount.inode('file'), Buffer.alloc(PAGE, 'a'), 8292n));
    return { mount, handle, notified, readPage };
  }

  it('invalidates the page that has zeros after the old end before it extends the size', async () => {
    const { notified, readPage } = await afterAppend();
    await readPage(0);
    expect(notified).toEqual(['invalidate 8292-end', 'extend 12388']);
  });

  it('does not invalidate the pages that it has locked', async () => {
    const { notified, readPage } = await afterAppend();
    await readPage(2);
    expect(notified).toEqual(['invalidate 12288-end', 'extend 12388']);
  });

  it('invalidates the page with the old end if it reads that past the page cache', async () => {
    const { notified, readPage } = await afterAppend();
    await readPage(2, false);
    expect(notified).toEqual(['invalidate 8292-end', 'extend 12388']);
  });

  it('extends the size from 0 after an O_TRUNC whose attributes include a later write of another client', async () => {
    const { mount, handle, notified, readPage } = await afterAppend();
    const { kernel, store, other } = mount;
    const setSize = store.setSize.bind(store);
    store.setSize = async (...args) => {
      await setSize(...args);
      await other.write(mount.inode('file'), Buffer.alloc(2 * PAGE, 'b'), 0n);
    };
    await mount.run(async () => kernel.vfs.setAttributes(handle.node, { size: 0n }));
    await readPage(0);
    expect(notified).toEqual([`invalidate ${PAGE}-end`, `extend ${2 * PAGE}`]);
  });

  it('does not keep a stat waiting by finding ever larger sizes', async () => {
    const { mount, handle } = await afterAppend();
    const { kernel, other } = mount;
    const extended: bigint[] = [];
    const extendSize = async (_: unknown, size: bigint) => {
      if (extended.push(size) > 5) return;
      await other.append(mount.inode('file'), Buffer.from('more'));
      // It ends at the last page, so it sends no notification itself.
      await kernel.vfs.read(handle.file, Buffer.alloc(Number(size) + 4), 0n);
    };
    Object.assign(kernel, { extendSize });
    const { stat } = await mount.run(async () => kernel.vfs.getAttributes(handle.node));
    expect([stat.size, extended]).toEqual([12388n, [12388n]]);
  });

  it.each([
    ['fails', () => Promise.reject(new DaosError('TIMEDOUT'))],
    ['gets no reply', () => new Promise<never>(() => undefined)],
  ])('returns its data if the fetch of the size %s', async (_, fetch) => {
    const { mount, readPage } = await afterAppend();
    mount.store.acquire = mount.store.readContent = fetch;
    expect(await readPage(0)).toBe(PAGE);
  });
});
