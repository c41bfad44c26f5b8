/** Smallest and largest power of two whose buffers are kept. */
const SIZE_BITS_MIN = 9;
const SIZE_BITS_MAX = 26;

/**
 * Keeps buffers for reuse, by powers of two, up to `retainedMax` bytes. New memory costs a page fault per 4 KiB and work for the
 * garbage collector, together several times what copying costs.
 */
export class BufferPool {
  private readonly free: Buffer[][] = Array.from({ length: SIZE_BITS_MAX + 1 }, () => []);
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
    if (!list || this.retained + size > this.retainedMax) return;
    this.retained += size;
    list.push(buffer);
  }

  /** Drops retained buffers, the largest first, until at most `bytes` are left. */
  shrinkTo(bytes: number): void {
    for (let bits = SIZE_BITS_MAX; bits >= SIZE_BITS_MIN && this.retained > bytes; bits--) {
      while (this.retained > bytes && this.free[bits]?.pop()) this.retained -= 1 << bits;
    }
  }
}

/** Which power of two `length` bytes take. */
function sizeBits(length: number): number {
  return Math.max(SIZE_BITS_MIN, 32 - Math.clz32(Math.max(length, 1) - 1));
}
