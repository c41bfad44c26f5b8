import { AvailableShare, availableShare } from '@daos/common/internal';
import { clientTiers } from '@daos/pool/ds';
import type { VosPool } from '@daos/vos';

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
      // A rebuild that has found no space tries again, and would never end if the history of clients took what was just reclaimed.
      const share = this.wasShort ? AvailableShare.RELIEVED : AvailableShare.SHORT;
      this.wasShort = availableShare(clientTiers(this.vos.query())) < share;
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
