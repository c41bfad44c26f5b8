import { NO_PRESSURE, PRESSURE_LEVEL_MAX, pressureOf, type Pressure, type SchedTierSpace } from './pressure.js';
import { POOL_TYPE_COUNT, ReqFlag, ReqType, type PoolReqType } from './request_type.js';
import { shareUnderPressure, shareWithoutPressure, type Kicks } from './shares.js';
import { StatsWindow } from './stats_window.js';

/** How long a look at the space is good for. */
export const SPACE_AGE_MS = 2000;
/** Client requests of a pool that one cycle runs: DAOS's 100 MiB of 16 KiB stacks. */
export const KICKED_MAX = 6400;

const { UPDATE, FETCH, GC, SCRUB, MIGRATE } = ReqType;
/** Classes of the system's own work, in the order in which a cycle runs them. */
const SYSTEM_TYPES = [GC, SCRUB, MIGRATE] as const;

/** A request that is given to the scheduler. */
export interface SchedItem {
  readonly type: PoolReqType;
  /** `ReqFlag` bits. */
  flags: number;
  /** The sender waits so long; infinite for work of the engine itself. */
  readonly timeoutMs: number;
  /** Starts it. Must not throw. */
  readonly run: () => void;
}

/** A request in the queue. */
export interface Queued {
  readonly id: number;
  readonly pool: PoolRequests;
  readonly item: SchedItem;
  readonly sinceMs: number;
}

/** What the scheduler knows of one pool. */
export class PoolRequests {
  readonly window = new StatsWindow();
  /** Queued now, by class. */
  readonly queued: Kicks = [0, 0, 0, 0, 0];
  /** The system's own work, by class, each in order of arrival. */
  private readonly system = new Map<PoolReqType, Queued[]>(SYSTEM_TYPES.map((type) => [type, []]));
  /** One of them may not be delayed. */
  private isUrgent = false;
  /** What may run in this cycle, and what did. */
  private limits: Kicks = [0, 0, 0, 0, 0];
  private readonly kicked = new Float64Array(POOL_TYPE_COUNT);
  /** Work that reclaims space, and how much of it sleeps. */
  gcWorkers = 0;
  gcSleeping = 0;
  /** Removed: its requests run whatever the shares say. */
  isGone = false;
  private current: Pressure = NO_PRESSURE;
  private lookedAtMs = -Infinity;
  private pressureSinceMs = -Infinity;

  constructor(
    readonly uuid: string,
    private readonly space: () => readonly SchedTierSpace[],
  ) {}

  /** Requests of clients that wait. */
  get queuedIo(): number {
    return this.queued[UPDATE] + this.queued[FETCH];
  }

  get hasQueued(): boolean {
    return this.queuedIo + this.queued[GC] + this.queued[SCRUB] + this.queued[MIGRATE] > 0;
  }

  /** As last looked at. */
  get pressure(): Pressure {
    return this.current;
  }

  /** Looks at the space when the last look is too old. */
  look(nowMs: number): Pressure {
    if (nowMs - this.lookedAtMs < SPACE_AGE_MS) return this.current;
    this.lookedAtMs = nowMs;
    const found = pressureOf(this.space());
    if (found !== this.current) this.pressureSinceMs = nowMs;
    this.current = found;
    return found;
  }

  /** Decides how many of each class may run in this cycle. */
  share(cycle: number, nowMs: number, hopelessAfterMs: number): void {
    this.window.slideTo(cycle);
    const pressure = this.look(nowMs);
    const kicks = this.withinCycle();
    if (pressure.level === 0) shareWithoutPressure(this.window, kicks, cycle, pressure.gcPercent);
    else {
      shareUnderPressure(this.window, kicks, cycle, pressure, {
        isPending: this.gcWorkers > this.gcSleeping,
        isHopeless: pressure.level === PRESSURE_LEVEL_MAX && nowMs - this.pressureSinceMs >= hopelessAfterMs,
      });
    }
    this.limits = kicks;
    this.kicked.fill(0);
  }

  addSystem(queued: Queued): void {
    if ((queued.item.flags & ReqFlag.NO_DELAY) !== 0) this.isUrgent = true;
    this.system.get(queued.item.type)?.push(queued);
  }

  /** A queued request of the system may not be delayed any more. */
  hurry(item: SchedItem): void {
    item.flags |= ReqFlag.NO_DELAY;
    this.isUrgent = true;
  }

  /** Offers the system's work, class by class, until one of the class may not run. */
  offerSystem(run: (queued: Queued) => boolean): void {
    for (const type of SYSTEM_TYPES) {
      const list = this.system.get(type) ?? [];
      if (this.isUrgent) list.unshift(...list.splice(0).filter((queued) => !run(queued)));
      else {
        const stop = list.findIndex((queued) => !run(queued));
        list.splice(0, stop < 0 ? list.length : stop);
      }
    }
    this.isUrgent = false;
  }

  isWithinShare(type: PoolReqType): boolean {
    return this.isGone || (this.kicked[type] as number) < this.limits[type];
  }

  /** One request of the class leaves the queue and runs. */
  kick(type: PoolReqType, cycle: number): void {
    this.queued[type]--;
    this.kicked[type] = (this.kicked[type] as number) + 1;
    this.window.add(type, cycle);
  }

  /** All that is queued, client requests cut down in proportion when they are too many for one cycle. */
  private withinCycle(): Kicks {
    const kicks: Kicks = [...this.queued];
    const io = kicks[UPDATE] + kicks[FETCH];
    if (io > KICKED_MAX) {
      kicks[UPDATE] = Math.floor((kicks[UPDATE] * KICKED_MAX) / io);
      kicks[FETCH] = Math.floor((kicks[FETCH] * KICKED_MAX) / io);
    }
    return kicks;
  }
}
