import type { DfsDirectory, DirectoryEntry } from '@daos/dfs';

/** Where the kernel's offsets of names begin; before it are `.` and `..`. */
export const FIRST_OFFSET = 3n;
/** So many names that were read are kept at least, and twice as many at most. */
export const REMEMBERED_MIN = 8192;

/** A folder whose names can be read, again and again. */
export type ListedFolder = Pick<DfsDirectory, 'readdir'>;

export interface ListedEntry extends DirectoryEntry {
  /** Offset behind it. */
  readonly next: bigint;
}

/**
 * An open folder that is read in parts. Offsets count its names. The last ones that were read are kept, so that a program can go back to them
 * whatever was removed since; for earlier ones the folder is counted anew.
 */
export class Listing {
  private names: AsyncIterator<DirectoryEntry>;
  private kept: DirectoryEntry[] = [];
  /** Of the first name that is kept. */
  private offset = FIRST_OFFSET;
  /** One that was interrupted goes on while its program asks again. */
  private lastPeek: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly folder: ListedFolder,
    private readonly isShown: (name: Buffer) => boolean,
  ) {
    this.names = folder.readdir()[Symbol.asyncIterator]();
  }

  /** Up to `count` names from an offset on; none at the end. From 0 the folder is read as it is now: that is `rewinddir`. */
  peek(from: bigint, count: number): Promise<ListedEntry[]> {
    const entries = this.lastPeek.then(() => this.entriesAt(from, count));
    this.lastPeek = entries.catch(() => undefined);
    return entries;
  }

  private async entriesAt(from: bigint, count: number): Promise<ListedEntry[]> {
    const wanted = from < FIRST_OFFSET ? FIRST_OFFSET : from;
    if (from === 0n || wanted < this.offset) this.restart();
    while (this.offset + BigInt(this.kept.length) < wanted + BigInt(count) && (await this.readOn())) this.forgetBefore(wanted);
    const first = Number(wanted - this.offset);
    return this.kept.slice(first, first + count).map(({ name, rawName }, i) => ({ name, rawName, next: wanted + BigInt(i + 1) }));
  }

  private restart(): void {
    this.names = this.folder.readdir()[Symbol.asyncIterator]();
    this.kept = [];
    this.offset = FIRST_OFFSET;
  }

  /** False at the end. After a failure the next call begins anew, so that it is not taken for the end. */
  private async readOn(): Promise<boolean> {
    try {
      const next = await this.names.next();
      if (next.done === true) return false;
      if (this.isShown(next.value.rawName)) this.kept.push(next.value);
      return true;
    } catch (error) {
      this.restart();
      throw error;
    }
  }

  private forgetBefore(wanted: bigint): void {
    if (this.kept.length < 2 * REMEMBERED_MIN || wanted - this.offset < 2 * REMEMBERED_MIN) return;
    this.kept.splice(0, REMEMBERED_MIN);
    this.offset += BigInt(REMEMBERED_MIN);
  }
}
