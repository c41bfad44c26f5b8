import { IndexKey } from '../layout/index_key.js';

/** A block with more entries is split. */
const BLOCK_ENTRIES_MAX = 128;

/** Keys by the number of their entry. */
export interface KeySource {
  readKey(entry: number, into: IndexKey): IndexKey;
  /** How many of the entries, which are in order, have a key below this one. */
  countBelow(entries: readonly number[], key: IndexKey): number;
}

/** A place among the entries: in the block where its key would be filed. */
export interface OrderPlace {
  readonly block: number;
  readonly at: number;
}

/** Entries in the order of their keys, in blocks, so that filing one more moves few others. */
export class KeyOrder {
  private readonly blocks: number[][] = [];
  /** The first entry of each block but the first. */
  private readonly separators: number[] = [];
  private readonly key = new IndexKey();
  private filedCount = 0;

  constructor(private readonly keys: KeySource) {}

  /** Entries that are filed: numbers below this. */
  get count(): number {
    return this.filedCount;
  }

  /** Files the entries up to before `end`. */
  fileUpTo(end: number): void {
    while (this.filedCount < end) this.file(this.filedCount++);
  }

  /** The place of the first entry that is not below the key. */
  locate(key: IndexKey): OrderPlace {
    const block = this.keys.countBelow(this.separators, key);
    return { block, at: this.keys.countBelow(this.blocks[block] ?? [], key) };
  }

  /** The entry before a place. */
  before({ block, at }: OrderPlace): number | undefined {
    return at > 0 ? this.blocks[block]?.[at - 1] : this.blocks[block - 1]?.at(-1);
  }

  /** The entries from one place to before another, or the reverse. Nothing may be filed meanwhile. */
  *between(first: OrderPlace, end: OrderPlace, reverse: boolean): Generator<number> {
    const step = reverse ? -1 : 1;
    const last = reverse ? first.block : end.block;
    for (let block = reverse ? end.block : first.block; block * step <= last * step; block += step) {
      const entries = this.blocks[block] ?? [];
      const bottom = block === first.block ? first.at : 0;
      const top = block === end.block ? end.at : entries.length;
      for (let i = 0; i < top - bottom; i++) yield entries[reverse ? top - 1 - i : bottom + i] as number;
    }
  }

  all(): Int32Array {
    const order = new Int32Array(this.filedCount);
    let at = 0;
    for (const block of this.blocks) {
      order.set(block, at);
      at += block.length;
    }
    return order;
  }

  private file(entry: number): void {
    const { block, at } = this.locate(this.keys.readKey(entry, this.key));
    const entries = this.blocks[block];
    if (!entries) {
      this.blocks.push([entry]);
      return;
    }
    entries.splice(at, 0, entry);
    if (entries.length <= BLOCK_ENTRIES_MAX) return;
    // appending is the common order: leave the left block full
    const keep = at === entries.length - 1 ? BLOCK_ENTRIES_MAX : BLOCK_ENTRIES_MAX / 2;
    this.separators.splice(block, 0, entries[keep] as number);
    this.blocks.splice(block + 1, 0, entries.splice(keep));
  }
}
