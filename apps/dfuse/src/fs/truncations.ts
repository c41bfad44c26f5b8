const PAGE_BYTES_MAX = process.arch === 'x64' ? 4096 : 65_536;
/** Several times what the kernel has in flight. */
const REFUSALS_MAX = 256;

export interface PageRead {
  readonly node: bigint;
  readonly offset: bigint;
  readonly wantedBytes: number;
}

/**
 * The kernel learns that another client has truncated a file from a short read of its pages, and fills the rest of them with zeros. But
 * `fuse_read_update_size` ignores that end if anything has changed the size since the request was made, as the reply to another part of
 * the same read-ahead does. A program would then read those zeros. So a read-ahead beyond the end fails: the kernel then asks for the
 * pages that a program needs one by one, and takes the first end that it meets.
 */
export class Truncations {
  /** A request within one of these is the kernel's second attempt, whose failure would reach the program. */
  private refused: PageRead[] = [];

  /** Whether to fail a read of pages that has found only `foundBytes`. */
  refuses(read: PageRead, foundBytes: number): boolean {
    const { node, offset, wantedBytes } = read;
    const earlier = this.refused.filter((one) => one.node === node);
    // A second attempt reads one folio, which is aligned to its size.
    const isFolio = offset % BigInt(wantedBytes) === 0n;
    const isRepeated = isFolio && earlier.some((one) => one.offset <= offset && offset < one.offset + BigInt(one.wantedBytes));
    // The kernel requests no page beyond the end that it knows. It may ask for a single page without a read-ahead, but not beside one.
    const mayBeAhead = wantedBytes > PAGE_BYTES_MAX || earlier.length > 0;
    if (!isRepeated && mayBeAhead && wantedBytes - foundBytes >= PAGE_BYTES_MAX) {
      this.refused = [...this.refused.slice(1 - REFUSALS_MAX), read];
      return true;
    }
    if (isRepeated) this.refused = this.refused.filter((one) => one.node !== node);
    return false;
  }
}
