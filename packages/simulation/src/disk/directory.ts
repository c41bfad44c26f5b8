import type { Random } from '@daos/gurt';

import type { Inode } from './inode.js';

/** A change of names that is in the cache only. `inode` undefined removes. */
type NameChange = readonly { readonly name: string; readonly inode: Inode | undefined }[];

/** Names of files. Changes of names reach the medium in their order, as a file system's journal writes them. */
export class Directory {
  private cached = new Map<string, Inode>();
  private durable = new Map<string, Inode>();
  private pending: NameChange[] = [];

  names(): string[] {
    return [...this.cached.keys()].sort();
  }

  inodes(): Iterable<Inode> {
    return new Set([...this.cached.values(), ...this.durable.values()]);
  }

  get(name: string): Inode | undefined {
    return this.cached.get(name);
  }

  /** A durable copy of all files as programs see them. */
  copy(): Directory {
    const copy = new Directory();
    for (const [name, inode] of this.cached) copy.cached.set(name, inode.copy());
    copy.durable = new Map(copy.cached);
    return copy;
  }

  /** Changes some names in one step. */
  change(change: NameChange): void {
    apply(this.cached, change);
    this.pending.push(change);
  }

  /** Number of changes so far that are pending; pass it to `persist`. */
  mark(): number {
    return this.pending.length;
  }

  persist(mark: number): void {
    for (const change of this.pending.splice(0, mark)) apply(this.durable, change);
  }

  /** Power fails: the first changes survive, any number of them. */
  crash(random: Random): void {
    this.persist(random.below(this.pending.length + 1));
    this.pending = [];
    this.cached = new Map(this.durable);
  }
}

function apply(names: Map<string, Inode>, change: NameChange): void {
  for (const { name, inode } of change) {
    if (inode) names.set(name, inode);
    else names.delete(name);
  }
}
