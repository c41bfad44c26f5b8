import { LeaseLevel, type FileOp } from '@daos/client';
import type { ObjectId } from '@daos/common';
import { andThen } from '@daos/gurt';

import { DfsError, RolledBack, dfsCall, isDfsError, notRegularFile } from '../error.js';
import { S_IFDIR, S_IFLNK, S_IFMT, isFile } from '../layout.js';
import { withoutSetId } from '../rules/access.js';
import { keyOf } from './cache/inode_cache.js';
import type { Node } from './cache/node.js';
import { Context, type Plan } from './context.js';
import { allXattrs, getXattr, setAttributes, setXattr, type XattrMode } from './ops/attributes.js';
import { Data, VfsFile } from './ops/data.js';
import { listDirectory, prefetch } from './ops/listing.js';
import { Names, checkName, type RenameMode } from './ops/names.js';
import { Removals } from './ops/removals.js';
import { canPass } from './store/persist.js';
import { reach } from './store/reach.js';
import { type Absent, type AttributeUpdate, type Attributes, type Creation, type Entry, type Listed } from './types.js';
import type { Maybe, NodeId, OpenMode, Reference, Unstored, VfsOptions, WriteMode } from './types.js';
import type { View } from './view.js';

/** The interval at which a change that no program could repeat is tried again. */
const BUSY_RETRY_MS = 500;

/**
 * A POSIX file system by inode number, over one cache that leases keep coherent with all other clients. It checks no permissions: the
 * caller does, as the kernel does for FUSE. Calls fail with a `DfsError`, synchronously or by rejecting.
 */
export class Vfs {
  private readonly context: Context;
  private readonly data: Data;
  private readonly removals: Removals;
  private isClosed = false;

  constructor(private readonly options: VfsOptions) {
    this.context = new Context(options);
    this.data = new Data(this.context);
    this.removals = new Removals(this.context);
  }

  /** The inodes that the caller refers to. */
  references(): Reference[] {
    return [...this.context.cache.nodes].filter(({ lookups, openCount }) => lookups + openCount > 0).map(({ reference }) => reference);
  }

  /** The object of an inode, and that of the directory that it was last seen in. */
  identify(id: NodeId): { readonly oid: ObjectId; readonly parentOid: ObjectId | undefined; readonly isDirectory: boolean } {
    const { oid, home, directory } = this.node(id);
    return { oid, parentOid: home.holder.owner?.oid, isDirectory: directory !== undefined };
  }

  lookup(parent: NodeId, name: Buffer): Maybe<Entry | Absent> {
    checkName(name, 'lookup');
    return andThen(this.visit('lookup', parent, name), () =>
      this.context.read('lookup', (view) => this.find(view, this.node(parent), name)()),
    );
  }

  /** As `lookup` for many names, with one RPC per target. An entry that cannot be read is undefined. */
  async lookupMany(parent: NodeId, names: readonly Buffer[]): Promise<(Entry | Absent | undefined)[]> {
    const { context } = this;
    const directory = this.node(parent);
    const holder = await context.read('readdir', (view) => view.directory(directory));
    const startedAt = await dfsCall('readdir', directory.path, () => prefetch(context, holder, names));
    const unlessDamaged = (error: unknown): undefined => {
      if (!isDfsError(error)) throw error;
    };
    const finding = names.map(async (name) => context.read('lookup', (view) => this.find(view, directory, name), startedAt));
    // All in one turn, because the kernel's timeouts start with the reply.
    return (await Promise.all(finding.map((one) => one.catch(unlessDamaged)))).map((tell) => tell?.());
  }

  /** Returns references that lookups and creations have given. */
  forget(id: NodeId, lookups: number): void {
    const node = this.context.cache.peek(id);
    if (!node) return;
    node.lookups -= lookups;
    if (id === node.kernelId) node.currentLookups -= lookups;
    if (node.lookups === 0 && node.openCount === 0) node.hasPages = node.hasUnleasedPages = false;
    this.context.cache.release(node);
  }

  /** `thread`: see `createFile`. */
  getAttributes(id: NodeId, thread = 0): Maybe<Attributes> {
    const { kernel } = this.context;
    const node = this.node(id);
    if (kernel.isCreating(node, thread)) return this.counted('STAT', kernel.attributes(node));
    return this.query('STAT', 'stat', (view) => {
      this.context.sizes.requireCurrent(node, id, 'stat');
      view.attributes(node);
      const extending = this.context.sizes.extend(node);
      const attributes = kernel.attributes(node);
      // Another attempt could find a larger size again, and so on for as long as another client appends.
      return extending ? extending.then(() => ({ ...attributes, attributesMs: 0 })) : attributes;
    });
  }

  /** The size is set first, so that an mtime given with it holds. `file`: that of an `ftruncate`. */
  setAttributes(id: NodeId, update: AttributeUpdate, file?: VfsFile): Maybe<Attributes> {
    const { context } = this;
    const node = this.node(id);
    context.sizes.requireCurrent(node, id, 'setattr');
    const { size, ...rest } = update;
    if (size !== undefined && !isFile(node.inode)) throw notRegularFile(node.inode, 'truncate', node.path);
    const generation = file?.generation ?? context.generations.current;
    const resizing = andThen(context.fence(node), () =>
      size === undefined ? undefined : this.writing(node, () => this.data.truncate(node, size, generation)),
    );
    // A truncation sets mtime by itself, and an update without fields changes nothing.
    const isDone = Object.keys(rest).every((field) => size !== undefined && field === 'mtimeNs' && rest.mtimeNs === 'now');
    const changing = andThen(resizing, () =>
      isDone
        ? context.read('setattr', (view) => this.attributes(view, node))
        : context.change('setattr', (view, change) => {
            setAttributes(view, change, node, rest);
            return () => context.kernel.attributes(node);
          }),
    );
    if (size === undefined) return this.counted('SETATTR', changing);
    return andThen(this.counted('TRUNCATE', changing), (attributes) => {
      // After O_TRUNC the kernel gets no attributes, and these may include a later write of another client.
      context.sizes.told(node, size);
      context.sizes.written(node, size < attributes.stat.size ? size : attributes.stat.size);
      return attributes;
    });
  }

  readlink(id: NodeId): Buffer {
    const node = this.node(id);
    if (!node.target) throw new DfsError('EINVAL', 'readlink', node.path, 'not a symbolic link');
    this.options.metrics?.count('READLINK');
    return node.target;
  }

  /** Creates an inode of any type. EEXIST. */
  create(parent: NodeId, name: Buffer, creation: Creation): Maybe<Entry> {
    checkName(name, 'create');
    const type = creation.mode & S_IFMT;
    return this.change(type === S_IFDIR ? 'MKDIR' : type === S_IFLNK ? 'SYMLINK' : 'CREATE', 'create', (view, change) => {
      const created = new Names(this.context, view, change).create(this.node(parent), name, creation);
      return () => this.context.kernel.entry(created(), created().home);
    });
  }

  /**
   * Creates and opens a regular file. Without a name it has no link until `link` gives it one. EEXIST.
   * `thread`: the ID of a caller that, unless it may cache the attributes, calls `getAttributes` before its `open` returns.
   */
  createFile(
    parent: NodeId,
    name: Buffer | undefined,
    creation: Creation,
    mode: OpenMode,
    thread = 0,
  ): Maybe<{ entry: Entry; file: VfsFile }> {
    if (name) checkName(name, 'open');
    return this.change('CREATE', 'open', (view, change) => {
      const created = new Names(this.context, view, change).create(this.node(parent), name, creation);
      if (mode.isSync) change.isDurable = true;
      else change.deferToClose();
      return () => ({ file: this.opened(created(), mode), entry: this.context.kernel.created(created(), thread) });
    });
  }

  link(id: NodeId, parent: NodeId, name: Buffer): Maybe<Entry> {
    checkName(name, 'link');
    const [node, directory] = [this.node(id), this.node(parent)];
    return this.change('CREATE', 'link', (view, change) => {
      new Names(this.context, view, change).link(node, { parent: directory, name });
      view.attributes(node);
      return () => this.context.kernel.entry(node, directory.directory?.entries.get(keyOf(name)));
    });
  }

  /** `unlink`, or with `isDirectory` `rmdir`. */
  remove(parent: NodeId, name: Buffer, isDirectory: boolean): Maybe<void> {
    checkName(name, 'remove');
    return andThen(this.visit('remove', parent, name), () =>
      this.change('UNLINK', isDirectory ? 'rmdir' : 'unlink', (view, change) => {
        new Names(this.context, view, change).remove({ parent: this.node(parent), name }, isDirectory);
        return () => undefined;
      }),
    );
  }

  rename(parent: NodeId, name: Buffer, newParent: NodeId, newName: Buffer, mode: RenameMode = {}): Maybe<void> {
    for (const one of [name, newName]) checkName(one, 'rename');
    const { context } = this;
    const from = { parent: this.node(parent), name };
    const to = { parent: this.node(newParent), name: newName };
    return this.change('RENAME', 'rename', (view, change) => {
      new Names(context, view, change).rename(from, to, mode);
      return () => context.kernel.renamed(from, to);
    });
  }

  /** The entries of a directory, without `.` and `..`, in pages. */
  list(id: NodeId): AsyncGenerator<readonly Listed[]> {
    this.options.metrics?.count('READDIR');
    return listDirectory(this.context, this.node(id));
  }

  /** Undefined when there is no such attribute. Names are byte text. */
  getXattr(id: NodeId, name: string): Maybe<Buffer | undefined> {
    return this.query('GETXATTR', 'getxattr', (view) => getXattr(view, this.node(id), name));
  }

  listXattrs(id: NodeId): Maybe<string[]> {
    return this.query('LSXATTR', 'listxattr', (view) => [...allXattrs(view, this.node(id)).keys()]);
  }

  /** Without a value it removes the attribute. */
  setXattr(id: NodeId, name: string, value: Buffer | undefined, mode: XattrMode = {}): Maybe<void> {
    const node = this.node(id);
    return andThen(this.context.fence(node), () =>
      this.change(value ? 'SETXATTR' : 'RMXATTR', value ? 'setxattr' : 'removexattr', (view, change) => {
        setXattr(view, change, node, name, value, mode);
        return () => undefined;
      }),
    );
  }

  /** Opens a regular file. Reads see all that other clients have closed before. `keepsPages`: the caller's pages of it are still true. */
  open(id: NodeId, mode: OpenMode): Maybe<{ file: VfsFile; keepsPages: boolean }> {
    const { context, options } = this;
    const node = this.node(id);
    if (!isFile(node.inode)) throw notRegularFile(node.inode, 'open', node.path);
    return this.query('OPEN', 'open', (view) => {
      context.sizes.requireCurrent(node, id, 'open');
      view.decided(node);
      if (node.state === 'freed') throw view.error('ESTALE', node, undefined, 'the file was removed');
      if (options.times.keepsData || options.times.attributesMs > 0) view.content(node);
      if (mode.writes && !view.record(node) && node.absence?.isRemoved) throw view.error('ESTALE', node, undefined, 'the file was removed');
      // With its entry's lease, the times of buffered writes can be stored with them.
      if (mode.writes && options.durability === 'async') view.isExclusive(node.home.holder);
      const file = this.opened(node, mode);
      const opened = { file, keepsPages: context.pages.keeps(node) };
      const extending = context.sizes.extend(node);
      if (!node.hasNewContent) return andThen(extending, () => opened);
      // With the size that it remembers, the kernel would cut off what another client has written.
      node.hasNewContent = false;
      return Promise.all([extending, options.kernel.invalidateAttributes(id)]).then(() => opened);
    });
  }

  /** Returns the number of bytes read. `locksPages`: false if the kernel bypasses its page cache for this read. */
  async read(file: VfsFile, into: Buffer, offset: bigint, locksPages = true): Promise<number> {
    const length = await this.data.read(file, into, offset, locksPages);
    this.context.sizes.requireCurrent(file.node, file.kernelId, 'read');
    this.options.metrics?.transferred('READ', length);
    return length;
  }

  /** The data is copied or stored when this returns. Returns the offset at which it was written. */
  write(file: VfsFile, data: Uint8Array, offset: bigint, mode: WriteMode): Maybe<bigint> {
    this.options.metrics?.transferred('WRITE', data.length);
    const write = (): Maybe<bigint> =>
      andThen(this.context.fence(file.node), () => this.writing(file.node, () => this.data.write(file, data, offset, mode)));
    const refused = (error: unknown): never => {
      // The kernel has copied it to its pages, and may keep them. The reply cannot wait for this, because one of them may be locked.
      if (mode.isInPages) void this.context.pages.dropRange(file.node, offset, data.length);
      throw error;
    };
    try {
      const written = mode.isWriteBack ? this.writing(file.node, () => this.writeBack(file.node, write)) : write();
      return written instanceof Promise ? written.catch(refused) : written;
    } catch (error) {
      return refused(error);
    }
  }

  /** Clears the set-ID bits as a write by an unprivileged user must. Returns whether the mode has changed. */
  dropSetId(id: NodeId): Maybe<boolean> {
    const { mode } = this.node(id).inode;
    return withoutSetId(mode) !== mode && andThen(this.setAttributes(id, { mode: withoutSetId(mode) }), () => true);
  }

  /** Extends the file to the end of the range unless it `keepsSize`, and with `clears` makes the range a hole. It reserves no space. */
  async allocate(
    file: VfsFile,
    offset: bigint,
    length: bigint,
    how: { readonly clears: boolean; readonly keepsSize: boolean },
  ): Promise<void> {
    const { node, generation: signal } = file;
    const { store } = this.options;
    await this.context.fence(node);
    await this.data.modify(node, 'fallocate', signal, async (confirm) => {
      const options = { confirm, ...(signal && { signal }) };
      await reach(store, node.inode, offset + length);
      if (how.clears) await store.array(node.inode).clear({ idx: offset, nr: length }, options);
      if (!how.keepsSize) await store.array(node.inode).grow(offset + length, options);
    });
    if (!how.keepsSize) this.context.sizes.written(node, offset + length);
  }

  /** Where the next data or hole begins; undefined behind the end. */
  seek({ node }: VfsFile, what: 'data' | 'hole', offset: bigint): Promise<bigint | undefined> {
    return dfsCall('lseek', node.path, async () => andThen(this.context.fence(node), () => this.data.seek(node, what, offset)));
  }

  /** At `close`: stores what was buffered, unless the Vfs is asynchronous. A failure is thrown, and stays for the next `write` or `fsync`. */
  flush(file: VfsFile): Maybe<void> {
    const { node } = file;
    // In a directory that other clients modify, the next create would have to wait for this commit, with the kernel's lock held.
    if (file.mode.writes && node.home.holder.lease.level === LeaseLevel.NONE) void this.context.journal.flush(node);
    return andThen(file.mode.writes ? this.publish(node.id) : undefined, () => {
      if (file.newFailure && file.mode.writes) throw file.newFailure.error;
    });
  }

  /** Before a lock is released or taken: what the next holder must see is stored, or will be when its access recalls the lease. */
  publish(id: NodeId): Promise<unknown> | undefined {
    const node = this.node(id);
    const isBuffered = node.batches.length > 0 && this.options.durability !== 'async';
    return isBuffered ? this.data.flush(node) : this.context.streams.settled(node);
  }

  /** As on a local disk, it reports a failure once per handle, and also one from before the handle that no `fsync` has reported. */
  async fsync(file: VfsFile, isWanted: () => boolean = () => true): Promise<void> {
    const { node } = file;
    await this.context.fence(node);
    await Promise.all([this.context.journal.sync(node), this.context.streams.settled(node)]);
    const { failure } = node;
    if (!failure || !isWanted() || failure === file.reportedFailure || (failure === file.earlierFailure && failure.isReported)) return;
    file.reportedFailure = failure;
    failure.isReported = true;
    throw failure.error;
  }

  /** `fsync` of a directory. An asynchronous Vfs stores everything, and reports the last loss once. */
  async syncDirectory(id: NodeId): Promise<void> {
    const { journal } = this.context;
    if (this.options.durability !== 'async') {
      await journal.flush(this.node(id));
      return;
    }
    await journal.flushAll();
    if (!journal.failure || journal.failure.isReported) return;
    journal.failure.isReported = true;
    throw journal.failure.error;
  }

  /** Closes a handle. The last one frees a file that has no link, also when another client has removed it. */
  release({ node, mode }: VfsFile): Maybe<void> {
    if (mode.writes) node.writerCount--;
    // Pages of a mapping, and attributes, can have come after the last `flush`.
    if (mode.writes && node.state === 'linked') void this.publish(node.id);
    if (mode.fillsPages) node.pageUserCount--;
    if (--node.openCount > 0) return undefined;
    node.isFenced = false;
    return this.removals.unwatch(node)?.then(() => this.freeIfOrphan(node)) ?? this.freeIfOrphan(node);
  }

  /** After a lock was granted: the caller's pages and attributes must show what the previous holder has written. */
  async catchUp(id: NodeId): Promise<void> {
    const { context } = this;
    const node = this.node(id);
    // This also renews a lease that has lapsed, which brings its recall if there is one.
    if (this.options.usesLeases && node.lease) await context.read('lock', (view) => view.content(node));
    if (node.hasUnleasedPages || node.hasNewContent || !context.pages.isLeased(node)) await context.pages.drop(node);
    else await node.dropping;
    await context.sizes.extend(node);
  }

  /** The session has died: other clients may have the locks of these files, and may have freed the orphans. */
  sessionLost(locked: readonly ObjectId[]): void {
    const { cache } = this.context;
    const nodes = [...locked.map((oid) => cache.find(oid)), ...[...cache.nodes].filter(({ state }) => state === 'orphan')];
    for (const node of nodes) if (node && node.openCount > 0) node.isFenced = true;
  }

  /** The container was rolled back or restored. Call it in the turn in which its handle is replaced. Never rejects. */
  async generationChanged(): Promise<void> {
    await this.context.generations.begin();
    // Their last close may be among what was dropped.
    for (const node of [...this.context.cache.nodes]) if (node.state === 'orphan' && node.openCount === 0) this.freeLater(node);
  }

  /** The changes that would be lost if the process ended now. */
  unstored(): Unstored[] {
    return [...this.context.journal.unstored(), ...this.context.streams.unstored()];
  }

  /** Stores everything, however long the servers are away, and frees the orphans. Returns false if any buffered change was ever lost. */
  async close(): Promise<boolean> {
    const { cache, journal, streams, pages } = this.context;
    if (this.isClosed) return !journal.failure;
    this.isClosed = true;
    await streams.allSettled();
    for (const node of [...cache.nodes].filter(({ state }) => state === 'orphan')) {
      node.openCount = 0;
      // What stays is freed by the next client, once the session has ended.
      await Promise.resolve(this.freeIfOrphan(node)).catch(() => undefined);
    }
    await journal.flushAll();
    await Promise.all([this.removals.close(), this.context.ahead.close()]);
    cache.close();
    pages.close();
    return !journal.failure;
  }

  private node(id: NodeId): Node {
    return this.context.cache.get(id);
  }

  private visit(kind: 'lookup' | 'remove', parent: NodeId, name: Buffer): Promise<void> | undefined {
    const { ahead, cache } = this.context;
    return ahead.visit(kind, cache.peek(parent)?.directory?.entries.get(keyOf(name))?.node);
  }

  private opened(node: Node, mode: OpenMode): VfsFile {
    if (mode.writes) this.removals.watch(node);
    return new VfsFile(node, mode, this.context.generations.current);
  }

  private find(view: View, parent: Node, name: Buffer): () => Entry | Absent {
    const { kernel } = this.context;
    const holder = view.directory(parent);
    let node = parent.state === 'freed' ? undefined : view.entry(holder, name, 0, true);
    if (node?.lease) {
      view.content(node);
      node = view.entry(holder, name, view.emptySince(node));
    }
    if (!node) return () => kernel.absent(holder, name);
    view.attributes(node);
    // This reference keeps it in the cache until the kernel has its own.
    const found = node;
    found.lookups++;
    return () => (found.lookups--, kernel.entry(found, holder.entries.get(keyOf(name))));
  }

  private writing<T>(node: Node, write: () => Maybe<T>): Maybe<T> {
    const result = write();
    if (!(result instanceof Promise)) return result;
    node.writesInFlight++;
    return result.finally(() => node.writesInFlight--);
  }

  /** Dirty pages are buffered changes too: they wait for the outcome of a rollback, and are reported if it drops them. */
  private async writeBack(node: Node, write: () => Maybe<bigint>): Promise<bigint> {
    for (;;) {
      try {
        return await dfsCall('write', '', async () => write());
      } catch (error) {
        if (error instanceof RolledBack) this.context.journal.lost(node, 'write', error);
        if (!isDfsError(error, 'EBUSY') || this.isClosed) throw error;
      }
      await this.context.pause(BUSY_RETRY_MS);
    }
  }

  private attributes(view: View, node: Node): Attributes {
    view.attributes(node);
    return this.context.kernel.attributes(node);
  }

  private freeIfOrphan(node: Node): Maybe<void> {
    if (node.state === 'linked' && node.batches.length === 0) return undefined;
    const freeing = this.context.change('close', (view, change) => {
      view.decided(node);
      if (node.state === 'orphan' && node.openCount === 0) change.free(node);
      return () => undefined;
    });
    return freeing?.catch(async (error: unknown) => {
      if (!(error instanceof RolledBack) && !(await canPass(this.options.store, error))) throw error;
      this.freeLater(node);
    });
  }

  /** After a failure that cannot pass, the orphan stays until the session ends. */
  private freeLater(node: Node): void {
    this.options.clock.setTimer(BUSY_RETRY_MS, () => {
      if (!this.isClosed && !this.context.cache.isEvicted(node)) void Promise.resolve(this.freeIfOrphan(node)).catch(() => undefined);
    });
  }

  private query<T>(op: FileOp, syscall: string, read: (view: View) => Maybe<T>): Maybe<T> {
    return this.counted(op, this.context.read(syscall, read));
  }

  private change<T>(op: FileOp, syscall: string, plan: Plan<T>): Maybe<T> {
    return this.counted(op, this.context.change(syscall, plan));
  }

  private counted<T>(op: FileOp, result: Maybe<T>): Maybe<T> {
    const { metrics } = this.options;
    return metrics ? andThen(result, (value) => (metrics.count(op), value)) : result;
  }
}
