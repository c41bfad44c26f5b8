import { DaosError, pause, type RetryClock } from '@daos/common';

const PAUSE_MS_MIN = 5;
const PAUSE_MS_MAX = 500;

export interface ListPage<Shard> {
  readonly shards: readonly Shard[];
  readonly isEnd: boolean;
}

export interface ListReading<Shard> {
  /** Reads the list of a source from position `from` on. */
  readonly read: (sourceId: number, from: number) => Promise<ListPage<Shard>>;
  /** Receives every page. If it throws, reading ends. */
  readonly take: (shards: readonly Shard[]) => Promise<void>;
  /** Ends the reading with DER_OP_CANCELED. */
  readonly signal: AbortSignal;
  readonly clock?: RetryClock;
}

/**
 * The work lists that sources hold for one destination, the counterpart of their `ShardLists`.
 *
 * 1. `add`: a source has announced its list. Sources without work for this destination are never contacted.
 * 2. `seal`: all scans have ended, so no further source will be added.
 *
 * `readAll` runs meanwhile, and resolves when the set is sealed and every list has been read to its end.
 */
export class SourceLists {
  /** The next position in each list that has not ended, by the source's target ID. */
  private readonly positions = new Map<number, number>();
  /** Includes lists that have ended, so that a repeated announcement has no effect. */
  private readonly known = new Set<number>();
  private isSealed = false;
  private wake: (() => void) | undefined;

  add(sourceId: number): void {
    if (this.known.has(sourceId)) return;
    this.known.add(sourceId);
    this.positions.set(sourceId, 0);
    // Waking for each announcement would poll the other open lists each time.
    if (this.positions.size === 1) this.wake?.();
  }

  seal(): void {
    this.isSealed = true;
    this.wake?.();
  }

  async readAll<Shard>({ read, take, signal, clock }: ListReading<Shard>): Promise<void> {
    let pauseMs = PAUSE_MS_MIN;
    while (this.positions.size > 0 || !this.isSealed) {
      let hasNews = false;
      for (const [sourceId, from] of this.positions) {
        const { shards, isEnd } = await read(sourceId, from);
        if (isEnd) this.positions.delete(sourceId);
        else this.positions.set(sourceId, from + shards.length);
        hasNews ||= shards.length > 0;
        await take(shards);
      }
      pauseMs = hasNews ? PAUSE_MS_MIN : Math.min(2 * pauseMs, PAUSE_MS_MAX);
      const isFinished = this.isSealed && this.positions.size === 0;
      if (!hasNews && !isFinished) await this.wait(pauseMs, signal, clock);
      if (signal.aborted) throw new DaosError('OP_CANCELED', 'the rebuild run was stopped');
    }
  }

  private async wait(ms: number, signal: AbortSignal, clock: RetryClock | undefined): Promise<void> {
    if (signal.aborted) return;
    const woken = new AbortController();
    const wake = (this.wake = (): void => woken.abort());
    signal.addEventListener('abort', wake);
    await pause(ms, woken.signal, clock);
    signal.removeEventListener('abort', wake);
    this.wake = undefined;
  }
}
