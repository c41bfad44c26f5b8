import type { Epoch } from '@daos/common';

import { MarkFile, type Marks } from './mark_file.js';

/** `unverified`: the peers have not been asked since the start. */
export type StorageState = 'unverified' | 'current' | 'rolledBack';

/** An environment variable: with 1, a rollback is accepted when it is detected, as by `dmg system accept-rollback`. */
export const ACCEPT_ROLLBACK = 'DAOS_ACCEPT_ROLLBACK';

/**
 * Detects that storage has gone back in time. Its owner keeps advancing a durable mark, and tells its peers only afterwards. So a peer
 * that remembers a mark of an earlier run which the storage lacks proves that the storage is an old image.
 */
export class StorageHistory {
  state: StorageState = 'unverified';
  /** Durable. */
  mark: Epoch;
  private readonly peers: Map<number, Epoch>;
  /** Marks between these two were lost. */
  private lastOfEarlierRuns: Epoch;
  private firstOfThisRun: Epoch | undefined;
  private writing: Promise<void> = Promise.resolve();

  constructor(
    private readonly file: Pick<MarkFile, 'write'>,
    stored: Marks,
    private readonly now: () => Epoch,
  ) {
    this.mark = this.lastOfEarlierRuns = stored.own;
    this.peers = new Map(stored.peers);
  }

  /** `now` returns rising values. */
  static async open(dir: string, now: () => Epoch): Promise<StorageHistory> {
    const file = new MarkFile(dir);
    return new StorageHistory(file, await file.read(), now);
  }

  /** The highest mark of each peer. */
  get witnessed(): ReadonlyMap<number, Epoch> {
    return this.peers;
  }

  /** Remembers the mark of a peer, and returns the highest that it had reported. */
  witness(peer: number, mark: Epoch): Epoch {
    const known = this.peers.get(peer) ?? 0n;
    if (mark > known) this.peers.set(peer, mark);
    return known;
  }

  /** Replaces what is remembered of a peer, also with a lower mark. */
  rewind(peer: number, mark: Epoch): void {
    this.peers.set(peer, mark);
  }

  /** Whether what a peer remembers shows that this storage has gone back. */
  isContradictedBy(witnessed: Epoch): boolean {
    return witnessed > this.lastOfEarlierRuns && (this.firstOfThisRun === undefined || witnessed < this.firstOfThisRun);
  }

  /** Where this run has advanced the mark already, it is reset, so that the next run comes to the same conclusion. */
  async rolledBack(): Promise<void> {
    this.state = 'rolledBack';
    if (this.firstOfThisRun !== undefined) await Promise.all([this.store(0n), this.store(0n)]);
  }

  /** Whatever the peers remember no longer matters: the storage is new or emptied, or the administrator accepts it. */
  accept(): void {
    this.lastOfEarlierRuns = this.now();
    this.state = 'current';
  }

  async advance(): Promise<void> {
    if (this.state !== 'current') return;
    const mark = this.now();
    this.firstOfThisRun ??= mark;
    await this.store(mark);
  }

  /** Resolves when no write is under way. */
  idle(): Promise<void> {
    return this.writing;
  }

  private store(own: Epoch): Promise<void> {
    const stored = this.writing.then(async () => {
      await this.file.write({ own, peers: this.peers });
      this.mark = own;
    });
    this.writing = stored.catch(() => undefined);
    return stored;
  }
}
