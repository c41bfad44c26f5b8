/** Smallest and largest power of two whose buffers are kept. */
const SIZE_BITS_MIN = 9;
const SIZE_BITS_MAX = 26;

/**
 * Keeps buffers for reuse, by powers of two, up to `retainedMax` bytes. New memory costs a page fault per 4 KiB and work for the
 * garbage collector, together several times what copying costs.
 */
export class BufferPool {
  private readonly free: Buffer[][] = Array.from({ length: SIZE_BITS_MAX + 1 }, () => []);
  /** By power of two: the number of the last `take`. */
  private readonly takenAt = new Float64Array(SIZE_BITS_MAX + 1);
  private takes = 0;
  private retained = 0;

  constructor(
    private readonly retainedMax: number,
    private readonly allocate: (bytes: number) => Buffer = (bytes) => Buffer.allocUnsafeSlow(bytes),
  ) {}

  get retainedBytes(): number {
    return this.retained;
  }

  /** `length` bytes with any content. */
  take(length: number): Buffer {
    const bits = sizeBits(length);
    this.takenAt[bits] = ++this.takes;
    const buffer = this.free[bits]?.pop();
    if (!buffer) return this.allocate(1 << bits).subarray(0, length);
    this.retained -= 1 << bits;
    return buffer.length === length ? buffer : Buffer.from(buffer.buffer, buffer.byteOffset, length);
  }

  /** Gives back what `take` returned, when nobody looks at it any more. */
  give(buffer: Buffer): void {
    const bits = sizeBits(buffer.length);
    const size = 1 << bits;
    const list = this.free[bits];
    if (!list || (list.length + 1) * size > this.retainedMax) return;
    while (this.retained + size > this.retainedMax) this.evictFor(bits);
    this.retained += size;
    list.push(buffer);
  }

  /** Drops retained buffers, the largest first, until at most `bytes` are left. */
  shrinkTo(bytes: number): void {
    for (let bits = SIZE_BITS_MAX; bits >= SIZE_BITS_MIN && this.retained > bytes; bits--) {
      while (this.retained > bytes && this.free[bits]?.pop()) this.retained -= 1 << bits;
    }
  }

  /** Drops a buffer of the least recently used other size. Otherwise the sizes of an earlier workload would fill the pool for good. */
  private evictFor(keptBits: number): void {
    const others = this.free.flatMap((list, bits) => (bits !== keptBits && list.length > 0 ? bits : []));
    const oldest = others.reduce((a, b) => ((this.takenAt[a] ?? 0) <= (this.takenAt[b] ?? 0) ? a : b));
    this.free[oldest]?.pop();
    this.retained -= 1 << oldest;
  }
}

/** Which power of two `length` bytes take. */
function sizeBits(length: number): number {
  return Math.max(SIZE_BITS_MIN, 32 - Math.clz32(Math.max(length, 1) - 1));
}
