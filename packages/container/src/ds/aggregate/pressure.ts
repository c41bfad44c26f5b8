import { clientTiers } from '@daos/pool/ds';
import type { VosPool } from '@daos/vos';

/** Below this share of free space in a tier, space is short. */
const PRESSURE_SHARE = 0.2;
/**
 * Once it was, it is until there is so much, or nothing is left to remove. A rebuild that finds no room gives back what it has copied and tries again: without the history that
 * clients have left meanwhile, or it would never end.
 */
const RELIEF_SHARE = 0.6;
/** How long a look at the space is good for: it is asked between all slices. */
const SPACE_LOOK_MS = 100;
/** Space counts as short for this long after a writer was told to wait for it: longer than a client pauses between attempts. */
const WANTED_MS = 5000;

/** Whether a shard is short of space. Aggregation then does not yield to clients. */
export class SpacePressure {
  private lookedAtMs = -Infinity;
  private wasShort = false;
  private wantedUntilMs = -Infinity;

  constructor(private readonly vos: Pick<VosPool, 'query'>) {}

  get isShort(): boolean {
    const nowMs = performance.now();
    if (nowMs - this.lookedAtMs >= SPACE_LOOK_MS) {
      this.lookedAtMs = nowMs;
      const share = this.wasShort ? RELIEF_SHARE : PRESSURE_SHARE;
      this.wasShort = clientTiers(this.vos.query()).some(({ totalBytes, freeBytes }) => freeBytes < totalBytes * share);
    }
    return this.wasShort || nowMs < this.wantedUntilMs;
  }

  get isWriterWaiting(): boolean {
    return performance.now() < this.wantedUntilMs;
  }

  writerWaits(): void {
    this.wantedUntilMs = performance.now() + WANTED_MS;
  }

  /** Nothing is left to reclaim: the space in use holds live data. */
  exhausted(): void {
    this.wasShort = false;
  }
}
