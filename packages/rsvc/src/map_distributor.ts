import { Upkeep, getLogger, systemClock, type Clock } from '@daos/gurt';

const RETRY_MS = 3000;
const log = getLogger('rsvc');

/**
 * Hands a service's map to all engines, from its leader. Requests coalesce; a failure is tried again every 3 s until it
 * succeeds or the leader steps down.
 */
export class MapDistributor {
  private readonly upkeep: Upkeep;
  private distributed = 0;
  private isStopped = false;

  constructor(
    /** Distributes the map and returns its version. */
    distribute: () => Promise<number>,
    clock: Clock = systemClock,
  ) {
    const work = async (): Promise<void> => void (this.distributed = await distribute());
    const onFailure = (error: unknown): void => log.warn(`map distribution failed, retrying in ${RETRY_MS / 1000} s: ${String(error)}`);
    this.upkeep = new Upkeep(work, { retryMs: RETRY_MS, onFailure, clock });
  }

  /** Version that all engines have, and whether nothing is pending. */
  query(): { readonly version: number; readonly idle: boolean } {
    return { version: this.distributed, idle: this.upkeep.isIdle };
  }

  /** Distributes soon. */
  request(): void {
    if (!this.isStopped) this.upkeep.start();
  }

  /** No distribution starts after this; resolves when a running one has ended. */
  stop(): Promise<void> {
    this.isStopped = true;
    return this.upkeep.stop();
  }
}
