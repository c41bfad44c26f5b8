/** Buffers that lie one behind the other in the data file. */
export interface DataRun {
  readonly offset: number;
  readonly buffers: Uint8Array[];
}

/** Values that were logged without a pause between them. */
class Group {
  readonly runs: DataRun[];
  /** Where a value has to begin to prolong the last run. */
  private end: number;
  readonly done: Promise<void>;

  constructor(offset: number, bytes: Uint8Array, write: (group: Group) => Promise<void>) {
    this.runs = [{ offset, buffers: [bytes] }];
    this.end = offset + bytes.length;
    this.done = Promise.resolve(this).then(write);
  }

  add(offset: number, bytes: Uint8Array): void {
    if (offset === this.end) this.runs.at(-1)?.buffers.push(bytes);
    else this.runs.push({ offset, buffers: [bytes] });
    // one that ends inside of a block ends its run: the next begins with a block
    this.end = offset + bytes.length;
  }
}

/** Takes small values that the log holds to the data file. Those of requests that came together share a write, its promise and its fate. */
export class LoggedWrites {
  private group: Group | undefined;

  constructor(private readonly write: (runs: readonly DataRun[]) => Promise<void>) {}

  /** Resolves when the data file has the bytes, which must not change before. */
  add(offset: number, bytes: Uint8Array): Promise<void> {
    if (this.group) this.group.add(offset, bytes);
    else this.group = new Group(offset, bytes, this.send);
    return this.group.done;
  }

  private readonly send = ({ runs }: Group): Promise<void> => {
    this.group = undefined;
    return this.write(runs);
  };
}
