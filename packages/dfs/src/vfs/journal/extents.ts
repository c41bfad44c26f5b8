import type { Extent } from '../store/store.js';

/** A shorter extent is merged with its neighbors, so that many small writes become one. */
export const SHARED_BYTES_MIN = 64 << 10;

interface Run {
  offset: bigint;
  /** Its first `length` bytes are in use. */
  buffer: Buffer;
  length: number;
  /** Another list has the same buffer, which must not change. */
  isShared: boolean;
}

/** The buffered writes of one file, as disjoint extents in ascending order. A later write replaces what it overlaps. */
export class Extents {
  private readonly runs: Run[] = [];

  constructor(private readonly sharedBytesMin = SHARED_BYTES_MIN) {}

  get count(): number {
    return this.runs.length;
  }

  /** Copies the data. */
  write(offset: bigint, data: Uint8Array): void {
    const next = this.dropAfter(offset, data.length);
    const run = this.runs[next - 1];
    if (!run || endOf(run) < offset || run.isShared) return this.insert(next, offset, Buffer.from(data), false);
    const at = Number(offset - run.offset);
    if (at + data.length > run.buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(at + data.length, 2 * run.length));
      run.buffer.copy(larger, 0, 0, at);
      run.buffer = larger;
    }
    run.buffer.set(data, at);
    run.length = Math.max(run.length, at + data.length);
  }

  /** As `write`, without a copy: the buffer must not change while this list is in use. */
  share(offset: bigint, buffer: Buffer): void {
    this.insert(this.dropAfter(offset, buffer.length), offset, buffer, true);
  }

  /** Adds the extents of a list that is not written to afterwards. Large ones are not copied. */
  add({ runs }: Extents): void {
    for (const { offset, buffer, length } of runs) {
      if (length < this.sharedBytesMin) this.write(offset, buffer.subarray(0, length));
      else this.share(offset, buffer.subarray(0, length));
    }
  }

  overlaps(offset: bigint, end: bigint): boolean {
    const run = this.runs[this.firstAfter(end - 1n) - 1];
    return run !== undefined && endOf(run) > offset;
  }

  /** Views of the buffers, which must not be written to afterwards. */
  list(): Extent[] {
    return this.runs.map(({ offset, buffer, length }) => ({ offset, data: buffer.subarray(0, length) }));
  }

  /** Drops what a write replaces of the runs that begin after its offset. Returns the index of the first of these. */
  private dropAfter(offset: bigint, length: number): number {
    const { runs } = this;
    const end = offset + BigInt(length);
    const next = this.firstAfter(offset);
    let covered = next;
    while (covered < runs.length && endOf(runs[covered] as Run) <= end) covered++;
    if (covered > next) runs.splice(next, covered - next);
    const following = runs[next];
    if (following && following.offset < end) runs[next] = restOf(following, end);
    return next;
  }

  /** Puts a run at an index, and cuts it out of the one before. */
  private insert(index: number, offset: bigint, buffer: Buffer, isShared: boolean): void {
    const added = { offset, buffer, length: buffer.length, isShared };
    const run = this.runs[index - 1];
    if (!run || endOf(run) <= offset) return void this.runs.splice(index, 0, added);
    const length = Number(offset - run.offset);
    const before = length > 0 ? [{ ...run, buffer: run.buffer.subarray(0, length), length }] : [];
    const after = endOf(run) > endOf(added) ? [restOf(run, endOf(added))] : [];
    this.runs.splice(index - 1, 1, ...before, added, ...after);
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

function restOf({ offset, buffer, length, isShared }: Run, from: bigint): Run {
  const cut = Number(from - offset);
  return { offset: from, buffer: buffer.subarray(cut), length: length - cut, isShared };
}
