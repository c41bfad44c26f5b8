import { isDaosError, objectIdToString, type Uuid } from '@daos/common';
import { RateLimit, errorMessage, getLogger } from '@daos/gurt';
import { rangeOfDkey } from '@daos/object/internal';
import type { ScrubPlace } from '@daos/vos';

import type { PoolVerifier } from './pool_verifier.js';

/** Readers can meet a value that cannot be repaired again and again. */
const SAME_DKEY_INTERVAL_MS = 5000;
/** Further reports are dropped: the scrub of the device finds the corruption too. */
const QUEUE_MAX = 4096;

const log = getLogger('csum');

interface Suspect {
  readonly container: Uuid;
  readonly place: ScrubPlace;
}

/** Verifies the dkeys in which reads have met checksum errors, one at a time. The read's data may have been corrupted in transit. */
export class Suspects {
  private readonly queue: Suspect[] = [];
  private readonly recent = new RateLimit(SAME_DKEY_INTERVAL_MS);
  private isWorking = false;

  constructor(
    private readonly verifier: PoolVerifier,
    private readonly signal: AbortSignal,
  ) {}

  add(container: Uuid, place: ScrubPlace): void {
    if (this.queue.length >= QUEUE_MAX) return;
    const dkey = Buffer.from(place.dkey);
    this.recent.run(`${container}/${objectIdToString(place.oid.oid)}.${place.oid.shard}/${dkey.toString('latin1')}`, () => {
      this.queue.push({ container, place: { ...place, dkey } });
      if (!this.isWorking) void this.work();
    });
  }

  private async work(): Promise<void> {
    const { verifier, signal } = this;
    this.isWorking = true;
    for (let suspect; !signal.aborted && (suspect = this.queue.shift());) {
      const { oid: unit, dkey, flavours } = suspect.place;
      try {
        const container = await verifier.container(suspect.container);
        const skips = (_: unknown, error: unknown): boolean => !isDaosError(error, 'STALE', 'CANCELED');
        await verifier.verify({ container, unit, ...rangeOfDkey(dkey, flavours), isUrgent: true, signal, skips });
      } catch (error) {
        if (!isDaosError(error, 'NONEXIST', 'CANCELED'))
          log.warn(`cannot verify data of container ${suspect.container}: ${errorMessage(error)}`);
      }
    }
    this.isWorking = false;
  }
}
