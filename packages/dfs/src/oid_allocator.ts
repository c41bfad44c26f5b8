import { randomInt } from 'node:crypto';

import type { ObjectId } from '@daos/common';

/** Prime step that visits all 2^32 values of the high word in a scattered order. */
const STEP = 999_999_937;
const WORD = 2 ** 32;

/**
 * Object ids of one mount: one 64-bit low word from the container's durable allocator serves 2^32 objects.
 * An id is never handed out twice, by this mount or another; a crash wastes the rest of a low word.
 *
 * A restored system allocates low words again, so one is dropped with the container handle that has requested it. IDs that were drawn
 * before and are stored afterwards stay apart by their random high words: n and m IDs of two mounts meet with a probability of (n + m) / 2^32.
 */
export class OidAllocator {
  private lo: bigint | undefined;
  private handle: string | undefined;
  private hi: number;
  private allocating: Promise<void> | undefined;

  constructor(
    private readonly allocLow: () => Promise<bigint>,
    private readonly hiFirst = randomInt(2, WORD - 1),
    private readonly currentHandle: () => string | undefined = () => undefined,
  ) {
    this.hi = hiFirst;
  }

  /** User part of a new object id. */
  async next(): Promise<ObjectId> {
    for (;;) {
      const id = this.nextNow();
      if (!(id instanceof Promise)) return id;
      await id;
    }
  }

  /** As `next`, without waiting. A promise when the caller has to wait for it and ask again. */
  nextNow(): ObjectId | Promise<void> {
    return this.nextAllocated() ?? (this.allocating ??= this.allocate().finally(() => (this.allocating = undefined)));
  }

  /** As `next`; undefined when that would take an RPC. */
  nextAllocated(): ObjectId | undefined {
    if (this.handle !== this.currentHandle()) this.lo = undefined;
    const { lo, hi } = this;
    if (lo === undefined) return undefined;
    this.hi = (hi + STEP) % WORD;
    if (this.hi === this.hiFirst) this.lo = undefined;
    return lo === 0n && hi <= 1 ? this.nextAllocated() : { hi: BigInt(hi), lo };
  }

  private async allocate(): Promise<void> {
    const handle = this.currentHandle();
    this.lo = await this.allocLow();
    this.handle = handle;
  }
}
