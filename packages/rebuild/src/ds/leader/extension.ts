import { ComponentStatus, DaosError, isDaosError, pause, retrying, type Epoch, type Uuid } from '@daos/common';
import { RasId, RasSeverity, RasType, raiseRas, type Xstream } from '@daos/engine';
import { getLogger, systemClock } from '@daos/gurt';
import {
  POOL_SYSTEM,
  isOutAfterFailure,
  planResumption,
  rebuildRulesOf,
  type ContainerAudit,
  type PoolDiscardOptions,
  type PoolMapChanged,
  type PoolRebuild,
  type PoolService,
  type PoolServiceExtension,
  type ReconciledContainer,
} from '@daos/pool/ds';
import { POOL_REBUILD_NONE } from '@daos/pool/rpc';

import { reconcilePool } from '../reconcile/restored_pool.js';
import { auditTargets, discardTargets, supportedEngines } from './engine_calls.js';
import { showRebuildMetrics } from './metrics.js';
import { noteEndedMovement, rebuildPoolOf } from './pool_metadata.js';
import { RebuildLeader } from './rebuild_leader.js';
import { RunSlots } from './run_slots.js';
import type { RebuildEvent } from './types.js';

const POLICY_RETRY_MS = 3000;
const HOLD_POLL_MS = 50;
const log = getLogger('rebuild');

/** Has every pool whose service this engine leads rebuilt when its members change. Call it in a module's `startSystem`. */
export function startRebuildLeader(xs: Xstream): void {
  const slots = new RunSlots();
  xs.tls(POOL_SYSTEM).extend((service) => new PoolRebuilder(xs, service, slots));
}

/** The pool's service and its leader of rebuild, for as long as this replica leads. */
class PoolRebuilder implements PoolServiceExtension, PoolRebuild {
  readonly movesData = true;
  readonly rebuild = this;
  readonly mapReplaced = noteEndedMovement;
  private leader: RebuildLeader | undefined;
  private starting: Promise<void> | undefined;
  private hideMetrics: (() => void) | undefined;
  private over = new AbortController();
  private holds = 0;

  constructor(
    private readonly xs: Xstream,
    private readonly service: PoolService,
    private readonly slots: RunSlots,
  ) {}

  bootstrap(): void {
    // a new pool has nothing to move
  }

  closePoolHandles(): Promise<void> {
    return Promise.resolve();
  }

  listContainers(): [] {
    return [];
  }

  stepUp(): Promise<void> {
    const { service, xs, slots } = this;
    const leader = new RebuildLeader({
      name: `pool ${service.uuid}`,
      pool: rebuildPoolOf(service),
      engines: supportedEngines(xs.tls(POOL_SYSTEM).caller, service.uuid),
      clock: systemClock,
      term: BigInt(service.leaderTerm),
      slots,
      isHeld: () => this.holds > 0,
      beforeCopying: (signal) => service.rebuildPrepared(signal),
      takeLosses: () => service.scrub?.takeRebuildLosses() ?? 0,
      tell: (event) => tell(xs, service.uuid, event),
    });
    this.leader = leader;
    this.hideMetrics = showRebuildMetrics(service.uuid, () => leader.state);
    this.over = new AbortController();
    this.starting = this.begin(leader).catch((error: unknown) => this.failed(error));
    return Promise.resolve();
  }

  async stepDown(): Promise<void> {
    const { leader, starting } = this;
    this.leader = undefined;
    this.hideMetrics?.();
    this.over.abort();
    await leader?.stop();
    await starting;
  }

  mapChanged({ before, rebuild }: PoolMapChanged): void {
    this.leader?.mapChanged(before);
    if (rebuild) this.leader?.request(rebuild.delayMs);
  }

  policyChanged(): void {
    this.resume().catch((error: unknown) => this.failed(error));
  }

  get status() {
    return this.leader?.state ?? POOL_REBUILD_NONE;
  }

  get failureDetail(): string | undefined {
    return this.leader?.failure?.detail;
  }

  async start(delayMs: number | undefined): Promise<void> {
    await this.leader?.startByHand(delayMs);
  }

  async stop(options: { readonly force: boolean }): Promise<void> {
    await this.leader?.stopByHand(options);
  }

  async reclaim(): Promise<void> {
    await this.leader?.reclaim();
  }

  async lossesEnded(): Promise<void> {
    await this.leader?.lossesEnded();
  }

  async withoutCopying(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
    this.holds++;
    try {
      this.leader?.holdChanged();
      while (this.leader?.mayBeCopying !== false) {
        await pause(HOLD_POLL_MS, signal);
        if (signal.aborted) throw new DaosError('CANCELED', `the rebuild of pool ${this.service.uuid} has not stopped yet`);
      }
      await work();
    } finally {
      this.holds--;
      this.leader?.holdChanged();
    }
  }

  async audit(
    targets: readonly { readonly rank: number; readonly targets: readonly number[] }[],
    containers: readonly ContainerAudit[],
  ): Promise<Uuid[]> {
    const { caller } = this.xs.tls(POOL_SYSTEM);
    const verdicts = await Promise.all(targets.map((of) => auditTargets(caller, this.service.uuid, of, containers)));
    return containers.map(({ uuid }) => uuid).filter((uuid) => verdicts.every((intact) => intact.includes(uuid)));
  }

  async discard(
    targets: readonly { readonly rank: number; readonly targets: readonly number[] }[],
    { keepsReplicas = false }: PoolDiscardOptions = {},
  ): Promise<void> {
    const { service, xs } = this;
    const { caller } = xs.tls(POOL_SYSTEM);
    const containers = await service.read((tx) => service.containerStates(tx).filter(({ unclean }) => unclean));
    const discardRank = async ({ rank, targets: indices }: (typeof targets)[number]): Promise<void> => {
      for (const target of service.map.targetsOfRank(rank).filter(({ index }) => indices.includes(index))) {
        // A container that was set healthy without the target has given up its data, and has changed since.
        const spared = containers.flatMap(({ uuid, healthyVersion }) => (isOutAfterFailure(target, healthyVersion) ? uuid : []));
        await discardTargets(caller, service.uuid, { rank, targets: [target.index], spared, keepsReplicas });
      }
    };
    await Promise.all(targets.map(discardRank));
  }

  reconcile(moments: ReadonlyMap<number, Epoch>, signal: AbortSignal, complete?: ReadonlySet<number>): Promise<ReconciledContainer[]> {
    return reconcilePool(this.xs, this.service, moments, signal, complete);
  }

  private async begin(leader: RebuildLeader): Promise<void> {
    await leader.start((await this.plan())?.delayMs);
  }

  private async resume(): Promise<void> {
    const plan = await this.plan();
    if (plan) this.leader?.resume(plan.delayMs);
  }

  private async plan() {
    const { service } = this;
    const { signal } = this.over;
    // whether ranks that are out are rebuilt by themselves is the system's matter, too
    if (service.map.targetsByStatus(ComponentStatus.DOWN).length > 0) {
      const pauses = { nextMs: () => POLICY_RETRY_MS };
      const ask = () => service.host.systemSelfHeal();
      service.applySystemPolicy(await retrying({ pauses, mayPass: (error) => isDaosError(error), signal }, ask));
    }
    return service.read((tx) => planResumption(service.map, { ...rebuildRulesOf(service, tx), isByHand: false }));
  }

  private failed(error: unknown): void {
    if (isDaosError(error, 'NOTLEADER', 'SHUTDOWN', 'CANCELED')) return;
    log.error(`this leader cannot rebuild pool ${this.service.uuid}: ${String(error)}`);
  }
}

/** Tells the administrator. */
function tell(xs: Xstream, pool: Uuid, event: RebuildEvent): void {
  const id = { started: RasId.POOL_REBUILD_STARTED, finished: RasId.POOL_REBUILD_FINISHED, failed: RasId.POOL_REBUILD_FAILED }[event.kind];
  const why = event.kind === 'failed' ? `: ${event.error}` : '';
  raiseRas(xs, {
    id,
    type: RasType.INFO,
    severity: event.kind === 'failed' ? RasSeverity.ERROR : RasSeverity.NOTICE,
    msg: `Pool rebuild ${event.kind} (map version ${event.version})${why}`,
    poolUuid: pool,
  });
}
