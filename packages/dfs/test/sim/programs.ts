// The programs that run on each mount, and the client without a cache that runs beside them.
import { isDaosError } from '@daos/common';
import { assert } from '@daos/gurt';
import type { History, RegisterInput, RegisterOutput } from '@daos/simulation';

import { isDfsError } from '../../src/error.js';
import { S_IFDIR, S_IFREG, isDirectory, type Inode } from '../../src/layout.js';
import { ROOT_ID, type NodeId } from '../../src/vfs/index.js';
import { Conflict, NO_CHANGE, type Commit, type EntryWrite } from '../../src/vfs/store/store.js';
import type { Cluster, Process } from './cluster.js';
import { ROOT, describeInode, inodeOf } from './model_container.js';
import { OWNER, type Handle, type ModelKernel } from './model_kernel.js';
import type { SimStore } from './sim_store.js';

export const RECORD_BYTES = 8;
const PAUSED_AT_MS = 2000;
const NAMES = ['a', 'b', 'c'];

/** What all programs of a run share. */
export interface World {
  readonly cluster: Cluster;
  /** The root's names `a` and `b`, and the content of its file `value`, as registers. */
  readonly history: History<RegisterInput, RegisterOutput>;
  /** Records whose append to the root's file `log` was reported durable. */
  readonly appended: string[];
  /** When the write of each record to `value` was called, when it returned, which may be before it is stored, and when it was closed. */
  readonly writes: Map<string, { readonly calledMs: number; returnedMs: number; closedMs: number }>;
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
    await unlessRefused(step());
  }
}

function unlessRefused(step: Promise<unknown>): Promise<unknown> {
  return step.catch((error: unknown) => {
    if (!isDfsError(error) && !isDaosError(error) && !(error instanceof Conflict)) throw error;
  });
}

function newRecord(world: World): string {
  return String(++world.lastRecord).padStart(RECORD_BYTES, '.');
}

async function writing({ writes, cluster }: World, record: string, write: () => Promise<unknown>): Promise<void> {
  const times = { calledMs: cluster.simulation.nowMs, returnedMs: Infinity, closedMs: Infinity };
  writes.set(record, times);
  await write();
  times.returnedMs = cluster.simulation.nowMs;
}

function closed({ writes, cluster }: World, record: string): void {
  writes.get(record)!.closedMs = cluster.simulation.nowMs;
}

async function checkSize({ appended }: World, kernel: ModelKernel, used: Set<NodeId>): Promise<void> {
  const { length } = appended;
  const size = await kernel.size(await kernel.find(used, ROOT_ID, 'log'));
  assert(size >= length * RECORD_BYTES, 'stat shows what other clients have appended and closed');
}

/** Keeps the size of `log` in the kernel's cache, and asks for it soon after each append. */
export async function pollingProgram(world: World, process: Process, kernel: ModelKernel): Promise<void> {
  for (let [seen, dueMs] = [0, 0]; world.cluster.simulation.nowMs < world.untilMs; await process.sleep(10)) {
    if (world.appended.length === seen && world.cluster.simulation.nowMs < dueMs) continue;
    [seen, dueMs] = [world.appended.length, world.cluster.simulation.nowMs + 300];
    await unlessRefused(kernel.program((used) => checkSize(world, kernel, used)));
  }
}

/** Creates a private file and writes to `overtaken`, and is paused before that is stored. */
export async function pausedProgram(world: World, process: Process, kernel: ModelKernel): Promise<void> {
  const write = async (used: Set<NodeId>): Promise<void> => {
    const handle = await kernel.open(await kernel.find(used, ROOT_ID, 'overtaken'), true);
    await kernel.close(await kernel.create(used, await kernel.find(used, ROOT_ID, 'private'), 'file'));
    const record = newRecord(world);
    await writing(world, record, () => kernel.write(handle, record, 0));
    world.cluster.simulation.reach('buffered');
    await process.sleep(1);
    await kernel.close(handle);
  };
  await process.sleep(PAUSED_AT_MS);
  await unlessRefused(kernel.program(write));
}

export async function overtakingProgram(world: World, process: Process, store: SimStore, file: Inode): Promise<void> {
  await process.sleep(PAUSED_AT_MS + 4000);
  const record = newRecord(world);
  await unlessRefused(writing(world, record, () => store.write(file, Buffer.from(record), 0n)));
}

/** Reads `value` through one descriptor. Only while its mount reaches the targets does that show each write at once. */
export function watcherProgram(world: World, process: Process, kernel: ModelKernel): Promise<void> {
  return kernel.program(async (used) => {
    const handle = await kernel.open(await kernel.find(used, ROOT_ID, 'value'), false);
    await repeat(world, process, async () => {
      const calledMs = Math.max(-1, ...[...world.writes.values()].map((one) => (one.closedMs < Infinity ? one.calledMs : -1)));
      const found = world.writes.get((await kernel.read(handle)).toString());
      assert((found?.closedMs ?? -1) >= calledMs, 'an open file shows what other clients have written and closed');
    });
    await kernel.close(handle);
  });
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
  const read = async (used: Set<NodeId>, delayMs: number): Promise<void> => {
    await process.sleep(delayMs);
    const returned = history.call(client, { kind: 'read', key: 'value' });
    await withFile(used, 'value', false, async (handle) => returned({ read: (await kernel.read(handle)).toString() || undefined }));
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
      returned({ read: (await kernel.lookup(used, ROOT_ID, key)) ? 'file' : undefined });
    },
    async (used) => {
      const returned = history.call(client, { kind: 'write', key: 'value', value: record });
      await withFile(used, 'value', true, async (handle) => {
        await writing(world, record, () => kernel.write(handle, record, 0));
      });
      closed(world, record);
      returned(undefined);
    },
    (used) => withFile(used, 'log', true, (handle) => kernel.write(handle, record)).then(() => void world.appended.push(record)),
    (used) => read(used, 0),
    // Programs that open the file at about the same time.
    (used) => Promise.all([0, 0.01, 2].map((delayMs) => unlessRefused(read(used, delayMs)))).then(() => undefined),
    (used) => checkSize(world, kernel, used),
    // A walk that stops short of `value`, which is read ahead and stays in the cache for a later step.
    async (used) => {
      await kernel.list(ROOT_ID);
      for (const name of ['overtaken', 'log']) {
        await withFile(used, name, false, (handle) => kernel.invalidatePages(handle.node).then(() => kernel.read(handle)));
      }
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
      async () => walk(kernel, used, await anyDirectory(), random.below(4) ? 'read' : 'remove'),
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

/** As `ls -lR`, `diff -r` or `rm -r`. Returns the size or content of each file. Concurrent renames could make it endless without `depth`. */
export async function walk(
  kernel: ModelKernel,
  used: Set<NodeId>,
  directory: NodeId,
  job: 'stat' | 'read' | 'remove',
  depth = 4,
): Promise<string[]> {
  const found: string[] = [];
  for (const name of depth > 0 ? await kernel.list(directory) : []) {
    const node = await kernel.find(used, directory, name);
    const { isDirectory: descends } = kernel.vfs.identify(node);
    if (descends) found.push(...(await walk(kernel, used, node, job, depth - 1)));
    else if (job === 'read') {
      const handle = await kernel.open(node, false);
      found.push(String(await kernel.read(handle).finally(() => kernel.close(handle))));
    } else found.push(String(await kernel.size(node)));
    if (job === 'remove') await kernel.changing(directory, name, (bytes) => kernel.vfs.remove(directory, bytes, descends));
  }
  return found;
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
      const [name, text] = [`f${++count}`, `${count} and more`];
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
        () => kernel.changing(parent, name, (from) => kernel.changing(parent, final, (to) => kernel.vfs.rename(parent, from, parent, to))),
      );
      const earlier = `g${(count + 2) % 3}`;
      if (files.get(earlier)?.endsWith('more') && process.random.below(4) === 0) {
        const node = await kernel.find(used, parent, earlier);
        await calling(
          () => files.set(earlier, (files.get(earlier) ?? '').slice(0, 5)),
          () => kernel.truncate(node, 5),
        );
      }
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
    await writing(world, record, async () => store.write((await find('value')) as Inode, Buffer.from(record), 0n));
    closed(world, record);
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
