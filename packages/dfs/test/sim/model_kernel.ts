// What Linux does in front of a FUSE file system: it caches names, attributes and pages, counts references, applies invalidations late,
// and releases a file after `close` has returned.
import { assert } from '@daos/gurt';

import { DfsError, isDfsError } from '../../src/error.js';
import { S_IFREG } from '../../src/layout.js';
import {
  Vfs,
  type CacheTimes,
  type Durability,
  type Entry,
  type KernelCache,
  type Loss,
  type NodeId,
  type Reference,
  type VfsFile,
} from '../../src/vfs/index.js';
import type { Process } from './cluster.js';
import type { SimStore } from './sim_store.js';

const TIMES: CacheTimes = { attributesMs: 1000, nameMs: 1000, directoryNameMs: 5000, absentMs: 1000, keepsData: true, trustsNames: false };
const FILE_BYTES_MAX = 4096;
export const OWNER = { umask: 0, uid: 0, gid: 0 };

export interface Handle {
  readonly node: NodeId;
  readonly file: VfsFile;
}

export class ModelKernel implements KernelCache {
  readonly vfs: Vfs;
  readonly losses: Loss[] = [];
  private readonly dentries = new Map<string, { readonly node: NodeId | undefined; readonly untilMs: number }>();
  private readonly lookups = new Map<NodeId, number>();
  private readonly sizes = new Map<NodeId, { readonly size: bigint; readonly untilMs: number }>();
  /** By node, counts the events that make a reply with its attributes out of date. */
  private readonly versions = new Map<NodeId, number>();
  /** A whole file is one page. */
  private readonly pages = new Map<NodeId, Buffer>();
  /** Locks: a request holds that of its directory or page, and an invalidation waits for it. */
  private readonly requests = new Set<{ readonly node: NodeId; readonly done: Promise<unknown> }>();
  /** Nodes that running programs use. */
  private readonly users = new Set<Set<NodeId>>();

  constructor(
    private readonly process: Process,
    store: SimStore,
    readonly durability: Durability,
    nodesMax = 24,
  ) {
    this.vfs = new Vfs({
      store,
      clock: process.clock,
      kernel: this,
      durability,
      usesLeases: true,
      times: TIMES,
      nodesMax,
      onLoss: (loss) => this.losses.push(loss),
    });
  }

  async expireName(parent: NodeId, name: Buffer): Promise<void> {
    await this.unlocked(parent);
    this.dentries.delete(`${parent}/${name.toString()}`);
  }

  async invalidateAttributes(node: NodeId): Promise<void> {
    await this.delay();
    this.forgetSize(node);
  }

  async size(node: NodeId): Promise<bigint> {
    const { clock } = this.process;
    const [cached, version] = [this.sizes.get(node), this.versions.get(node)];
    if (cached && clock.monotonicMs() < cached.untilMs) return cached.size;
    const { stat, attributesMs } = await this.vfs.getAttributes(node);
    if (version === this.versions.get(node)) this.sizes.set(node, { size: stat.size, untilMs: clock.monotonicMs() + attributesMs });
    return stat.size;
  }

  async invalidatePages(node: NodeId): Promise<void> {
    await this.unlocked(node);
    this.forgetSize(node);
    this.pages.delete(node);
  }

  async prune(references: readonly Reference[]): Promise<void> {
    await this.process.sleep(0.05);
    for (const { node } of references) {
      if ([...this.users].some((used) => used.has(node))) continue;
      for (const [key, dentry] of this.dentries) if (dentry.node === node || key.startsWith(`${node}/`)) this.dentries.delete(key);
      this.vfs.forget(node, this.lookups.get(node) ?? 0);
      this.lookups.delete(node);
      this.pages.delete(node);
      this.forgetSize(node);
    }
  }

  /** Runs a program. The nodes in its set stay referenced while it does. */
  async program<T>(run: (used: Set<NodeId>) => Promise<T>): Promise<T> {
    const used = new Set<NodeId>();
    this.users.add(used);
    try {
      return await run(used);
    } finally {
      this.users.delete(used);
    }
  }

  async lookup(used: Set<NodeId>, parent: NodeId, name: string): Promise<NodeId | undefined> {
    const cached = this.dentries.get(`${parent}/${name}`);
    if (!cached || cached.untilMs <= this.process.clock.monotonicMs()) {
      return this.locked(parent, async () => this.told(used, parent, name, await this.vfs.lookup(parent, Buffer.from(name))));
    }
    if (cached.node) used.add(cached.node);
    return cached.node;
  }

  async find(used: Set<NodeId>, parent: NodeId, name: string): Promise<NodeId> {
    const node = await this.lookup(used, parent, name);
    if (!node) throw new DfsError('ENOENT', 'lookup', name);
    return node;
  }

  list(directory: NodeId): Promise<string[]> {
    return this.locked(directory, async () => {
      const names: string[] = [];
      for await (const page of this.vfs.list(directory)) names.push(...page.map(({ name }) => name.toString()));
      return names;
    });
  }

  /** A call that changes names. The kernel then forgets what it has of them. */
  changing<T>(parent: NodeId, name: string, change: (name: Buffer) => T | Promise<T>): Promise<T> {
    return this.locked(parent, async () => {
      try {
        return await change(Buffer.from(name));
      } finally {
        this.dentries.delete(`${parent}/${name}`);
      }
    });
  }

  told(
    used: Set<NodeId>,
    parent: NodeId,
    name: string,
    found: Pick<Entry, 'nameMs'> & { readonly node?: NodeId | undefined },
  ): NodeId | undefined {
    const { node, nameMs } = found;
    this.dentries.set(`${parent}/${name}`, { node, untilMs: this.process.clock.monotonicMs() + nameMs });
    if (!node) return undefined;
    this.lookups.set(node, (this.lookups.get(node) ?? 0) + 1);
    used.add(node);
    return node;
  }

  create(used: Set<NodeId>, parent: NodeId, name: string | undefined): Promise<Handle> {
    return this.locked(parent, async () => {
      const mode = { writes: true, fillsPages: true, isSync: false };
      const { entry, file } = await this.vfs.createFile(
        parent,
        name === undefined ? name : Buffer.from(name),
        { ...OWNER, mode: S_IFREG | 0o644 },
        mode,
      );
      this.told(used, parent, name ?? '/', entry);
      return { node: entry.node, file };
    });
  }

  async open(node: NodeId, writes: boolean): Promise<Handle> {
    const { file, keepsPages } = await this.vfs.open(node, { writes, fillsPages: true, isSync: false });
    if (!keepsPages) await this.invalidatePages(node);
    return { node, file };
  }

  async read({ node, file }: Handle): Promise<Buffer> {
    return (
      this.pages.get(node) ??
      this.locked(node, async () => {
        const into = Buffer.alloc(FILE_BYTES_MAX);
        const page = into.subarray(0, await this.vfs.read(file, into, 0n));
        assert(page.length < FILE_BYTES_MAX, 'a file is one page');
        this.pages.set(node, page);
        return page;
      })
    );
  }

  /** Without an offset it appends. It bypasses the page cache, which it invalidates before and after. */
  async write({ node, file }: Handle, text: string, offset?: number): Promise<void> {
    this.pages.delete(node);
    await this.vfs.write(file, Buffer.from(text), BigInt(offset ?? 0), { appends: offset === undefined, isSync: false, isInPages: false });
    await this.invalidatePages(node);
  }

  async truncate(node: NodeId, size: number): Promise<void> {
    await this.vfs.setAttributes(node, { size: BigInt(size) });
    await this.invalidatePages(node);
  }

  async close(handle: Handle, syncs = false): Promise<void> {
    try {
      await (syncs ? this.vfs.fsync(handle.file) : this.vfs.flush(handle.file));
    } finally {
      this.release(handle);
    }
  }

  async locked<T>(node: NodeId, run: () => Promise<T>): Promise<T> {
    const done = run();
    const request = { node, done: done.catch(() => undefined) };
    this.requests.add(request);
    return done.finally(() => this.requests.delete(request));
  }

  /** RELEASE is a background request: it keeps the node referenced, later calls overtake it, and nobody receives its failure. */
  private release({ node, file }: Handle): void {
    const releasing = this.program(async (used) => {
      used.add(node);
      await this.delay();
      try {
        await this.vfs.release(file);
      } catch (error) {
        if (!isDfsError(error)) throw error;
      }
    });
    this.process.task(() => releasing);
  }

  private forgetSize(node: NodeId): void {
    this.sizes.delete(node);
    this.versions.set(node, (this.versions.get(node) ?? 0) + 1);
  }

  /** Sometimes longer than another client takes to commit. */
  private delay(): Promise<void> {
    const { random } = this.process;
    return this.process.sleep(random.below(4) === 0 ? 40 * random.next() : 0.05);
  }

  private async unlocked(node: NodeId): Promise<void> {
    await this.delay();
    await Promise.all([...this.requests].filter((request) => request.node === node).map(({ done }) => done));
  }
}
