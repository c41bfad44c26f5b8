import { LeaseLevel, type SpaceNeeds } from '@daos/client';
import { DaosError, isDaosError, type Epoch } from '@daos/common';
import { COSTLY_ASSERTS, Semaphore, assert, type Timer } from '@daos/gurt';

import type { Node } from '../cache/node.js';
import type { Context } from '../context.js';
import { requireCurrent, type Generation } from '../generations.js';
import { canPass, persist } from '../store/persist.js';
import { Conflict, NO_CHANGE } from '../store/store.js';
import type { Unstored } from '../types.js';
import { hasBytes } from './outcome.js';

/** Pieces end at multiples of this, as the chunks of most files do. */
export const PIECE_BYTES = 1 << 20;
/** Buffered pieces of all files. Further writers wait. */
const PIECES_MAX = 8;
/** A piece waits this long for the writes that fill it. */
const GATHER_MS = 10;
const ATTEMPTS_MAX = 8;

/** Adjacent bytes of a file on their way to the store. */
class Piece {
  length = 0;
  /** Undefined once it is sent. */
  timer: Timer | undefined;
  /** What its writes have spent of the space grants. */
  readonly debts: SpaceNeeds[] = [];
  /** Of a leased piece that was sent: resolves when it is stored under the lease, or that has failed. */
  tried: Promise<unknown> | undefined;
  isLost = false;
  /** An attempt has ended with an unknown outcome, so the file may have an epoch of this piece that the cache lacks. */
  mayBeStored = false;
  /** Never rejects. */
  readonly done: Promise<void>;
  end: () => void = () => undefined;
  /** Resolves when it has to wait for the servers or for free space. A recall does not wait beyond that. */
  readonly stalled: Promise<void>;
  stall: () => void = () => undefined;

  constructor(
    readonly node: Node,
    readonly offset: bigint,
    /** Undefined when the writer waits for the result, and keeps its data. */
    readonly buffer: Buffer | undefined,
    /** It was written under the exclusive lease, so no other client's lease can delay it. */
    readonly isLeased: boolean,
    readonly begunAt: number,
    readonly generation: Generation,
  ) {
    this.done = new Promise((resolve) => (this.end = resolve));
    this.stalled = new Promise((resolve) => (this.stall = resolve));
  }

  get endOffset(): bigint {
    return this.offset + BigInt(this.length);
  }

  get free(): number {
    return PIECE_BYTES - Number(this.offset % BigInt(PIECE_BYTES)) - this.length;
  }
}

/**
 * File data that bypasses the journal: each piece goes straight to the targets of its chunk, in parallel with others. Large writes are
 * acknowledged once they are copied. They need granted space, but no lease, so that many clients can stream into one file.
 */
export class Streams {
  private readonly pieces = new Set<Piece>();
  private bufferedCount = 0;
  /** Pieces that are stored again after a lost lease go one at a time, because each changes the epoch that the next checks. */
  private readonly replaying = new Semaphore(1);

  constructor(private readonly context: Context) {}

  has(node: Node): boolean {
    return this.where((piece) => piece.node === node).length > 0;
  }

  /** Whether a write at the offset continues a piece that has not been stored yet. */
  continues(node: Node, offset: bigint): boolean {
    return this.where((piece) => piece.node === node && piece.buffer !== undefined && piece.endOffset === offset).length > 0;
  }

  /** Resolves when the bytes are copied. `debt`: the space that the caller has spent for them. */
  async buffer(node: Node, data: Uint8Array, offset: bigint, debt: SpaceNeeds, generation: Generation): Promise<void> {
    const { cache, options } = this.context;
    // Pieces reach the store in any order.
    await this.overlapping(node, offset, offset + BigInt(data.length));
    for (let done = 0; done < data.length;) {
      if (generation?.aborted) cache.leases.space.repay(debt);
      requireCurrent(generation, 'write', node);
      const at = offset + BigInt(done);
      let [piece] = this.where((one) => one.timer !== undefined && one.node === node && one.endOffset === at);
      if (!piece && this.bufferedCount >= PIECES_MAX) {
        await Promise.race(this.where(({ buffer }) => buffer !== undefined).map((one) => one.done));
        continue;
      }
      if (!piece) {
        const isLeased = node.lease !== undefined && cache.leases.holds(node.lease, LeaseLevel.EXCLUSIVE);
        // Its epoch would hide another client's write from the check of a piece that has lost its lease.
        const doubted = this.store(this.where((one) => one.node === node && one.isLeased && (one.isLost || !isLeased)));
        if (doubted) {
          await doubted;
          continue;
        }
        const added = (piece = new Piece(node, at, this.context.buffers.take(PIECE_BYTES), isLeased, cache.tick(), generation));
        added.timer = options.clock.setTimer(GATHER_MS, () => this.send(added));
        this.pieces.add(added);
        this.bufferedCount++;
        if (COSTLY_ASSERTS)
          assert(this.where(({ buffer }) => buffer !== undefined).length <= PIECES_MAX, 'at most 8 MiB bypass the journal');
      }
      const part = data.subarray(done, done + piece.free);
      piece.buffer?.set(part, piece.length);
      piece.length += part.length;
      done += part.length;
      if (done === data.length) piece.debts.push(debt);
      if (piece.endOffset > node.streamedEnd) node.streamedEnd = piece.endOffset;
      cache.grown(node, piece.endOffset, part.length);
      node.modifiedNs = cache.nowNs();
      if (piece.free === 0) this.send(piece);
    }
  }

  /** Resolves when the bytes are durable. Without an offset it appends, and returns where. */
  async writeThrough(node: Node, data: Uint8Array, offset: bigint | undefined, generation: Generation): Promise<bigint> {
    const { store, cache } = this.context;
    const piece = new Piece(node, offset ?? 0n, undefined, false, cache.tick(), generation);
    piece.length = offset === undefined ? Number.MAX_SAFE_INTEGER : data.length;
    const before = this.store(this.where((other) => other.node === node && (other.buffer !== undefined || offset === undefined)));
    this.pieces.add(piece);
    try {
      await before;
      const write = async (): Promise<{ offset: bigint; epoch: Epoch }> =>
        offset === undefined
          ? store.append(node.inode, data, () => this.context.fence(node))
          : { offset, epoch: await store.write(node.inode, data, offset) };
      const written = await this.fenced(piece, write);
      cache.grown(node, written.offset + BigInt(data.length), data.length);
      cache.stored(node, written.epoch);
      return written.offset;
    } catch (error) {
      cache.invalidateContent(node);
      throw error;
    } finally {
      this.ended(piece);
    }
  }

  /** Resolves when what was acknowledged for a file is stored or lost; undefined when that is so now. */
  settled(node: Node | undefined): Promise<unknown> | undefined {
    return this.store(this.where((piece) => piece.node === node && piece.buffer !== undefined));
  }

  /** Stores what was buffered under a file's lease. */
  recalled(node: Node, isLost: boolean): Promise<unknown> | undefined {
    const pieces = this.where((piece) => piece.node === node && piece.isLeased);
    for (const piece of pieces) piece.isLost ||= isLost;
    for (const piece of pieces) this.send(piece);
    return pieces.length === 0 ? undefined : Promise.all(pieces.map(({ done, stalled }) => Promise.race([done, stalled])));
  }

  /** As `settled`, for a range, and also for writes that have not returned yet. */
  overlapping(node: Node, offset: bigint, end: bigint): Promise<unknown> | undefined {
    return this.store(this.where((piece) => piece.node === node && piece.offset < end && offset < piece.endOffset));
  }

  async allSettled(): Promise<void> {
    await this.store([...this.pieces]);
  }

  /** The writes that have returned, and that are not known to be stored. */
  unstored(): Unstored[] {
    return this.where(({ buffer }) => buffer !== undefined).map(({ node }) => ({ path: node.path, call: 'write' }));
  }

  private where(matches: (piece: Piece) => boolean): Piece[] {
    return this.pieces.size === 0 ? [] : [...this.pieces].filter(matches);
  }

  private store(pieces: readonly Piece[]): Promise<unknown> | undefined {
    for (const piece of pieces) this.send(piece);
    return pieces.length === 0 ? undefined : Promise.all(pieces.map(({ done }) => done));
  }

  private send(piece: Piece): void {
    const { node, buffer, length, timer } = piece;
    if (!timer || !buffer) return;
    timer.cancel();
    piece.timer = undefined;
    const { cache, journal, pages } = this.context;
    void this.deliver(piece, buffer.subarray(0, length))
      .then(
        // After a failure the transport may still be reading the buffer.
        () => piece.isLost || piece.mayBeStored || this.context.buffers.give(buffer),
        (error: unknown) => {
          cache.invalidateContent(node);
          journal.lost(node, 'write', error);
          void pages.drop(node);
        },
      )
      .then(() => {
        this.bufferedCount--;
        this.ended(piece);
      });
  }

  private async deliver(piece: Piece, data: Uint8Array): Promise<void> {
    const { store, cache, options } = this.context;
    const { node, offset, isLeased } = piece;
    const write = async (): Promise<void> => {
      try {
        cache.stored(node, await store.write(node.inode, data, offset, { isLeased, isGranted: true }));
      } catch (error) {
        piece.mayBeStored ||= !isDaosError(error, 'EP_RO');
        throw error;
      }
    };
    if (!isLeased) return persist(options, () => this.fenced(piece, write));
    const trying = (async () => {
      await this.context.confirm(node);
      if (!cache.leases.hasLostSince(cache.leases.losses) && !piece.isLost) await write();
      else throw new DaosError('EP_RO', 'the lease of a buffered write was lost');
    })();
    piece.tried = trying.catch(() => undefined);
    try {
      return await trying;
    } catch (error) {
      if (!(await canPass(store, error))) throw error;
    }
    piece.isLost = true;
    await cache.leases.verify();
    const others = this.where((other) => other.node === node && other.isLeased);
    for (const other of others) this.send(other);
    await Promise.all(others.map(async ({ tried }) => tried));
    return persist(options, () => this.replaying.run(() => this.fenced(piece, () => this.storeIfUntouched(piece, data))), {
      onDelay: piece.stall,
    });
  }

  /** Storing the same bytes at the same offset again changes nothing, so an unknown outcome matters only for the file's epoch. */
  private async storeIfUntouched(piece: Piece, data: Uint8Array): Promise<void> {
    const { store, cache } = this.context;
    const { node, offset } = piece;
    const { inode } = node;
    const files = [{ inode, isTruncated: false, extents: [{ offset, data }], appendedAt: undefined }];
    for (;;) {
      requireCurrent(piece.generation, 'write', node);
      try {
        const untouched = [{ inode, epoch: node.content.epoch }];
        return cache.stored(node, (await store.commit({ ...NO_CHANGE, isGranted: true, files, untouched })).epoch);
      } catch (error) {
        piece.mayBeStored ||= isDaosError(error, 'EP_OLD');
        if (!(error instanceof Conflict) || !(await this.adoptEpoch(node))) throw error;
      }
    }
  }

  /** If a piece with an unknown outcome is in the file, the file's epoch counts as this client's. Returns whether that is so. */
  private async adoptEpoch(node: Node): Promise<boolean> {
    const { store, cache } = this.context;
    const { epoch } = await store.readContent(node.inode);
    const chunkSize = store.chunkSizeOf(node.inode);
    for (const piece of this.where((one) => one.node === node && one.isLeased && one.mayBeStored)) {
      const data = piece.buffer?.subarray(0, piece.length) ?? Buffer.alloc(0);
      // A write is atomic per chunk.
      for (let from = 0, to = 0; from < data.length; from = to) {
        const offset = piece.offset + BigInt(from);
        to += chunkSize - Number(offset % BigInt(chunkSize));
        if (!(await hasBytes(store, node.inode, { offset, data: data.subarray(from, to) }))) continue;
        piece.mayBeStored = false;
        cache.stored(node, epoch);
        return true;
      }
    }
    return false;
  }

  /** Repeats a write that a target has fenced, unless the file's locks are lost or its generation has ended. */
  async fenced<T>({ node, generation }: Pick<Piece, 'node' | 'generation'>, write: () => Promise<T>): Promise<T> {
    const { context } = this;
    for (let attempts = 1; ; attempts++) {
      const confirming = context.fence(node);
      if (confirming) await confirming;
      requireCurrent(generation, 'write', node);
      try {
        return await write();
      } catch (error) {
        requireCurrent(generation, 'write', node);
        if (!isDaosError(error, 'EP_RO') || attempts === ATTEMPTS_MAX) throw error;
      }
      await context.cache.leases.verify();
    }
  }

  private ended(piece: Piece): void {
    const { node } = piece;
    this.pieces.delete(piece);
    const buffered = this.where((one) => one.node === node && one.buffer !== undefined);
    node.streamedEnd = buffered.reduce((end, { endOffset }) => (endOffset > end ? endOffset : end), 0n);
    // Another client may have truncated the file between this write and the lease.
    const heldSince = node.lease?.heldSince ?? Infinity;
    if (heldSince > piece.begunAt && heldSince !== Infinity) this.context.cache.invalidateContent(node);
    if (!this.has(node) && !node.hasBufferedContent) node.modifiedNs = undefined;
    for (const debt of piece.debts) this.context.cache.leases.space.repay(debt);
    piece.end();
  }
}
