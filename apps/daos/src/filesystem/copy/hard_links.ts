import { pathBelow } from '../../place.js';
import type { FolderEntry, TreeNode } from './folder.js';

interface Group {
  /** The path of the first copy's directory. */
  readonly directory: string;
  /** The first copy; undefined when that failed. */
  readonly first: Promise<FolderEntry | undefined>;
  unseenLinks: number;
}

/** Remembers where files with several hard links were copied to, until all their links have been seen. */
export class HardLinks {
  private readonly groups = new Map<string, Group>();

  /** Forgets the copies below a directory of the target, which is about to be copied again. */
  forgetBelow(path: string): void {
    for (const [key, { directory }] of this.groups) if (pathBelow(directory, '').startsWith(pathBelow(path, ''))) this.groups.delete(key);
  }

  /** Calls `copy` for the first link to a file, and `link` with that copy for the others. */
  async copyOrLink(
    { hardLinks }: TreeNode,
    target: FolderEntry,
    copy: () => Promise<void>,
    link: (first: FolderEntry) => Promise<void>,
  ): Promise<void> {
    if (!hardLinks) return copy();
    const group = this.groups.get(hardLinks.key);
    if (!group) {
      const copying = copy();
      const first = copying.then(
        () => target,
        () => undefined,
      );
      this.groups.set(hardLinks.key, { directory: target.folder.path, first, unseenLinks: hardLinks.count - 1 });
      return copying;
    }
    if (--group.unseenLinks === 0) this.groups.delete(hardLinks.key);
    const first = await group.first;
    return first ? link(first) : copy();
  }
}
