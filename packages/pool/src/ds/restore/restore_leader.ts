import { TAG_SYSTEM } from '@daos/cart';
import { DaosError, MapOp, type Uuid } from '@daos/common';
import { Upkeep, assert, errorMessage, getLogger } from '@daos/gurt';

import { POOL_RESTORE_FENCE, POOL_RESTORE_RELEASE, RESTORE_RPC_MS, type RestorePlan } from '../../restore_rpc.js';
import { evictAll } from '../ops/handles.js';
import type { PoolService } from '../service/pool_service.js';
import type { PoolSystem } from '../system.js';
import { mapOf, tornContainers } from './plan.js';
import type { PlanFile } from './plan_file.js';

const RETRY_MS = 2000;
const log = getLogger('pool');

/**
 * Carries out a stored plan, on the rank whose service replica is kept. After an error or a crash it repeats all steps.
 *
 * Invariant: while the plan is stored, this rank is fenced. It has the only replica, so no rank has a lease.
 */
export class RestoreLeader {
  /** The last failure. */
  problem: string | undefined;
  /** The plan's file is removed. */
  isFinished = false;
  private readonly stopped = new AbortController();
  private readonly upkeep = new Upkeep(() => this.run(), { retryMs: RETRY_MS, onFailure: (error) => this.failed(error) });

  constructor(
    private readonly system: PoolSystem,
    private readonly pool: Uuid,
    readonly plan: RestorePlan,
    private readonly file: PlanFile,
  ) {}

  start(): void {
    this.system.lookup(this.pool).lease.setFenced(true);
    this.upkeep.start();
  }

  stop(): Promise<void> {
    this.stopped.abort();
    return this.upkeep.stop();
  }

  private async run(): Promise<void> {
    if (!this.isFinished) await this.carryOut();
    await this.system.services.start(this.pool);
    log.info(`pool ${this.pool}: the rollback is accepted`);
  }

  private async carryOut(): Promise<void> {
    const { system, pool } = this;
    const { lease } = system.lookup(pool);
    await this.tellOthers(POOL_RESTORE_FENCE);
    await this.becomeOnlyReplica();
    await system.services.lookup(pool).serve(async (service) => {
      await this.installMap(service);
      await service.change((tx) => evictAll(service, tx));
      await this.reconcile(service);
    });
    await this.tellOthers(POOL_RESTORE_RELEASE);
    await system.services.stop(pool);
    assert(lease.isFenced, 'no lease is granted before all ranks agree');
    await lease.accept();
    await this.file.remove();
    this.isFinished = true;
    lease.setFenced(false);
  }

  private async becomeOnlyReplica(): Promise<void> {
    const { services } = this.system;
    await services.stop(this.pool);
    const { term = 0 } = (await services.logEnd(this.pool)) ?? {};
    await services.start(this.pool, { dictate: true, callerTerm: Math.max(term + 1, this.plan.term) });
  }

  private async installMap(service: PoolService): Promise<void> {
    const { map, mapVersion, ranks } = this.plan;
    const { host, leaderTerm: term } = service;
    if (service.mapVersion < mapVersion) {
      const adopt = await service.change(async (tx) => service.replaceMap(tx, mapOf(this.plan), MapOp.EXCLUDE, undefined));
      adopt();
    }
    assert(service.mapVersion === mapVersion, 'only the plan changes the map of a fenced pool');
    const record = { map, mapVersion, term, leaderRank: host.rank, svcRanks: [host.rank] };
    await Promise.all(ranks.map(({ rank }) => host.pushMap(this.pool, rank, record, this.stopped.signal)));
    host.tellReplicas(this.pool, record.svcRanks, term);
  }

  private async reconcile(service: PoolService): Promise<void> {
    const { plan } = this;
    if (!service.rebuild) throw new DaosError('NOSYS', 'this engine runs without the rebuild module');
    const moments = new Map(plan.ranks.filter(({ rank }) => service.map.hasServingTarget(rank)).map(({ rank, moment }) => [rank, moment]));
    const complete = new Set(plan.ranks.filter(({ completeUntil }) => completeUntil > 0n).map(({ rank }) => rank));
    const results = await service.rebuild.reconcile(moments, this.stopped.signal, complete);
    await service.restored(await service.read((tx) => tornContainers(plan, service.containerStates(tx), results)));
  }

  /** Waits for all, so that no request overtakes one of the next attempt. */
  private async tellOthers(rpc: typeof POOL_RESTORE_FENCE): Promise<void> {
    const { caller, xs } = this.system;
    const options = { timeoutMs: RESTORE_RPC_MS, signal: this.stopped.signal };
    const others = this.plan.ranks.filter(({ rank }) => rank !== xs.engine.rank);
    const results = await Promise.allSettled(
      others.map(({ rank }) => caller.call({ rank, tag: TAG_SYSTEM }, rpc, { pool: this.pool }, options)),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  private failed(error: unknown): void {
    const problem = errorMessage(error);
    if (problem !== this.problem && !this.stopped.signal.aborted) log.warn(`pool ${this.pool}: cannot reconcile its ranks yet: ${problem}`);
    this.problem = problem;
  }
}
