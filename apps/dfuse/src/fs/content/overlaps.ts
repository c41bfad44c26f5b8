/** A read is made so often at most: one that locks no pages (O_DIRECT) could be overtaken for good. */
const READS_MAX = 3;

/** Bytes of a file. */
export interface Span {
  readonly file: object;
  readonly offset: bigint;
  readonly end: bigint;
}

/**
 * Puts reads behind the writes that they overlap. The kernel copies a write into its cache and lets go of the page before it sends it. When the
 * page is dropped and read anew just then, the cache would keep what was there before the write.
 */
export class Overlaps {
  private readonly writes = new Map<Span, Promise<unknown>>();
  private readonly reads = new Map<Span, { isOvertaken: boolean }>();

  async write(span: Span, write: Promise<void>): Promise<void> {
    for (const [other, read] of this.reads) if (overlap(span, other)) read.isOvertaken = true;
    this.writes.set(span, write);
    try {
      await write;
    } finally {
      this.writes.delete(span);
    }
  }

  async read<T>(span: Span, read: () => Promise<T>): Promise<T> {
    try {
      for (let reads = 1; ; reads++) {
        const state = { isOvertaken: false };
        this.reads.set(span, state);
        const before = [...this.writes].filter(([other]) => overlap(span, other));
        if (before.length > 0) await Promise.allSettled(before.map(([, write]) => write));
        const found = await read();
        if (!state.isOvertaken || reads === READS_MAX) return found;
      }
    } finally {
      this.reads.delete(span);
    }
  }
}

function overlap(a: Span, b: Span): boolean {
  return a.file === b.file && a.offset < b.end && b.offset < a.end;
}
