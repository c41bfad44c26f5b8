import type { Random } from '@daos/gurt';

import { Blocks } from './blocks.js';
import { Content } from './content.js';

/** Unit that a device writes as a whole. */
export const SECTOR_BYTES = 512;

/** A change that is in the cache of the operating system only. */
type Pending =
  | { readonly kind: 'write'; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly kind: 'truncate'; readonly length: number };

/** The bytes of a file: what programs see, and what the medium holds. */
export class Inode {
  private cached = new Content();
  private durable = new Content();
  private pending: Pending[] = [];
  /** Content that is not modelled as bytes: an immutable value that is durable when it is set. */
  attachment: unknown;
  isBlockDevice = false;

  constructor(
    readonly isDirectory = false,
    readonly blocks = new Blocks(),
  ) {}

  /** A durable copy of what programs see. */
  copy(): Inode {
    const copy = new Inode(this.isDirectory, this.blocks.copy());
    [copy.cached, copy.durable, copy.attachment] = [this.cached.copy(), this.cached.copy(), this.attachment];
    copy.isBlockDevice = this.isBlockDevice;
    return copy;
  }

  get storedBytes(): number {
    return this.blocks.bytes;
  }

  /** Returns the number of bytes before the end of the file. */
  readInto(offset: number, into: Uint8Array): number {
    return this.cached.readInto(offset, into);
  }

  /** Length as programs see it. */
  get length(): number {
    return this.cached.length;
  }

  read(offset: number, length: number): Uint8Array {
    return this.cached.read(offset, length);
  }

  write(offset: number, bytes: Uint8Array): void {
    this.blocks.allocate(offset, bytes.length);
    this.cached.write(offset, bytes);
    this.pending.push({ kind: 'write', offset, bytes: new Uint8Array(bytes) });
  }

  truncate(length: number): void {
    if (length <= this.length) this.blocks.free(length, Infinity);
    this.cached.truncate(length);
    this.pending.push({ kind: 'truncate', length });
  }

  punchHole(offset: number, length: number): void {
    for (const [start, bytes] of new Map([...this.cached.storedRanges(), ...this.durable.storedRanges()])) {
      const [from, to] = [Math.max(start, offset), Math.min(start + bytes, offset + length, this.length)];
      if (from < to) this.write(from, new Uint8Array(to - from));
    }
    this.blocks.free(offset, length);
  }

  /** Everything up to here; pass it to `persist`. */
  mark(): ReadonlySet<object> {
    return new Set(this.pending);
  }

  /** As `mark`, for the last change alone and the earlier ones that must not reach the medium after it. */
  markLast(): ReadonlySet<object> {
    const marked = new Set<Pending>();
    let [from, to] = [Infinity, -Infinity];
    for (const change of this.pending.toReversed()) {
      const [start, end] = change.kind === 'write' ? [change.offset, change.offset + change.bytes.length] : [0, Infinity];
      if (marked.size > 0 && (end <= from || start >= to)) continue;
      marked.add(change);
      [from, to] = [Math.min(from, start), Math.max(to, end)];
    }
    return marked;
  }

  /** The changes that were pending at `mark` reach the medium. */
  persist(mark: ReadonlySet<object>): void {
    for (const change of this.pending) if (mark.has(change)) apply(this.durable, change);
    this.pending = this.pending.filter((change) => !mark.has(change));
  }

  /** A failed fsync: any of the changes are dropped as if written; programs still see them until the next crash. */
  loseSome(mark: ReadonlySet<object>, random: Random): void {
    this.pending = this.pending.filter((change) => !mark.has(change) || random.next() < 0.5);
  }

  /** Evicts the clean pages: programs no longer see what a failed fsync has dropped. */
  dropCache(): void {
    this.cached = this.durable.copy();
    for (const change of this.pending) apply(this.cached, change);
  }

  /** Power fails: each pending change is kept, lost, or (a write) torn between sectors. */
  crash(random: Random): void {
    for (const change of this.pending) {
      const fate = random.below(3);
      if (fate === 0) apply(this.durable, change);
      if (fate === 1 && change.kind === 'write') this.tear(change.offset, change.bytes, random);
    }
    this.pending = [];
    this.cached = this.durable.copy();
    // a truncation or a hole that was lost has freed nothing
    for (const range of this.durable.storedRanges()) this.blocks.allocate(...range);
  }

  /** Flips a bit, on the medium and in the cache. */
  flip(offset: number, bit: number): void {
    for (const content of [this.cached, this.durable]) {
      const [byte] = content.read(offset, 1);
      if (byte !== undefined) content.write(offset, Uint8Array.of(byte ^ (1 << bit)));
    }
  }

  private tear(offset: number, bytes: Uint8Array, random: Random): void {
    const end = offset + bytes.length;
    for (let from = offset; from < end;) {
      const to = Math.min(end, (Math.floor(from / SECTOR_BYTES) + 1) * SECTOR_BYTES);
      if (random.next() < 0.5) this.durable.write(from, bytes.subarray(from - offset, to - offset));
      from = to;
    }
  }
}

function apply(content: Content, change: Pending): void {
  if (change.kind === 'write') content.write(change.offset, change.bytes);
  else content.truncate(change.length);
}
