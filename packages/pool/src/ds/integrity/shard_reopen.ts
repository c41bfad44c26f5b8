import { isDaosError, pause, type DaosError, type Uuid } from '@daos/common';
import { RasId, RasSeverity, RasType, raiseRas, type TargetXstream } from '@daos/engine';
import { Backoff, errorMessage, getLogger } from '@daos/gurt';

import type { PoolChildren } from '../shard/child.js';

const log = getLogger('pool');

const PAUSES = { zeros: 0, firstMs: 500, factor: 2, maxMs: 5000 };
/** After so many errors and failed opens, the pool is better off without the target. */
const SETBACKS_MAX = 4;
/** A shard that has worked for this long has recovered. */
const CALM_MS = 20_000;

/**
 * Heals the shards of a target that an I/O error has stopped.
 *
 * 1. The shard is reopened, which replays its log from the disk. Requests wait for that.
 * 2. If that keeps failing, or the errors keep coming, the target reports its storage as failing, and the pool's leader excludes the rank.
 * 3. The attempts go on. Once the shard has worked for a while, the report ends, and the rank is reintegrated.
 */
export class ShardReopener {
  private readonly stopping = new AbortController();
  /** By pool with a recovery in progress: whether an error has come since the last open. */
  private readonly isDue = new Map<Uuid, boolean>();

  constructor(
    private readonly xs: TargetXstream,
    private readonly children: PoolChildren,
  ) {
    children.onFailed((pool, error) => {
      const isRunning = this.isDue.has(pool);
      this.isDue.set(pool, true);
      if (isRunning) return;
      this.heal(pool, error).catch((failure: unknown) => {
        log.error(`pool ${pool}: cannot recover the shard of target ${xs.target} from its I/O error: ${errorMessage(failure)}`);
      });
    });
  }

  stop(): void {
    this.stopping.abort();
  }

  private async heal(pool: Uuid, error: DaosError): Promise<void> {
    const { signal } = this.stopping;
    const pauses = new Backoff(PAUSES);
    this.tell(pool, `has an I/O error, and is reopened: ${error.detail}`);
    try {
      for (let setbacks = 0, calmMs = 0; calmMs < CALM_MS && !signal.aborted;) {
        const isDue = this.isDue.get(pool);
        const failure = isDue ? await this.reopen(pool) : undefined;
        if (isDue && ++setbacks === SETBACKS_MAX) {
          this.children.failing.add(pool);
          this.tell(pool, `keeps failing: ${failure ?? 'its I/O errors recur'}`);
        }
        const pauseMs = isDue ? pauses.nextMs() : PAUSES.firstMs;
        calmMs = isDue ? 0 : calmMs + pauseMs;
        await pause(pauseMs, signal);
        if (this.isDue.get(pool)) calmMs = 0;
      }
    } finally {
      this.isDue.delete(pool);
      this.children.failing.delete(pool);
    }
  }

  /** Returns why it has failed, if so. */
  private async reopen(pool: Uuid): Promise<string | undefined> {
    this.isDue.set(pool, false);
    try {
      await this.children.reopen(pool);
      return undefined;
    } catch (error) {
      // the pool has left this target
      if (!isDaosError(error, 'NONEXIST') || this.children.has(pool)) this.isDue.set(pool, true);
      return errorMessage(error);
    }
  }

  private tell(pool: Uuid, what: string): void {
    const { target, engine } = this.xs;
    const msg = `the shard of target ${target} in ${[engine.storageDir, engine.dataDir ?? (engine.dataTier && 'its data device')].filter(Boolean).join(' and ')} ${what}`;
    raiseRas(this.xs, { id: RasId.DEVICE_MEDIA_ERROR, type: RasType.INFO, severity: RasSeverity.ERROR, msg, poolUuid: pool });
  }
}
