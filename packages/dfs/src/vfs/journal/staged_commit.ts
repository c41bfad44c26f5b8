import { isDeepStrictEqual } from 'node:util';

import type { Commit, Committed, VfsStore } from '../store/store.js';

/**
 * A commit that overlaps those before it, without overtaking them.
 *
 * 1. While they are in flight, the store encodes it and sends its data to the targets, which only keep that in memory.
 * 2. Once they are durable, the journal makes the commit again. If it is the same, `finish` lets the store apply it.
 * 3. Otherwise it is cancelled, and has had no effect.
 */
export class StagedCommit {
  private decide: (isWanted: boolean) => void = () => undefined;
  private result: Promise<Committed> | undefined;

  /** Whether the store can prepare a commit without reading, which would miss what the earlier ones write. */
  static accepts({ isLeased, isWithinBounds = false, freed, orphans, files }: Commit): boolean {
    return isLeased && isWithinBounds && freed.length + orphans.length === 0 && !files.some(({ isTruncated }) => isTruncated);
  }

  constructor(
    store: Pick<VfsStore, 'commit'>,
    private readonly commit: Commit,
  ) {
    this.result = store.commit({ ...commit, turn: new Promise((resolve) => (this.decide = resolve)) });
    // Only `finish` reports it.
    this.result.catch(() => undefined);
  }

  /** Undefined if the commit has changed, and after the first call. */
  finish(commit: Commit): Promise<Committed> | undefined {
    const result = this.result && isDeepStrictEqual(commit, this.commit) ? this.result : undefined;
    this.result = undefined;
    this.decide(result !== undefined);
    return result;
  }

  /** Has no effect after `finish`. */
  cancel(): void {
    this.result = undefined;
    this.decide(false);
  }
}
