// Operations on the content of open files.
import { LeaseLevel } from '@daos/client';
import { grantCost, isDaosError } from '@daos/common';
import { andThen } from '@daos/gurt';

import { DfsError, dfsCall, errorOfCall, unless } from '../../error.js';
import type { ActiveRead, Failure, Node } from '../cache/node.js';
import type { Context } from '../context.js';
import { requireCurrent, type Generation } from '../generations.js';
import { PIECE_BYTES } from '../journal/streams.js';
import { mayRaiseBound, reach } from '../store/reach.js';
import type { Confirm } from '../store/store.js';
import type { Maybe, NodeId, OpenMode, WriteMode } from '../types.js';
import { waitFor, type View } from '../view.js';

/** From this length on a write bypasses the journal, unless it is in the file's first megabyte, which goes with its creation. */
const STREAMED_BYTES_MIN = 128 * 1024;
const OFFSET_MAX = 2n ** 63n - 1n;
/** A read is repeated at most so often: one that locks no pages could be overtaken for good. */
const READS_MAX = 3;

/** An open file. */
export class VfsFile {
  /** The last failure that came before it was opened, which only an `fsync` reports, and only if none has. */
  readonly earlierFailure: Failure | undefined;
  reportedFailure: Failure | undefined;
  /** @internal The ID by which it was opened. */
  readonly kernelId: NodeId;

  constructor(
    /** @internal */
    readonly node: Node,
    readonly mode: OpenMode,
    /** @internal In any other it only reads: its program has decided from content that is gone. */
    readonly generation: Generation,
  ) {
    this.earlierFailure = node.failure;
    this.kernelId = node.kernelId;
    node.openCount++;
    if (mode.writes) node.writerCount++;
    if (mode.fillsPages) node.pageUserCount++;
  }

  /** A loss since it was opened that it has not reported. */
  get newFailure(): Failure | undefined {
    const { failure } = this.node;
    return failure === this.earlierFailure || failure === this.reportedFailure ? undefined : failure;
  }
}

export class Data {
  constructor(private readonly context: Context) {}

  /** Returns the number of bytes read. */
  async read({ node, mode }: VfsFile, into: Buffer, offset: bigint, locksPages: boolean): Promise<number> {
    // The kernel unlocks a page before it sends the write to it. If the page is dropped and read again just then, it must not lack that write.
    const read: ActiveRead = { offset, end: offset + BigInt(into.length), isOvertaken: false };
    (node.reads ??= []).push(read);
    try {
      if (offset === 0n && mode.fillsPages && !mode.isDirect) await this.context.ahead.visit('read', node);
      for (let reads = 1; ; reads++) {
        read.isOvertaken = false;
        const generation = this.context.generations.current;
        const length = await this.readOnce(node, into, read, mode, locksPages);
        // A rollback can bring a removed file back after the read has found no data, and before it asks why.
        if (generation?.aborted) continue;
        if (!(read.isOvertaken as boolean) || reads >= READS_MAX) return length;
      }
    } catch (error) {
      throw isDaosError(error, 'EP_OLD') && node.absence ? this.gone(node, 'read', error) : errorOfCall(error, 'read', '');
    } finally {
      node.reads = node.reads.length === 1 ? undefined : node.reads.filter((other) => other !== read);
    }
  }

  /** Returns the offset at which the data was written. */
  write(file: VfsFile, data: Uint8Array, offset: bigint, mode: WriteMode): Maybe<bigint> {
    const { context } = this;
    const { node } = file;
    const { durability } = context.options;
    const end = offset + BigInt(data.length);
    // Pages are written back without a caller that could hear of it.
    if (file.newFailure && !mode.isWriteBack) throw (file.reportedFailure = file.newFailure).error;
    requireCurrent(file.generation, 'write', node);
    if (node.state === 'freed') throw this.gone(node, 'write');
    if (end > OFFSET_MAX) throw new DfsError('EFBIG', 'write', node.path);
    if (data.length === 0) return offset;
    for (const read of node.reads ?? []) if (read.offset < end && offset < read.end) read.isOvertaken = true;
    const isSync = mode.isSync || durability === 'write';
    const isStream =
      !isSync && !mode.appends && durability === 'close' && (data.length >= STREAMED_BYTES_MIN || context.streams.continues(node, offset));
    const buffering =
      (isSync && !mode.appends) || (isStream && end > PIECE_BYTES) ? undefined : this.buffer(node, data, offset, mode, isSync);
    const written = andThen(buffering, (at) => at ?? this.writeDirectly(file, data, mode.appends ? undefined : offset, isStream));
    return andThen(written, (at) => {
      node.wasWritten = true;
      if (!mode.isWriteBack) context.sizes.written(node, end);
      return this.updatePages(file, mode, offset, at, data.length);
    });
  }

  /** A size that is not 0, and any size without the lease, is set by a transaction of its own. */
  truncate(node: Node, size: bigint, generation: Generation): Maybe<void> {
    const { context } = this;
    requireCurrent(generation, 'truncate', node);
    if (size > OFFSET_MAX) throw new DfsError('EFBIG', 'truncate', node.path);
    const buffering = context.change('truncate', (view, change) => {
      this.requireLive(view, node);
      if (node.writerCount > 0) change.deferToClose();
      const known = change.claims(node) ? node.content.size : undefined;
      const isBuffered = known !== undefined && (size === 0n || (size > known && change.claimsRange(node, size - 1n, 1)));
      if (isBuffered && size === 0n) change.empty(node);
      else if (isBuffered) change.write(node, size - 1n, Buffer.alloc(1), false);
      return () => isBuffered;
    });
    return andThen(buffering, (isBuffered) =>
      isBuffered
        ? undefined
        : this.modify(node, 'truncate', generation, (confirm) => context.store.setSize(node.inode, size, generation, confirm)),
    );
  }

  /** Runs a modification of the object after everything buffered, and forgets what was known of its content. `run` has to stop with the generation. */
  modify(node: Node, syscall: string, generation: Generation, run: (confirm: Confirm) => Promise<void>): Promise<void> {
    return dfsCall(syscall, node.path, async () => {
      await Promise.all([this.flush(node), this.context.journal.preceding()]);
      requireCurrent(generation, syscall, node);
      try {
        await this.context.streams.fenced({ node, generation }, () => run(() => this.context.fence(node)));
      } catch (error) {
        requireCurrent(generation, syscall, node);
        throw error;
      } finally {
        this.context.cache.invalidateContent(node);
      }
    });
  }

  /** Resolves when what was buffered for the file is stored or lost. */
  async flush(node: Node): Promise<void> {
    await Promise.all([this.context.journal.flush(node), this.context.streams.settled(node)]);
  }

  /** Where the next data or hole begins; undefined behind the end. */
  async seek(node: Node, what: 'data' | 'hole', offset: bigint): Promise<bigint | undefined> {
    const { context } = this;
    await this.flush(node);
    // The kernel asks without sending the pages of mappings, which must not pass for holes.
    const found = node.writerCount > 0 ? undefined : await context.store.array(node.inode).seek(what, offset);
    await context.read('lseek', (view) => view.attributes(node));
    if (node.writerCount === 0 && !node.absence?.isRemoved) return found;
    const { size } = node;
    return offset >= size ? undefined : what === 'data' ? offset : size;
  }

  /** ESTALE for a file that another client has removed. */
  requireLive(view: View, node: Node): void {
    if (view.record(node) || node.state === 'orphan') return;
    // A path may have led to it just before it was renamed. Looking that up again is safer than to empty it.
    if (node.state === 'freed' || node.absence?.isRemoved || node.openCount === 0) throw this.gone(node, view.syscall);
  }

  private async readOnce(node: Node, into: Buffer, { offset, end }: ActiveRead, mode: OpenMode, locksPages: boolean): Promise<number> {
    const { fillsPages, isDirect } = mode;
    const { context } = this;
    const { cache, store, streams, journal, pages } = context;
    const fencing = context.fence(node);
    // During a rollback no session can be renewed, and none can be ended.
    if (fencing)
      await unless(
        ['EBUSY'],
        dfsCall('read', node.path, () => fencing),
      );
    const { lease } = node;
    if (fillsPages) await pages.lease(node);
    else if (lease) await context.read('read', (view) => view.holds(lease, node, LeaseLevel.SHARED));
    if (streams.has(node)) await (streams.overlapping(node, offset, OFFSET_MAX) ?? streams.settled(node));
    if (node.batches.length > 0 && this.isBuffered(node, offset, end)) await journal.flush(node);
    const begunAt = cache.tick();
    const size = cache.isLeased(node.contentAt, lease) ? node.content.size : undefined;
    const wanted = size === undefined || end <= size ? into : into.subarray(0, Math.max(0, Number(size - offset)));
    const isChunked = fillsPages && !isDirect && size !== undefined;
    const found =
      wanted.length === 0
        ? { length: 0, hasHoles: false }
        : await (isChunked ? context.chunks.read(node, wanted, offset, size) : store.read(node.inode, wanted, offset));
    let { length } = found;
    if (found.hasHoles || length < into.length) {
      // All of a removed file reads as a hole.
      await context.read('read', (view) => view.record(node));
      const { absence } = node;
      if (node.isContentLost) throw this.gone(node, 'read');
      if (absence?.past) ({ length } = await store.read(node.inode, into, offset, absence.past.epoch));
    }
    if (length < into.length) context.sizes.ended(node, offset + BigInt(length), begunAt);
    else if (fillsPages && !isDirect) await context.sizes.beforePages(node, locksPages ? end : 0n);
    if (fillsPages) pages.read(node, cache.isLeased(begunAt, lease), offset, into.length);
    return length;
  }

  /** Whether a read would miss buffered changes: data in its range, or the size that makes it a hole. */
  private isBuffered(node: Node, offset: bigint, end: bigint): boolean {
    return node.batches.some((batch) => {
      const file = batch.nodes.get(node)?.file;
      return file !== undefined && (file.isTruncated || end > file.size || file.extents.overlaps(offset, end));
    });
  }

  /** Undefined when the file's exclusive lease, or space, is not to be had. */
  private buffer(node: Node, data: Uint8Array, offset: bigint, { appends }: WriteMode, isSync: boolean): Maybe<bigint | undefined> {
    const { context } = this;
    return context.change('write', (view, change) => {
      if (!change.claims(node)) return () => undefined;
      const at = appends ? node.content.size : offset;
      if (at + BigInt(data.length) > OFFSET_MAX) throw view.error('EFBIG', node);
      if (!change.claimsRange(node, at, data.length)) return () => undefined;
      const writing = appends ? context.streams.overlapping(node, 0n, OFFSET_MAX) : undefined;
      if (writing) waitFor(writing);
      change.isDurable = isSync;
      change.write(node, at, data, appends);
      return () => at;
    });
  }

  private writeDirectly({ node, generation }: VfsFile, data: Uint8Array, offset: bigint | undefined, isStream: boolean): Promise<bigint> {
    const { context } = this;
    const { journal, streams, store, cache } = context;
    const write = async (): Promise<bigint> => {
      const end = (offset ?? 0n) + BigInt(data.length);
      await reach(store, node.inode, end);
      await journal.preceding(node);
      if (node.state === 'freed') throw node.failure?.error ?? this.gone(node, 'write');
      if (!isStream || offset === undefined) return streams.writeThrough(node, data, offset, generation);
      const debt = new Map(store.targetsOf(node.inode, offset, data.length).map((target) => [target, grantCost(data.length)]));
      const isGranted = await context.read('write', (view) => {
        // It is not required, but without it nothing would show that the write was overtaken during a pause.
        view.isExclusive(node);
        // A raise is a commit of its own, which a buffered write that loses its lease would take for another client's.
        if (mayRaiseBound(store, node.inode, node.content.size, end) || !view.hasSpace(debt)) return false;
        cache.leases.space.spend(debt);
        return true;
      });
      await (isGranted ? streams.buffer(node, data, offset, debt, generation) : streams.writeThrough(node, data, offset, generation));
      return offset;
    };
    return dfsCall('write', node.path, write);
  }

  /** Keeps the kernel's pages true after a write that it has made at `offset`, and that has landed `at`. */
  private updatePages({ node, mode: { fillsPages } }: VfsFile, mode: WriteMode, offset: bigint, at: bigint, length: number): Maybe<bigint> {
    const { pages } = this.context;
    if (mode.isInPages) return andThen(pages.written(node, mode, offset, at, length), () => at);
    if (!node.hasPages) return at;
    if (node.pageUserCount <= (fillsPages ? 1 : 0)) {
      node.hasUnleasedPages = true;
      return at;
    }
    // Another handle may have cached the old end since the kernel dropped these pages.
    return pages.dropRange(node, at, length).then(() => at);
  }

  private gone(node: Node, syscall: string, cause?: unknown): DfsError {
    return new DfsError('ESTALE', syscall, node.path, 'the file was removed or replaced', { cause });
  }
}
