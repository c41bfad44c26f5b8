// The programs that run on each mount, and the client without a cache that runs beside them.
import { isDaosError } from '@daos/common';
import { assert } from '@daos/gurt';
import type { History, RegisterInput, RegisterOutput } from '@daos/simulation';

import { isDfsError } from '../../src/error.js';
import { S_IFDIR, S_IFREG, isDirectory, type Inode } from '../../src/layout.js';
import { ROOT_ID, type NodeId } from '../../src/vfs/index.js';
import { Conflict, type Commit, type EntryWrite } from '../../src/vfs/store/store.js';
import type { Cluster, Process } from './cluster.js';
import { ROOT, describeInode, inodeOf } from './model_container.js';
import { OWNER, type Handle, type ModelKernel } from './model_kernel.js';
import type { SimStore } from './sim_store.js';

export const RECORD_BYTES = 8;
const NAMES = ['a', 'b', 'c'];
const NO_CHANGE: Commit = {
  isLeased: false,
  entries: [],
  patches: [],
  files: [],
  freed: [],
  orphans: [],
  keptTimes: [],
  links: [],
  unchanged: [],
};

/** What all programs of a run share. */
export interface World {
  readonly cluster: Cluster;
  /** The root's names `a` and `b`, and the content of its file `value`, as registers. */
  readonly history: History<RegisterInput, RegisterOutput>;
  /** Records whose append to the root's file `log` was reported durable. */
  readonly appended: string[];
  readonly hasFaults: boolean;
  readonly untilMs: number;
  lastRecord: number;
}

export function createEntry(directory: Inode, name: string, inode: Inode): Commit {
  const entry: EntryWrite = {
    directory: directory.oid,
    name: Buffer.from(name),
    before: undefined,
    after: { inode, target: undefined, xattrs: new Map() },
  };
  return { ...NO_CHANGE, entries: [entry] };
}

/** Runs steps, in bursts and with pauses of all sizes, until the run ends. A step may fail with an errno. */
export async function repeat({ cluster, untilMs }: World, process: Process, step: () => Promise<unknown>): Promise<void> {
  for (;;) {
    await process.sleep(process.random.below(6) === 0 ? process.random.next() * 7000 : process.random.next() * 4);
    if (cluster.simulation.nowMs > untilMs) return;
    await step().catch((error: unknown) => {
      if (!isDfsError(error) && !isDaosError(error) && !(error instanceof Conflict)) throw error;
    });
  }
}

function newRecord(world: World): string {
  return String(++world.lastRecord).padStart(RECORD_BYTES, '.');
}

/** Operations whose results must be linearizable: on names, and on content from open to close. */
export function sharedStep(world: World, process: Process, kernel: ModelKernel): Promise<void> {
  const { history, hasFaults } = world;
  const { random, name: client } = process;
  const { vfs, durability } = kernel;
  // What an asynchronous mount has acknowledged is lost in a crash unless it is synced.
  const syncs = hasFaults && durability === 'async';
  const key = NAMES[random.below(2)] as string;
  const record = newRecord(world);
  const withFile = async (used: Set<NodeId>, name: string, writes: boolean, use: (handle: Handle) => Promise<unknown>): Promise<void> => {
    const handle = await kernel.open(await kernel.find(used, ROOT_ID, name), writes);
    await use(handle).finally(() => kernel.close(handle, syncs && writes));
  };
  const swap = async (
    expected: string | undefined,
    value: string | undefined,
    refusal: 'EEXIST' | 'ENOENT',
    run: () => Promise<void>,
  ): Promise<void> => {
    const [returned, losses] = [history.call(client, { kind: 'cas', key, expected, value }), kernel.losses.length];
    try {
      await run();
      if (syncs) await vfs.syncDirectory(ROOT_ID);
      if (kernel.losses.length === losses) returned({ swapped: true });
    } catch (error) {
      if (!isDfsError(error, refusal)) throw error;
      returned({ swapped: false });
    }
  };
  const steps: ((used: Set<NodeId>) => Promise<void>)[] = [
    (used) => swap(undefined, 'file', 'EEXIST', async () => kernel.close(await kernel.create(used, ROOT_ID, key), syncs)),
    () => swap('file', undefined, 'ENOENT', () => kernel.changing(ROOT_ID, key, (name) => vfs.remove(ROOT_ID, name, false))),
    async (used) => {
      const returned = history.call(client, { kind: 'read', key });
      // A kernel that its mount cannot reach in time keeps a name until its timeout.
      returned({ read: (await kernel.lookup(used, ROOT_ID, key, !hasFaults)) ? 'file' : undefined });
    },
    async (used) => {
      const returned = history.call(client, { kind: 'write', key: 'value', value: record });
      await withFile(used, 'value', true, (handle) => kernel.write(handle, record, 0));
      returned(undefined);
    },
    (used) => withFile(used, 'log', true, (handle) => kernel.write(handle, record)).then(() => void world.appended.push(record)),
    async (used) => {
      const returned = history.call(client, { kind: 'read', key: 'value' });
      await withFile(used, 'value', false, async (handle) => returned({ read: (await kernel.read(handle)).toString() || undefined }));
    },
  ];
  return kernel.program(steps[random.below(steps.length)] as (typeof steps)[number]);
}

/** Random calls below `tree`, from a working directory and through descriptors that outlive what other clients do to their names. */
export function treeProgram(world: World, process: Process, kernel: ModelKernel): Promise<void> {
  const { random } = process;
  const { vfs } = kernel;
  const anyName = (): string => NAMES[random.below(NAMES.length)] as string;
  return kernel.program(async (used) => {
    const handles: Handle[] = [];
    let cwd: NodeId | undefined;
    const anyDirectory = async (): Promise<NodeId> => {
      let at = cwd && random.below(3) === 0 ? cwd : await kernel.find(used, ROOT_ID, 'tree');
      while (random.below(2)) {
        const node = await kernel.lookup(used, at, anyName());
        if (node && vfs.identify(node).isDirectory) at = node;
      }
      return at;
    };
    const anyNode = async (): Promise<NodeId> =>
      (random.below(2) ? handles.at(-1)?.node : undefined) ?? kernel.find(used, await anyDirectory(), anyName());
    const inDirectory = async (run: (parent: NodeId, name: Buffer) => unknown): Promise<unknown> => {
      const parent = await anyDirectory();
      return kernel.changing(parent, anyName(), (name) => run(parent, name));
    };
    const withHandle = (use: (handle: Handle) => Promise<unknown>) => async (): Promise<unknown> =>
      handles.length > 0 && use(handles[random.below(handles.length)] as Handle);
    const mkdir = () =>
      inDirectory(async (parent, name) =>
        kernel.told(used, parent, '/', await vfs.create(parent, name, { ...OWNER, mode: S_IFDIR | 0o755 })),
      );
    const create = async () => handles.push(await kernel.create(used, await anyDirectory(), random.below(8) ? anyName() : undefined));
    const rename = () =>
      inDirectory((parent, name) =>
        inDirectory((to, newName) => vfs.rename(parent, name, to, newName, { exchanges: random.below(6) === 0 })),
      );
    const write = withHandle((handle) => kernel.write(handle, String(random.below(1000)), random.below(2) ? random.below(20) : undefined));
    const steps: (() => Promise<unknown>)[] = [
      ...[mkdir, mkdir, create, create, rename, rename, write, write],
      () => inDirectory((parent, name) => vfs.remove(parent, name, true)),
      () => inDirectory((parent, name) => vfs.remove(parent, name, false)),
      async () => (cwd = await anyDirectory()),
      async () => handles.push(await kernel.open(await anyNode(), true)),
      () =>
        anyNode().then((node) => inDirectory(async (parent, name) => kernel.told(used, parent, '/', await vfs.link(node, parent, name)))),
      async () =>
        vfs.setAttributes(await anyNode(), random.below(2) ? { mode: random.below(0o1000) } : { mtimeNs: BigInt(random.below(1000)) }),
      async () => vfs.setXattr(await anyNode(), `user.${anyName()}`, random.below(3) ? Buffer.from('x') : undefined),
      async () => vfs.getAttributes(await anyNode()),
      withHandle((handle) => kernel.truncate(handle.node, random.below(2) * random.below(20))),
      withHandle((handle) => kernel.read(handle)),
      async () => handles.length > 0 && kernel.close(handles.shift() as Handle),
    ];
    await repeat(world, process, async () => {
      if (handles.length > 3) await kernel.close(handles.shift() as Handle);
      // The others may be forgotten now.
      for (const node of used) if (node !== cwd && !handles.some((handle) => handle.node === node)) used.delete(node);
      return (steps[random.below(steps.length)] as (typeof steps)[number])();
    });
    for (const handle of handles) await kernel.close(handle).catch(() => undefined);
  });
}

/** Changes a directory of its own. After every commit, the store must have what the directory held after one of its calls, in order. */
export function prefixProgram(world: World, process: Process, kernel: ModelKernel, directory: Inode, directoryName: string): Promise<void> {
  const { container, observers } = world.cluster;
  const files = new Map<string, string>();
  const describe = (entries: Iterable<readonly [string, string]>): string => [...entries].sort().join(' ');
  const states = [describe(files)];
  let durable = 0;
  observers.add(() => {
    const { entries } = container.object(directory.oid);
    const stored = describe(
      [...entries].map(([name, entry]) => [name, 'inode' in entry ? container.data(entry.inode.oid).toString() : ''] as const),
    );
    if (kernel.losses.length === 0) durable = states.indexOf(stored, durable);
    assert(durable >= 0, `a crash would leave a prefix of the calls, not "${stored}"`);
  });
  const calling = async <T>(change: () => unknown, call: () => Promise<T>): Promise<T> => {
    change();
    states.push(describe(files));
    return call();
  };
  let [count, hasFailed] = [0, false];
  return repeat(world, process, () =>
    kernel.program(async (used) => {
      if (hasFailed || kernel.losses.length > 0) return;
      hasFailed = true;
      const parent = await kernel.find(used, ROOT_ID, directoryName);
      const [name, text] = [`f${++count}`, String(count)];
      const handle = await calling(
        () => files.set(name, ''),
        () => kernel.create(used, parent, name),
      );
      await calling(
        () => files.set(name, text),
        () => kernel.write(handle, text),
      );
      await kernel.close(handle);
      const final = `g${count % 3}`;
      await calling(
        () => files.set(final, text).delete(name),
        () => kernel.changing(parent, name, (from) => kernel.vfs.rename(parent, from, parent, Buffer.from(final))),
      );
      if (process.random.below(8) === 0) {
        await kernel.vfs.syncDirectory(parent);
        assert(kernel.losses.length > 0 || states[durable] === states.at(-1), 'fsync makes every call before it durable');
      }
      hasFailed = false;
    }),
  );
}

/** The same registers and log through plain object calls, as a library or an earlier release makes them. */
export async function plainStep(world: World, process: Process, store: SimStore): Promise<void> {
  const { history } = world;
  const { random, name: client } = process;
  const find = async (name: string): Promise<Inode | undefined> => (await store.readEntries(ROOT.oid, [Buffer.from(name)]))[0]?.inode;
  const [key, record] = [NAMES[random.below(2)] as string, newRecord(world)];
  const kind = random.below(5);
  if (kind === 0) {
    const returned = history.call(client, { kind: 'read', key });
    returned({ read: (await find(key)) && 'file' });
  } else if (kind === 1) {
    const returned = history.call(client, { kind: 'cas', key, expected: undefined, value: 'file' });
    const creating = store.commit(createEntry(ROOT, key, inodeOf(S_IFREG, store.newOid())));
    returned({
      swapped: await creating.then(
        () => true,
        (error: unknown) => (error instanceof Conflict ? false : Promise.reject(error as Error)),
      ),
    });
  } else if (kind === 2) {
    const returned = history.call(client, { kind: 'write', key: 'value', value: record });
    await store.write((await find('value')) as Inode, Buffer.from(record), 0n);
    returned(undefined);
  } else if (kind === 3) {
    const [returned, into] = [history.call(client, { kind: 'read', key: 'value' }), Buffer.alloc(RECORD_BYTES)];
    returned({ read: (await store.read((await find('value')) as Inode, into, 0n)).length > 0 ? into.toString() : undefined });
  } else {
    await store.append((await find('log')) as Inode, Buffer.from(record));
    world.appended.push(record);
  }
}

/** A tree as `ModelContainer.describe` has it, through the kernel's caches. */
export async function describeMount(kernel: ModelKernel, used: Set<NodeId>, node = ROOT_ID, path = ''): Promise<string[]> {
  const { vfs } = kernel;
  const { stat } = await vfs.getAttributes(node);
  const names: string[] = [];
  let data: Buffer = Buffer.alloc(0);
  if (isDirectory(stat)) for await (const page of vfs.list(node)) names.push(...page.map(({ name }) => name.toString()));
  else {
    const handle = await kernel.open(node, false);
    data = await kernel.read(handle).finally(() => kernel.close(handle));
    assert(BigInt(data.length) === stat.size, `the size of ${path} is that of its data`);
  }
  const lines = [describeInode(path, stat, await vfs.listXattrs(node), data)];
  for (const name of names.sort())
    lines.push(...(await describeMount(kernel, used, await kernel.find(used, node, name), `${path}/${name}`)));
  return lines;
}
