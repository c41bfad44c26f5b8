import { DaosError, Retry, isDaosError, type Epoch, type PoolMap, type Uuid } from '@daos/common';
import { isReturning } from '@daos/common/internal';
import { dsContPlacement } from '@daos/container/ds';
import { dsContSnapshots } from '@daos/container/internal';
import type { TargetXstream } from '@daos/engine';
import { poolPlacement, type Placement } from '@daos/placement';
import { dsPoolChildLookup, withoutReturning, type DsPoolChild } from '@daos/pool/ds';

import type { RebuildOp } from '../../rpc.js';
import type { RunId } from '../run_id.js';
import { LostGroups } from './lost_groups.js';
import type { PlaceRules, Self } from './placement_plan.js';

/** What a target has done for a run. */
export interface RunCounts {
  found: number;
  objects: number;
  records: number;
  bytes: number;
}

export interface RunSettings {
  readonly pool: Uuid;
  readonly run: RunId;
  readonly op: RebuildOp;
  readonly epoch: Epoch;
  readonly map: PoolMap;
  /** If this whole rank is out of service, or this target is marked as an only copy: it has received all writes up to this epoch. */
  readonly leftAt?: Epoch | undefined;
}

/** Nothing that is waited for takes so long unless it never ends. */
const PATIENCE_MS = 300_000;
const PAUSE_MS_MIN = 10;
const PAUSE_MS_MAX = 1000;

/** What the parts of a run on one target share. */
export class RunContext {
  readonly counts: RunCounts = { found: 0, objects: 0, records: 0, bytes: 0 };
  readonly placement: Placement;
  /** Without the targets that are being filled. */
  readonly settled: Placement;
  readonly self: Self;
  readonly child: DsPoolChild;
  /** Of the targets that return. */
  readonly lostGroups: LostGroups;
  private readonly stopped = new AbortController();
  /** By container; undefined: it is gone. */
  private readonly rules = new Map<Uuid, Promise<PlaceRules | undefined>>();
  private readonly snapshots = new Map<Uuid, readonly Epoch[]>();

  constructor(
    readonly xs: TargetXstream,
    readonly settings: RunSettings,
  ) {
    this.placement = poolPlacement(settings.map);
    this.settled = poolPlacement(withoutReturning(settings.map));
    this.self = { rank: xs.engine.rank, target: xs.target };
    this.child = dsPoolChildLookup(xs, settings.pool);
    const { pool, map } = settings;
    this.lostGroups = new LostGroups(xs, pool, map, map.targets.filter(isReturning), (request) => this.askService(request));
  }

  get signal(): AbortSignal {
    return this.stopped.signal;
  }

  /** Everything ends soon with DER_OP_CANCELED. */
  stop(): void {
    this.stopped.abort();
  }

  /** DER_OP_CANCELED when the run is to end. */
  checkRunning(): void {
    if (this.signal.aborted) throw new DaosError('OP_CANCELED', 'the rebuild run was stopped');
  }

  /** By which rules a container's objects are placed; undefined when it was destroyed. */
  placeRules(container: Uuid): Promise<PlaceRules | undefined> {
    let found = this.rules.get(container);
    if (!found) {
      found = this.placeRulesNow(container);
      this.rules.set(container, found);
      found.catch(() => this.rules.delete(container));
    }
    return found;
  }

  /** As `placeRules`, from the container's service: whether it is there at this moment. */
  async placeRulesNow(container: Uuid): Promise<PlaceRules | undefined> {
    const found = await this.askService(() => dsContPlacement(this.xs, this.settings.pool, container));
    return found && { faultLevel: found.redundancyLevel, cellRecords: found.cellRecords };
  }

  /** Asked once in a run, whose sources aggregate no keys. Undefined when the container is gone. */
  async snapshotsOf(container: Uuid): Promise<readonly Epoch[] | undefined> {
    const found = this.snapshots.get(container) ?? (await this.askService(() => dsContSnapshots(this.xs, this.settings.pool, container)));
    if (found) this.snapshots.set(container, found);
    return found;
  }

  /** Repeats a request about a container while its service has no leader. Undefined when the container is gone. */
  async askService<T>(request: () => Promise<T>): Promise<T | undefined> {
    const retry = this.patience(Retry.isLeaderless);
    for (;;) {
      this.checkRunning();
      try {
        return await request();
      } catch (error) {
        if (isDaosError(error, 'NONEXIST')) return undefined;
        await retry(error);
      }
    }
  }

  /** Waits, interrupted by the end of the run. DER_OP_CANCELED. */
  async sleep(ms: number): Promise<void> {
    this.checkRunning();
    const { signal } = this;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', end);
        resolve();
      };
      const timer = setTimeout(end, ms);
      signal.addEventListener('abort', end);
    });
    this.checkRunning();
  }

  /** For one piece of work: what waits after a failure that passes, and throws any other. */
  patience(also?: (error: unknown) => boolean): (error: unknown) => Promise<void> {
    const untilMs = performance.now() + PATIENCE_MS;
    let pauseMs = PAUSE_MS_MIN;
    return async (error) => {
      if (!(Retry.canRetryRebuildStep(error) || also?.(error)) || performance.now() > untilMs) throw error;
      await this.sleep(pauseMs);
      pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX);
    };
  }
}
