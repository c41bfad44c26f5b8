import { assert } from '@daos/gurt';

/** The memory that values share until they are written. */
const GROUP_BYTES = 128 * 1024;

/** Buffers that lie one behind the other in the data file. */
export interface DataRun {
  readonly offset: number;
  readonly buffers: Uint8Array[];
}

/** Collects small values that are durable through the log, so that many of them reach the data file with one write. */
export class LoggedWrites {
  private memory: ArrayBufferLike | undefined;
  /** That of the group which was written last. */
  private spare: ArrayBufferLike | undefined;
  private usedBytes = 0;
  private runs: DataRun[] = [];
  /** Where a value has to begin to prolong the last run. */
  private end = -1;
  private written = Promise.resolve();

  /** When `write` has resolved, nothing refers to the buffers any more. */
  constructor(private readonly write: (runs: readonly DataRun[]) => Promise<void>) {}

  fits(bytes: number): boolean {
    return this.usedBytes + bytes <= GROUP_BYTES;
  }

  /** Returns a copy, which is valid until it is written. */
  add(offset: number, bytes: Uint8Array): Uint8Array {
    if (!this.memory) [this.memory, this.spare] = [this.spare ?? Buffer.allocUnsafeSlow(GROUP_BYTES).buffer, undefined];
    assert(this.fits(bytes.length), 'a full group is drained first');
    const copy = new Uint8Array(this.memory, this.usedBytes, bytes.length);
    copy.set(bytes);
    this.usedBytes += bytes.length;
    if (offset === this.end) this.runs.at(-1)?.buffers.push(copy);
    else this.runs.push({ offset, buffers: [copy] });
    // one that ends inside of a block ends its run: the next begins with a block
    this.end = offset + bytes.length;
    return copy;
  }

  /** Resolves when the data file has all that was added so far. After a failure it always rejects. */
  drain(): Promise<void> {
    const { memory, runs } = this;
    if (!memory) return this.written;
    [this.memory, this.runs, this.usedBytes, this.end] = [undefined, [], 0, -1];
    this.written = this.writeGroup(runs, memory, this.written);
    return this.written;
  }

  private async writeGroup(runs: readonly DataRun[], memory: ArrayBufferLike, earlier: Promise<void>): Promise<void> {
    await Promise.all([earlier, this.write(runs)]);
    this.spare = memory;
  }
}
