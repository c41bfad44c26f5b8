import { LeaseLevel } from '@daos/client';
import { DaosError } from '@daos/common';

import { S_IFREG } from '../../src/layout.js';
import { ROOT_ID, type Durability } from '../../src/vfs/index.js';
import type { Commit, Committed } from '../../src/vfs/store/store.js';
import { REMEMBERED_MS, TARGETS } from './cluster.js';
import { ROOT } from './model_container.js';
import { ModelKernel, OWNER, type Handle } from './model_kernel.js';
import { OneMount } from './one_mount.js';
import { SimStore } from './sim_store.js';

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const MODES: Durability[] = ['close', 'async'];
const eachWith = (text: string): Record<string, string> => Object.fromEntries(NAMES.map((name) => [name, text]));

/** A mount that has eight empty files open, all on the same targets. */
async function withOpenFiles(durability: Durability): Promise<{ mount: OneMount; handles: Handle[] }> {
  const mount = new OneMount(durability, {});
  const { kernel, cluster, used } = mount;
  const places = cluster.placesOf(ROOT.oid);
  cluster.placesOf = () => places;
  const handles: Handle[] = [];
  await mount.run(async () => {
    for (const name of NAMES) handles.push(await kernel.create(used, ROOT_ID, name));
    for (const { node } of handles) await kernel.truncate(node, 0);
    await kernel.vfs.syncDirectory(ROOT_ID);
  });
  cluster.commits = 0;
  return { mount, handles };
}

function intercept(
  { store }: OneMount,
  around: (commit: Commit, send: (commit: Commit) => Promise<Committed>) => Promise<Committed>,
): void {
  const send = store.commit.bind(store);
  store.commit = (commit) => around(commit, send);
}

async function write({ vfs }: ModelKernel, { file }: Handle, data: Buffer, offset?: number): Promise<void> {
  await vfs.write(file, data, BigInt(offset ?? 0), { appends: offset === undefined, isSync: false, isInPages: false });
}

/** One program per handle appends and syncs. Returns how each has ended. */
async function appendAndSync(mount: OneMount, handles: readonly Handle[], rounds: number): Promise<string[]> {
  const program = async (handle: Handle, index: number): Promise<void> => {
    for (let i = 0; i < rounds; i++) {
      await mount.process.sleep(0.01 * index);
      await write(mount.kernel, handle, Buffer.from('x'));
      await mount.kernel.vfs.fsync(handle.file);
      expect(mount.cluster.container.data(handle.file.node.oid).length).toBeGreaterThan(i);
    }
  };
  return (await mount.run(() => Promise.allSettled(handles.map(program)))).map(({ status }) => status);
}

describe.each(MODES)('with durability %s, eight programs that sync', (durability) => {
  it.each([8, 1])('%d files share commits, which write nothing but the data', async (files) => {
    const { mount, handles } = await withOpenFiles(durability);
    let patches = 0;
    intercept(mount, (commit, send) => ((patches += commit.patches.length), send(commit)));
    const used = handles.map((_, i) => handles[i % files] as Handle);
    expect(await appendAndSync(mount, used, 10)).not.toContain('rejected');
    expect(Object.values(mount.files).join('')).toHaveLength(80);
    expect(mount.cluster.commits).toBeLessThanOrEqual(32);
    expect(patches).toBe(0);
  });

  it('store each append once when the reply to a shared commit is lost for good', async () => {
    const { mount, handles } = await withOpenFiles(durability);
    const { observers } = mount.cluster;
    const strike = (): void => {
      if (!mount.files['h']) return;
      observers.delete(strike);
      mount.simulation.strike({ at: 0, kind: 'partition', args: { side: ['mount'], forMs: 2 * REMEMBERED_MS } });
    };
    observers.add(strike);
    expect(await appendAndSync(mount, handles, 2)).not.toContain('rejected');
    expect(mount.files).toEqual(eachWith('xx'));
  });
});

it('eight programs that create and close files in one directory share commits', async () => {
  const { mount } = await withOpenFiles('close');
  const { kernel, used } = mount;
  await mount.run(() => kernel.list(ROOT_ID));
  const program = async (name: string): Promise<void> => {
    for (let i = 0; i < 10; i++) {
      const handle = await kernel.create(used, ROOT_ID, name + i);
      await write(kernel, handle, Buffer.from(name));
      await kernel.close(handle);
      expect(mount.files[name + i]).toBe(name);
    }
  };
  await mount.run(() => Promise.all(NAMES.map(program)));
  expect(mount.cluster.commits).toBeLessThanOrEqual(32);
});

it('the refusal of a shared commit fails only the call that has caused it', async () => {
  const { mount, handles } = await withOpenFiles('close');
  const refused: number[] = [];
  intercept(mount, (commit, send) => {
    if (!commit.files.some(({ inode }) => inode.oid === handles[5]?.file.node.oid)) return send(commit);
    refused.push(commit.files.length);
    return Promise.reject(new DaosError('REC2BIG'));
  });
  expect(await appendAndSync(mount, handles, 1)).toEqual(NAMES.map((name) => (name === 'f' ? 'rejected' : 'fulfilled')));
  expect([refused, mount.files]).toEqual([[6, 1], { ...eachWith('x'), f: '' }]);
});

describe('the commits of large asynchronous writes', () => {
  const WRITES = 24;

  /** Fills three blocks of each file, and strikes during the first commit, which is slow. Checks the store after each commit. */
  async function streamed(strike: (mount: OneMount) => void, keepsTurns = true) {
    const { mount, handles } = await withOpenFiles('async');
    const block = Buffer.alloc(1 << 20, 1);
    const seen = { overlapping: 0, stored: 0, isPrefix: true };
    mount.cluster.observers.add(() => {
      const files = handles.map(({ file }) => mount.cluster.container.data(file.node.oid));
      const blocks = [0, 1, 2].flatMap((n) => files.map((data) => data[n * block.length] ?? 0));
      seen.isPrefix &&= /^1*0*$/.test(blocks.join(''));
      seen.stored = blocks.filter(Boolean).length;
    });
    let begun = 0;
    intercept(mount, async (commit, send) => {
      if (++begun === 1) {
        await mount.process.sleep(100);
        seen.overlapping = begun;
        strike(mount);
      }
      return send(keepsTurns ? commit : { ...commit, isLeased: false, turn: Promise.resolve(true) });
    });
    await mount.run(async () => {
      for (let i = 0; i < WRITES; i++) await write(mount.kernel, handles[i % 8] as Handle, block, (i >> 3) * block.length);
      await mount.kernel.vfs.close();
    });
    await mount.wait(100);
    return seen;
  }

  it.each<[string, (mount: OneMount) => void]>([
    ['nothing fails', () => undefined],
    ['the targets restart', ({ simulation }) => simulation.strike({ at: 0, kind: 'outage', args: { processes: TARGETS, forMs: 50 } })],
    ['the pool map changes', ({ cluster }) => cluster.rebuild()],
    ['the mount reconnects', ({ store }) => store.reconnect()],
  ])('overlap, and a crash at any moment would leave a prefix, when %s', async (_, strike) => {
    expect(await streamed(strike)).toEqual({ overlapping: 3, stored: WRITES, isPrefix: true });
  });

  it('are all cancelled when the first is refused', async () => {
    const refuse = (): never => {
      throw new DaosError('REC2BIG');
    };
    expect(await streamed(refuse)).toEqual({ overlapping: 3, stored: 0, isPrefix: true });
  });

  it('would leave no prefix if they did not wait for their turn', async () => {
    expect(await streamed(() => undefined, false)).toMatchObject({ isPrefix: false });
  });
});

describe.each(MODES)('two mounts of durability %s that create files in one directory', (durability) => {
  it('leave its lease alone and buffer no closed file, until one is alone again', async () => {
    const mount = new OneMount(durability, {});
    const process = mount.simulation.process('second', () => undefined);
    const store = new SimStore(process, mount.cluster);
    const second = { process, store, kernel: new ModelKernel(process, store, durability, 1000) };
    const seen = { leased: 0, buffered: 0 };
    const program = async (own: typeof second, untilMs: number): Promise<void> => {
      const { vfs } = own.kernel;
      for (let i = 0; mount.simulation.nowMs < untilMs; i++) {
        const [name, mode] = [Buffer.from(`${own.process.name} ${i}`), { writes: true, fillsPages: false, isSync: false }];
        await vfs.getAttributes(ROOT_ID);
        await vfs.lookup(ROOT_ID, name);
        const { entry, file } = await vfs.createFile(ROOT_ID, name, { ...OWNER, mode: S_IFREG }, mode, 7);
        const isShared = mount.simulation.nowMs > 500 && mount.simulation.nowMs < 3000;
        // Only the check that belongs to the `open` needs no RPC.
        const asked = [vfs.getAttributes(entry.node, 7), vfs.getAttributes(entry.node, 7)];
        if (isShared && own.store.leases.levelOf(ROOT.oid, undefined) > LeaseLevel.NONE) seen.leased++;
        else if (isShared) expect(asked.map((one) => one instanceof Promise)).toEqual([false, true]);
        for (const one of asked) await one;
        await write(own.kernel, { node: entry.node, file }, name);
        await own.kernel.close({ node: entry.node, file });
        await own.process.sleep(60);
        if (isShared) seen.buffered += vfs.unstored().length;
      }
    };
    await mount.run(() => Promise.all([program(mount, 4500), program(second, 3000)]));
    expect(seen).toEqual({ leased: 0, buffered: 0 });
    expect(mount.store.leases.levelOf(ROOT.oid, undefined)).toBe(LeaseLevel.EXCLUSIVE);
  });
});
