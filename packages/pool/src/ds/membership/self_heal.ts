import type { RankEvent } from '@daos/cart';
import { ComponentStatus, MapOp, PoolProp, isDaosError, uuidGenerate } from '@daos/common';
import { getLogger } from '@daos/gurt';

import { poolPropNumber } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import { eventDelayMs } from './event_delay.js';
import { poolChangeTargets } from './map_change.js';
import { RankEvents } from './rank_events.js';
import { PoolSelfHeal } from './rebuild_policy.js';

const OUT = ComponentStatus.NEW | ComponentStatus.DOWN | ComponentStatus.DOWNOUT;
const log = getLogger('pool');

/**
 * What a pool's leader does by itself when ranks come and go: dead ones are excluded as far as the policies of the pool
 * and of the system let it, those that come back are told the map.
 *
 * Where data is to be moved after an exclusion (`self_heal:exclude;rebuild`) and nobody can do that, the exclusion waits,
 * too: the targets' data would be out of reach for good, while their rank may come back. With `self_heal:exclude` the
 * administrator has said that it may.
 */
export class SelfHeal {
  private readonly events: RankEvents;

  constructor(
    private readonly service: PoolService,
    quietMs = eventDelayMs(),
  ) {
    this.events = new RankEvents({ quietMs, handle: (events) => this.handle(events) });
  }

  /** No rank came or went lately. */
  get isQuiet(): boolean {
    return this.events.isIdle;
  }

  /** What happened before this replica led. */
  start(): void {
    const { map, host } = this.service;
    for (const rank of map.ranks()) {
      if (isIn(this.service, rank) && !host.isMember(rank)) this.events.add({ type: 'DEAD', source: 'GRPMOD', rank, incarnation: 0n });
    }
  }

  onEvent(event: RankEvent): void {
    const isOwnEnd = event.type === 'DEAD' && event.source === 'GRPMOD' && event.rank === this.service.host.rank;
    if (!isOwnEnd && this.service.map.rankDomain(event.rank)) this.events.add(event);
  }

  /** A policy or the pool's map has changed. */
  resume(): void {
    this.events.resume();
  }

  stop(): Promise<void> {
    return this.events.stop();
  }

  private async handle(events: readonly RankEvent[]): Promise<'done' | 'held'> {
    const { service } = this;
    const back = events.filter(({ type }) => type === 'ALIVE').map(({ rank }) => rank);
    if (back.length > 0) service.duties?.onReturn(back);
    // replicas on dead ranks are replaced, also where the ranks stay in the pool
    else service.duties?.upkeep.request();
    const dead = events.filter(({ type, rank }) => type === 'DEAD' && isIn(service, rank)).map(({ rank }) => rank);
    if (dead.length === 0) return 'done';
    const why = await exclusionObjection(service);
    if (why !== undefined) {
      log.warn(`pool ${service.uuid}: rank ${dead.join(',')} is dead but remains in the pool: ${why}`);
      return 'held';
    }
    return this.exclude(dead);
  }

  private async exclude(dead: readonly number[]): Promise<'done' | 'held'> {
    const { service } = this;
    const op = { clientId: uuidGenerate(), clientTime: service.host.hlc.get() };
    const targets = dead.map((rank) => ({ rank }));
    try {
      await poolChangeTargets(service, op, { op: MapOp.EXCLUDE, targets, source: 'detection' });
      return 'done';
    } catch (error) {
      log.warn(`pool ${service.uuid}: rank ${dead.join(',')} is dead but could not be excluded: ${String(error)}`);
      if (isDaosError(error, 'RF', 'INVAL')) return 'held';
      throw error;
    }
  }
}

/** Why failed ranks are not to be excluded, if so. */
export async function exclusionObjection(service: PoolService): Promise<string | undefined> {
  service.applySystemPolicy(await service.host.systemSelfHeal());
  const selfHeal = await service.readCommitted((tx) => poolPropNumber(tx, PoolProp.SELF_HEAL));
  if (!service.systemPolicy.excludes) return "the system's self_heal lacks pool_exclude";
  if ((selfHeal & PoolSelfHeal.EXCLUDE) === 0) return "the pool's self_heal lacks exclude";
  const isMoving = (selfHeal & (PoolSelfHeal.REBUILD | PoolSelfHeal.DELAY_REBUILD)) !== 0;
  if (isMoving && service.systemPolicy.rebuilds && !service.movesData)
    return 'its data cannot be rebuilt yet (set self_heal:exclude to exclude it anyway)';
  return undefined;
}

function isIn(service: PoolService, rank: number): boolean {
  const domain = service.map.rankDomain(rank);
  return domain !== undefined && (domain.status & OUT) === 0;
}
