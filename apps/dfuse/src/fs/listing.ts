import type { ListedName } from '../protocol/reply.js';

/** Where the kernel's offsets of names begin; before it are `.` and `..`. */
export const FIRST_OFFSET = 3n;
/** At least so many names that were read are kept. */
export const REMEMBERED_MIN = 8192;

export type DirectoryName = Omit<ListedName, 'offset'> & { readonly name: Buffer };

/**
 * An open directory that is read in parts. Offsets count its names. The last ones that were read are kept, so that a program can go back to
 * them whatever was removed since; for earlier ones the directory is counted again.
 */
export class Listing {
  private pages: AsyncIterator<readonly DirectoryName[]> | undefined;
  private kept: readonly DirectoryName[] = [];
  /** Of the first name that is kept. */
  private offset = FIRST_OFFSET;
  /** One that was interrupted goes on while its program asks again. */
  private lastPeek: Promise<unknown> = Promise.resolve();

  constructor(private readonly list: () => AsyncIterator<readonly DirectoryName[]>) {}

  /** Up to `count` names from an offset on, each with the offset behind it; none at the end. From 0 the directory is read as it is now. */
  peek(from: bigint, count: number): Promise<(DirectoryName & ListedName)[]> {
    const entries = this.lastPeek.then(() => this.entriesAt(from, count));
    this.lastPeek = entries.catch(() => undefined);
    return entries;
  }

  private async entriesAt(from: bigint, count: number): Promise<(DirectoryName & ListedName)[]> {
    const wanted = from < FIRST_OFFSET ? FIRST_OFFSET : from;
    if (from === 0n || wanted < this.offset) this.restart();
    while (this.offset + BigInt(this.kept.length) < wanted + BigInt(count) && (await this.readOn())) this.forgetBefore(wanted);
    const first = Number(wanted - this.offset);
    return this.kept.slice(first, first + count).map(({ name, ino, mode }, i) => ({ name, ino, mode, offset: wanted + BigInt(i + 1) }));
  }

  private restart(): void {
    [this.pages, this.kept, this.offset] = [undefined, [], FIRST_OFFSET];
  }

  /** False at the end. After a failure the next call starts over, so that it is not taken for the end. */
  private async readOn(): Promise<boolean> {
    try {
      const next = await (this.pages ??= this.list()).next();
      if (next.done !== true) this.kept = this.kept.concat(next.value);
      return next.done !== true;
    } catch (error) {
      this.restart();
      throw error;
    }
  }

  private forgetBefore(wanted: bigint): void {
    const surplus = Math.min(Number(wanted - this.offset), this.kept.length) - REMEMBERED_MIN;
    if (surplus < REMEMBERED_MIN) return;
    this.kept = this.kept.slice(surplus);
    this.offset += BigInt(surplus);
  }
}
