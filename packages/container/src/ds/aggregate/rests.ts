import type { Epoch, Uuid } from '@daos/common';

/** A container that cannot be aggregated is left alone for this long. */
export const FAILURE_REST_MS = 60_000;
/** One with something left for later is tried again after this, then after twice as long, up to the last one. */
const RETRY_REST_MS = 1000;
const RETRY_REST_MS_MAX = 32_000;

interface Rest {
  readonly sinceMs: number;
  readonly restMs: number;
  readonly passedTo: Epoch;
}

/** The backoff of containers whose last aggregation pass has failed or was incomplete. */
export class Rests {
  private readonly rests = new Map<Uuid, Rest>();

  get size(): number {
    return this.rests.size;
  }

  /** A pass has freed all that it could up to `passedTo`. It is incomplete, for example, when a merge finds no space. */
  incomplete(container: Uuid, passedTo: Epoch): void {
    const restMs = Math.min(Math.max(RETRY_REST_MS, 2 * (this.rests.get(container)?.restMs ?? 0)), RETRY_REST_MS_MAX);
    this.rests.set(container, { sinceMs: performance.now(), restMs, passedTo });
  }

  failed(container: Uuid): void {
    this.rests.set(container, { sinceMs: performance.now(), restMs: FAILURE_REST_MS, passedTo: 0n });
  }

  delete(container: Uuid): void {
    this.rests.delete(container);
  }

  /** The next pass may free what the last one had to keep. */
  forgetPass(container: Uuid): void {
    const rest = this.rests.get(container);
    if (rest) this.rests.set(container, { ...rest, passedTo: 0n });
  }

  /** Up to this epoch there is no space for a writer to wait for. */
  passedTo(container: Uuid): Epoch {
    return this.rests.get(container)?.passedTo ?? 0n;
  }

  hasFailed(container: Uuid): boolean {
    return this.rests.get(container)?.restMs === FAILURE_REST_MS && this.isResting(container, false);
  }

  /** `isWanted`: a writer waits for space, so an incomplete pass is repeated without backoff. */
  isResting(container: Uuid, isWanted: boolean): boolean {
    const rest = this.rests.get(container);
    if (!rest) return false;
    return performance.now() - rest.sinceMs < (isWanted && rest.restMs !== FAILURE_REST_MS ? RETRY_REST_MS : rest.restMs);
  }
}
