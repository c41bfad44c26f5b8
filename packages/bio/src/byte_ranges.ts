/** The bytes from `start` to before `end`. */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/** A set of byte offsets, stored as ascending ranges that neither overlap nor touch. */
export class ByteRanges {
  private readonly ranges: ByteRange[] = [];

  list(): ByteRange[] {
    return [...this.ranges];
  }

  /** The range that contains all bytes from `start` to before `end`. */
  around(start: number, end: number): ByteRange | undefined {
    const range = this.ranges[this.firstEndingFrom(end)];
    return range && range.start <= start ? range : undefined;
  }

  add(start: number, end: number): void {
    const from = this.firstEndingFrom(start);
    const joined = this.startingUpTo(from, end);
    this.ranges.splice(from, joined.length, {
      start: Math.min(start, joined[0]?.start ?? start),
      end: Math.max(end, joined.at(-1)?.end ?? end),
    });
  }

  remove(start: number, end: number): void {
    const from = this.firstEndingFrom(start + 1);
    const cut = this.startingUpTo(from, end - 1);
    const [first, last] = [cut[0], cut.at(-1)];
    if (!first || !last) return;
    const remains = [
      { start: first.start, end: start },
      { start: end, end: last.end },
    ];
    this.ranges.splice(from, cut.length, ...remains.filter((range) => range.start < range.end));
  }

  private firstEndingFrom(offset: number): number {
    let low = 0;
    let high = this.ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.ranges[middle] as ByteRange).end < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private startingUpTo(from: number, offset: number): ByteRange[] {
    let to = from;
    while ((this.ranges[to]?.start ?? Infinity) <= offset) to++;
    return this.ranges.slice(from, to);
  }
}
