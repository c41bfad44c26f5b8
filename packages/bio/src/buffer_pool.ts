import { alignedBuffer } from '@daos/native';

import { DaosError } from '@daos/common';
import { assert, memoryBudget } from '@daos/gurt';
import { BufferPool as IdleBuffers } from '@daos/gurt/internal';

/** Where buffers start: a page, which is what O_DIRECT and the kernel's zero-copy paths want. */
export const BUFFER_ALIGNMENT_BYTES = 4096;
const CLASS_BYTES_MIN = 4096;
/** Greatest size that is kept for reuse: DAOS's DMA chunk. Bigger transfers get a buffer of their own. */
export const POOLED_BYTES_MAX = 8 * 1024 * 1024;
const POOL_BYTES_DEFAULT = 128 * 1024 * 1024;
/** Callers that may wait for a buffer. */
const WAITERS_MAX = 4096;

/** The record of a loan. Only its lease refers to it meanwhile, so its collection reveals a forgotten lease. */
interface Slot {
  readonly charge: { bytes: number };
  buffer: Buffer | undefined;
}

interface Waiter {
  readonly bytes: number;
  resolve(lease: BufferLease): void;
  reject(error: DaosError): void;
}

/**
 * A buffer on loan. Life cycle: taken; used by one owner; released exactly once, after which `bytes` belongs to someone
 * else. A lease that is forgotten costs its buffer (the pool makes another one), never foreign data under a reader:
 * only `release` makes memory reusable.
 */
export class BufferLease {
  private released = false;

  constructor(
    /** As many bytes as were asked for, page aligned, not zeroed. */
    readonly bytes: Uint8Array,
    private readonly slot: Slot,
    private readonly pool: BufferPool,
  ) {}

  /** Gives the buffer back. A second call is a bug and stops the program. */
  release(): void {
    assert(!this.released, 'a buffer lease is released once');
    this.released = true;
    this.pool.giveBack(this.slot);
  }

  [Symbol.dispose](): void {
    if (!this.released) this.release();
  }
}

export interface BufferPoolStatistics {
  /** On loan, by class size. */
  readonly lentBytes: number;
  readonly idleBytes: number;
  /** Buffers made so far: stands still when the pool does its work. */
  readonly made: number;
  /** Leases that were collected without a release. */
  readonly forgotten: number;
}

/**
 * Lends page-aligned buffers, at most `bytesMax` in all, and makes further callers wait. Those of 4 KiB to 8 MiB are reused. One pool per
 * thread serves all data files (`BufferPool.ofThread`).
 */
export class BufferPool {
  private static shared: BufferPool | undefined;

  private readonly idle = new IdleBuffers(Infinity, (bytes) => this.make(bytes));
  /** Reused, so that a loan needs no registration of its own. */
  private readonly slots: Slot[] = [];
  private readonly waiters: Waiter[] = [];
  private lentBytes = 0;
  private made = 0;
  private forgotten = 0;
  private readonly registry = new FinalizationRegistry<Slot['charge']>(({ bytes }) => {
    this.forgotten++;
    this.lentBytes -= bytes;
    this.serveWaiters();
  });

  constructor(private readonly bytesMax = memoryBudget(POOL_BYTES_DEFAULT)) {
    assert(bytesMax >= POOLED_BYTES_MAX, `a buffer pool holds at least ${POOLED_BYTES_MAX} bytes`);
  }

  static ofThread(): BufferPool {
    return (BufferPool.shared ??= new BufferPool());
  }

  get statistics(): BufferPoolStatistics {
    const { lentBytes, idle, made, forgotten } = this;
    return { lentBytes, idleBytes: idle.retainedBytes, made, forgotten };
  }

  /** A buffer of `bytes` bytes at once; undefined when the pool's limit is reached or others wait already. */
  tryTake(bytes: number): BufferLease | undefined {
    return this.waiters.length > 0 ? undefined : this.takeWithin(bytes);
  }

  /**
   * A buffer of `bytes` bytes, in the order of the calls. Throws DER_NOMEM when nobody could ever give enough back
   * (more than the pool's limit), DER_OVERLOAD_RETRY when thousands wait.
   */
  take(bytes: number): Promise<BufferLease> {
    const lease = this.tryTake(bytes);
    if (lease) return Promise.resolve(lease);
    if (classOf(bytes) > this.bytesMax) {
      return Promise.reject(new DaosError('NOMEM', `cannot allocate a buffer of ${bytes} bytes from a pool of ${this.bytesMax} bytes`));
    }
    if (this.waiters.length >= WAITERS_MAX) {
      return Promise.reject(new DaosError('OVERLOAD_RETRY', `too many transfers (${WAITERS_MAX}) are waiting for a buffer`));
    }
    return new Promise((resolve, reject) => this.waiters.push({ bytes, resolve, reject }));
  }

  /** For `BufferLease` only. */
  giveBack(slot: Slot): void {
    const { buffer, charge } = slot;
    this.lentBytes -= charge.bytes;
    assert(buffer && this.lentBytes >= 0, 'no more buffers come back than were lent');
    if (charge.bytes <= POOLED_BYTES_MAX) this.idle.give(buffer);
    slot.buffer = undefined;
    this.slots.push(slot);
    this.serveWaiters();
  }

  private takeWithin(bytes: number): BufferLease | undefined {
    const classBytes = classOf(bytes);
    if (this.lentBytes + classBytes > this.bytesMax) return undefined;
    const buffer = classBytes > POOLED_BYTES_MAX ? this.make(classBytes) : this.idle.take(classBytes);
    this.lentBytes += classBytes;
    this.idle.shrinkTo(this.bytesMax - this.lentBytes);
    const slot = this.slots.pop() ?? this.newSlot();
    slot.buffer = buffer;
    slot.charge.bytes = classBytes;
    return new BufferLease(new Uint8Array(buffer.buffer, buffer.byteOffset, bytes), slot, this);
  }

  private make(bytes: number): Buffer {
    const { buffer, byteOffset } = alignedBuffer(bytes, BUFFER_ALIGNMENT_BYTES);
    this.made++;
    return Buffer.from(buffer, byteOffset, bytes);
  }

  private newSlot(): Slot {
    const slot: Slot = { charge: { bytes: 0 }, buffer: undefined };
    this.registry.register(slot, slot.charge);
    return slot;
  }

  private serveWaiters(): void {
    for (let waiter = this.waiters[0]; waiter; waiter = this.waiters[0]) {
      const lease = this.takeWithin(waiter.bytes);
      if (!lease) return;
      this.waiters.shift();
      waiter.resolve(lease);
    }
  }
}

/** Size that serves `bytes`: the next power of two, or whole pages beyond what is pooled. */
function classOf(bytes: number): number {
  assert(Number.isSafeInteger(bytes) && bytes >= 0, `invalid buffer size ${bytes}`);
  if (bytes > POOLED_BYTES_MAX) return Math.ceil(bytes / BUFFER_ALIGNMENT_BYTES) * BUFFER_ALIGNMENT_BYTES;
  return bytes <= CLASS_BYTES_MIN ? CLASS_BYTES_MIN : 2 ** (32 - Math.clz32(bytes - 1));
}
