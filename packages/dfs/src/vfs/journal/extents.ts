import type { Extent } from '../store/store.js';

interface Run {
  offset: bigint;
  /** Its first `length` bytes are in use. */
  buffer: Buffer;
  length: number;
}

/** The buffered writes of one file, as disjoint extents in ascending order. A later write replaces what it overlaps. */
export class Extents {
  private readonly runs: Run[] = [];

  get count(): number {
    return this.runs.length;
  }

  /** Copies the data. */
  write(offset: bigint, data: Uint8Array): void {
    const { runs } = this;
    const end = offset + BigInt(data.length);
    const next = this.firstAfter(offset);
    let covered = next;
    while (covered < runs.length && endOf(runs[covered] as Run) <= end) covered++;
    if (covered > next) runs.splice(next, covered - next);
    const following = runs[next];
    if (following && following.offset < end) {
      const cut = Number(end - following.offset);
      runs[next] = { offset: end, buffer: following.buffer.subarray(cut), length: following.length - cut };
    }
    const run = runs[next - 1];
    if (!run || endOf(run) < offset) {
      runs.splice(next, 0, { offset, buffer: Buffer.from(data), length: data.length });
      return;
    }
    const at = Number(offset - run.offset);
    if (at + data.length > run.buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(at + data.length, 2 * run.length));
      run.buffer.copy(larger, 0, 0, at);
      run.buffer = larger;
    }
    run.buffer.set(data, at);
    run.length = Math.max(run.length, at + data.length);
  }

  overlaps(offset: bigint, end: bigint): boolean {
    const run = this.runs[this.firstAfter(end - 1n) - 1];
    return run !== undefined && endOf(run) > offset;
  }

  /** Views of the buffers, which must not be written to afterwards. */
  list(): Extent[] {
    return this.runs.map(({ offset, buffer, length }) => ({ offset, data: buffer.subarray(0, length) }));
  }

  /** The index of the first run that begins after the offset. */
  private firstAfter(offset: bigint): number {
    let [low, high] = [0, this.runs.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.runs[middle] as Run).offset > offset) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

function endOf({ offset, length }: Run): bigint {
  return offset + BigInt(length);
}
