import { MapOp, PoolProp, isDaosError, uuidGenerate, type DaosError } from '@daos/common';
import { Upkeep, errorMessage, getLogger, parseUnsigned } from '@daos/gurt';
import type { RdbTx } from '@daos/rdb';

import { rebuildIsStopped } from '../../types.js';
import { poolPropNumber } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import { absencesLoad } from './absences.js';
import { poolChangeTargets, rebuildRulesOf } from './map_change.js';
import { rebuildsAutomatically } from './rebuild_policy.js';
import { absentTargets, planReturns, type RankReturn } from './return_plan.js';
import { checkFit } from './returning.js';

/** While a rank is back but not reintegrated. Back-offs expire, and system properties change, without an event. */
const REVIEW_MS = 2000;
const log = getLogger('pool');

/** Reintegrates ranks that failure detection excluded and that have returned, as `return_plan.ts` decides. Runs on the leader. */
export class AutoReintegration {
  private readonly upkeep: Upkeep;
  /** By rank: why the last attempt failed. */
  private readonly failures = new Map<number, DaosError>();

  constructor(private readonly service: PoolService) {
    this.upkeep = new Upkeep(() => this.review(), { retryMs: REVIEW_MS, onFailure: (error) => this.complain(error) });
  }

  start(): void {
    this.upkeep.start();
  }

  /** Does not wait for an attempt that is under way: a step-down must not last as long as emptying a target. */
  stop(): void {
    void this.upkeep.stop();
  }

  /** A rank, the map or a policy has changed. */
  request(): void {
    this.upkeep.request();
  }

  /** The ranks that failure detection has excluded, and why they are not back in the pool. */
  async pending(): Promise<RankReturn[]> {
    return (await this.plan()).map((entry) => {
      if (this.isAway(entry.rank)) return { rank: entry.rank, targets: entry.targets, state: 'away' };
      const reason = entry.state === 'due' ? this.failures.get(entry.rank)?.message : undefined;
      return reason === undefined ? entry : { ...entry, state: 'held', reason };
    });
  }

  /** False while a rank is back and not reintegrated. */
  private async review(): Promise<boolean> {
    const { service } = this;
    const absent = await service.read((tx) => absentTargets(service.map, absencesLoad(tx)));
    if (!absent.some(({ rank }) => service.host.isMember(rank))) {
      this.failures.clear();
      return true;
    }
    service.applySystemPolicy(await service.host.systemSelfHeal());
    for (const entry of await this.plan()) if (entry.state === 'due') await this.reintegrate(entry);
    return false;
  }

  private plan(): Promise<RankReturn[]> {
    const { service } = this;
    const backoffSeconds = parseUnsigned(process.env['DAOS_REINT_BACKOFF'], 0, 3600);
    return service.read((tx) =>
      planReturns({
        map: service.map,
        absences: absencesLoad(tx),
        isAlive: (rank) => service.host.isMember(rank),
        nowMs: Date.now(),
        backoffMs: backoffSeconds === undefined ? undefined : 1000 * backoffSeconds,
        objection: this.objection(tx),
        uncleanSince: service.containerStates(tx).flatMap(({ unclean, healthyVersion }) => (unclean ? [healthyVersion] : [])),
      }),
    );
  }

  private objection(tx: RdbTx): string | undefined {
    const { service } = this;
    const rules = rebuildRulesOf(service, tx);
    if (poolPropNumber(tx, PoolProp.AUTO_REINTEGRATE) === 0) return 'the pool has auto_reintegrate:off';
    if (!service.rebuild || rules.isDisabled) return 'rebuild is disabled';
    if (!rebuildsAutomatically(rules)) return 'the self_heal property of the pool or the system does not allow automatic rebuilds';
    return rebuildIsStopped(service.rebuild.status) ? 'the rebuild was stopped' : undefined;
  }

  private async reintegrate({ rank, targets }: RankReturn): Promise<void> {
    const { service } = this;
    const op = { clientId: uuidGenerate(), clientTime: service.host.hlc.get() };
    try {
      await checkFit(service, rank);
      await poolChangeTargets(service, op, { op: MapOp.REINT, targets: [{ rank, targets }], source: 'detection' });
      this.failures.delete(rank);
      log.info(`pool ${service.uuid}: rank ${rank} has returned and is being reintegrated`);
    } catch (error) {
      if (!isDaosError(error) || isLeaderGone(error)) throw error;
      const isNew = this.failures.get(rank)?.message !== error.message;
      this.failures.set(rank, error);
      if (isNew && !this.isAway(rank)) log.warn(`pool ${service.uuid}: cannot reintegrate rank ${rank}: ${error.message}`);
    }
  }

  /** A rank that has lost the pool's storage renews no lease either, but it is back. */
  private isAway(rank: number): boolean {
    return this.service.duties?.failures?.isAway(rank) === true && !isDaosError(this.failures.get(rank), 'NONEXIST');
  }

  private complain(error: unknown): void {
    if (!isLeaderGone(error)) log.warn(`pool ${this.service.uuid}: cannot check for returned ranks: ${errorMessage(error)}`);
  }
}

function isLeaderGone(error: unknown): boolean {
  return isDaosError(error, 'NOTLEADER', 'SHUTDOWN', 'CANCELED', 'UNINIT');
}
