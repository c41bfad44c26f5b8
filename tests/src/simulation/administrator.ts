import { DaosError, PoolProp, isDaosError } from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import { ReplaceAction, ScrubAction } from '@daos/pool/internal';
import { PoolQueryBit } from '@daos/pool/rpc';
import type { MessageType } from '@daos/proto';
import { DevManageResp, DevReplaceReq, NvmeDevState, SmdDevReq, SmdDevResp } from '@daos/proto/ctl/smd';
import { PoolCreateReq, PoolCreateResp, PoolDrainReq, PoolEvictReq, PoolExcludeReq, PoolExtendReq } from '@daos/proto/mgmt/pool';
import { PoolQueryReq, PoolQueryResp, PoolRebuildStartReq, PoolRebuildStopReq, PoolReintReq } from '@daos/proto/mgmt/pool';
import { PoolRebuildStatus_State, PoolScrubReq, PoolScrubResp, PoolUpgradeReq } from '@daos/proto/mgmt/pool';
import { PoolReplaceReq, PoolReplaceResp } from '@daos/proto/mgmt/replace';
import { DaosResp } from '@daos/proto/mgmt/svc';
import { InvariantError } from '@daos/simulation';

import type { Cluster } from './cluster.js';
import { POOL_UUID, USER } from './control_plane.js';

const IS_LOST = 'is unclean: all failed ranks are back';
const PLAIN_IS_LOST = `container plain ${IS_LOST}`;
const POLL_MS = 2000;
const REPLACE_POLL_MS = 50;
const CALL_MS_MAX = 70_000;
/** After the last fault. It covers a rebuild that was held back, and the reintegration of one rank after another. */
const RECOVERY_MS_MAX = 400_000;
const RECLAIM_MS_MAX = 60_000;
const FIRST_NODE_ID = 2;

/** What `dmg` does to the simulated pool. */
export class Administrator {
  /** An exclusion by command, or a change of the pool during a failure, may leave the container without redundancy unhealthy. */
  mayHaveLostPlainData = false;
  /** Ranks that it has excluded or drained, or tried to. Only these does it reintegrate. */
  private readonly removed = new Set<number>();
  /** Ranks whose devices may have become faulty. */
  readonly suspectDisks = new Set<number>();
  /** A device that `returnDevices` leaves alone. */
  deviceUnderRepair: string | undefined;
  private emptyBytesPerTarget = 0;
  private pendingCommands = 0;
  private isRestored = false;
  private rebuildCommand: 'stop' | 'start' | undefined;

  constructor(private readonly cluster: Cluster) {}

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.simulation.after(ms, resolve));
  }

  async createPool(): Promise<void> {
    const { control, settings, servers } = this.cluster;
    while (control.readyRanks().length < servers.length) await this.sleep(100);
    await this.sleep(1000);
    const ranks = Array.from({ length: settings.ranks }, (_, rank) => rank);
    const request = {
      ...{ uuid: POOL_UUID, user: USER.user, userGroup: USER.group, ranks, faultDomains: faultDomainsOf(ranks) },
      numSvcReps: settings.serviceReplicas,
      properties: [
        { number: PoolProp.LABEL, value: { $case: 'strval', value: 'tank' } },
        { number: PoolProp.SVC_REDUN_FAC, value: { $case: 'numval', value: BigInt(settings.serviceReplicas >> 1) } },
      ],
    };
    control.poolService = { ranks: (await this.call(MgmtMethod.POOL_CREATE, PoolCreateReq, request, PoolCreateResp)).svcReps, term: 0n };
    this.emptyBytesPerTarget = await this.dataBytesPerTarget();
  }

  /** The pool may refuse these changes, or be unavailable. */
  async remove(rank: number, how: 'exclude' | 'drain', forcesExclusion = false): Promise<void> {
    this.removed.add(rank);
    this.mayHaveLostPlainData ||= how === 'exclude' || this.cluster.settings.overlaps;
    if (how === 'exclude') await this.attempt(MgmtMethod.POOL_EXCLUDE, PoolExcludeReq, { rank, force: forcesExclusion });
    else await this.attempt(MgmtMethod.POOL_DRAIN, PoolDrainReq, { rank, force: true });
  }

  async reintegrate(rank: number): Promise<void> {
    await this.attempt(MgmtMethod.POOL_REINT, PoolReintReq, { rank });
  }

  /** Repeats the reintegration of the ranks that it has removed, which a fault may have failed. */
  async undoRemovals(disabledRanks?: string): Promise<void> {
    if (this.removed.size === 0) return;
    const disabled = (disabledRanks ?? (await this.query()).disabledRanks).match(/\d+/g);
    for (const rank of this.removed) if (disabled?.includes(`${rank}`)) await this.reintegrate(rank);
  }

  async extend(rank: number): Promise<void> {
    this.mayHaveLostPlainData ||= this.cluster.settings.overlaps;
    await this.attempt(MgmtMethod.POOL_EXTEND, PoolExtendReq, { ranks: [rank], faultDomains: faultDomainsOf([rank]) });
  }

  /** As the management service, up to the moment at which it stops the old engine. */
  async replace(rank: number, successor: number): Promise<void> {
    this.pendingCommands++;
    for (let state = ''; state !== 'done'; await this.sleep(REPLACE_POLL_MS)) {
      const action = state === 'ready' ? { action: ReplaceAction.BEGIN } : { action: ReplaceAction.ADVANCE, tierBytes: [] };
      const reply = this.call(MgmtMethod.POOL_REPLACE, PoolReplaceReq, { ranks: [rank], successor, ...action }, PoolReplaceResp);
      state = await reply.then((status) => status.state, String);
    }
    this.pendingCommands--;
  }

  /** Nothing excuses its failure. */
  async upgradePool(): Promise<void> {
    this.pendingCommands++;
    await this.call(MgmtMethod.POOL_UPGRADE, PoolUpgradeReq, {}, DaosResp).catch((error: unknown) => this.cluster.simulation.fail(error));
    this.pendingCommands--;
  }

  async postponeRebuild(ms: number): Promise<void> {
    await this.attempt(MgmtMethod.POOL_REBUILD_STOP, PoolRebuildStopReq, {});
    await this.sleep(ms);
    await this.attempt(MgmtMethod.POOL_REBUILD_START, PoolRebuildStartReq, {});
  }

  /** Starts a scrub, or joins the running one. A fault or the previous release may refuse that. */
  async startScrub(): Promise<void> {
    await this.call(MgmtMethod.POOL_SCRUB, PoolScrubReq, { action: ScrubAction.START }, PoolScrubResp).catch((error: unknown) => {
      // The previous release has its own class of errors.
      if (!(error instanceof Error) || error.name !== 'DaosError') throw error;
      this.cluster.log(`dmg: ${error.message}`);
    });
  }

  /** For a healthy pool: a scrub has to end, and to verify all. */
  async scrub(): Promise<void> {
    const act = (action: number) => this.call(MgmtMethod.POOL_SCRUB, PoolScrubReq, { action }, PoolScrubResp);
    const complete = async (action: number): Promise<PoolScrubResp> => {
      let status = await act(action);
      for (; status.run?.state === 'running'; status = await act(ScrubAction.QUERY)) await this.sleep(POLL_MS / 4);
      return status;
    };
    await complete(ScrubAction.QUERY);
    const { run, objects } = await complete(ScrubAction.START);
    if (run?.state === 'done' && run.unverified === 0n && objects.length === 0) return;
    throw new InvariantError(`a scrub is ${run?.state} with ${run?.unverified} unverified groups, and finds ${JSON.stringify(objects)}`);
  }

  /** A faulty device stays so until an administrator returns it to service. */
  async returnDevices(): Promise<void> {
    for (const rank of this.suspectDisks) await this.returnDevice(rank);
  }

  /** A device of the rank is being replaced. If that command cannot reintegrate its targets, it leaves that to the administrator. */
  expectReturnOf(rank: number): void {
    this.removed.add(rank);
    this.mayHaveLostPlainData = true;
  }

  /** As `ControlPlane.call`, with a timeout. */
  callRank<Req, Resp extends { status: number }>(
    rank: number,
    method: number,
    request: readonly [MessageType<Req>, object],
    response: MessageType<Resp>,
  ): Promise<Resp> {
    const timeout = this.sleep(CALL_MS_MAX).then(() => Promise.reject(new DaosError('TIMEDOUT', `dRPC method ${method}`)));
    return Promise.race([this.cluster.control.call(rank, method, request, response), timeout]);
  }

  private async returnDevice(rank: number): Promise<void> {
    const { control } = this.cluster;
    const { devices } = await control.call(rank, MgmtMethod.SMD_LIST_DEVS, [SmdDevReq, {}], SmdDevResp);
    for (const { uuid, ctrlr } of devices) {
      if (ctrlr?.devState !== NvmeDevState.EVICTED || uuid === this.deviceUnderRepair) continue;
      this.expectReturnOf(rank);
      await control.call(rank, MgmtMethod.DEV_REPLACE, [DevReplaceReq, { oldDevUuid: uuid, newDevUuid: uuid }], DevManageResp);
    }
  }

  query(): Promise<PoolQueryResp> {
    const request = { queryMask: BigInt(PoolQueryBit.ALL), health: true, transactions: true };
    return this.call(MgmtMethod.POOL_QUERY, PoolQueryReq, request, PoolQueryResp);
  }

  /** Resolves when all ranks are in the pool, and it has reported no problem twice: failure detection may still act on what has ended. */
  async untilHealthy(): Promise<void> {
    const { simulation } = this.cluster;
    const deadlineMs = simulation.nowMs + RECOVERY_MS_MAX;
    if (this.cluster.settings.stopsRebuilds) this.rebuildCommand = 'stop';
    for (let healthy = 0; healthy < 2; await this.sleep(POLL_MS)) {
      const problems = await this.problems().catch((error: unknown) => [String(error)]);
      healthy = problems.length === 0 ? healthy + 1 : 0;
      if (problems.length > 0) this.cluster.log(`health: ${problems.join('; ')}`);
      if (simulation.nowMs > deadlineMs) throw new InvariantError(`health has not returned: ${problems.join('; ')}`);
    }
    this.removed.clear();
  }

  /** Returns all ranks to the pool, and evicts the clients. Any container may stay unhealthy. */
  async afterRestore(): Promise<void> {
    this.isRestored = true;
    for (const { id } of this.cluster.servers) this.removed.add(id);
    await this.untilHealthy();
    await this.call(MgmtMethod.POOL_EVICT, PoolEvictReq, {}, DaosResp);
  }

  /** With all containers destroyed, the data tier has to become as empty as that of the new pool. */
  async untilEmpty(): Promise<void> {
    const { simulation } = this.cluster;
    const deadlineMs = simulation.nowMs + RECLAIM_MS_MAX;
    for (let used; (used = await this.dataBytesPerTarget()) > this.emptyBytesPerTarget; await this.sleep(POLL_MS / 4)) {
      if (simulation.nowMs > deadlineMs) throw new InvariantError(`${used - this.emptyBytesPerTarget} bytes per target have leaked`);
    }
  }

  private async dataBytesPerTarget(): Promise<number> {
    const { tierStats, activeTargets } = await this.query();
    const { total = 0n, free = 0n } = tierStats[1] ?? {};
    return Number(total - free) / activeTargets;
  }

  private async problems(): Promise<string[]> {
    const { control, servers } = this.cluster;
    await this.returnDevices();
    const hadCommands = this.pendingCommands > 0;
    const { health, disabledTargets, disabledRanks, rebuild, transactions } = await this.query();
    await this.interruptRebuild(rebuild?.state === PoolRebuildStatus_State.BUSY);
    await this.undoRemovals(disabledRanks);
    const texts = health?.problems.map(({ text }) => text) ?? [];
    const isExpected = (text: string): boolean =>
      text.startsWith('warning') ||
      (this.mayHaveLostPlainData && text.startsWith(PLAIN_IS_LOST)) ||
      (this.isRestored && (text.includes(IS_LOST) || isLossInUnclean(text, texts)));
    return [
      ...texts.filter((text) => !isExpected(text)),
      ...(control.readyRanks().length < servers.length ? ['an engine has not joined'] : []),
      ...(hadCommands || this.pendingCommands > 0 ? ['a command has not returned'] : []),
      ...(disabledTargets > 0 ? [`ranks ${disabledRanks} are disabled`] : []),
      ...(health?.isDegraded ? [`the pool is degraded (rebuild state ${rebuild?.state})`] : []),
      ...(transactions?.count ? [`${transactions.count} transactions are in doubt`] : []),
    ];
  }

  private async interruptRebuild(isBusy: boolean): Promise<void> {
    if (this.rebuildCommand === 'start') {
      await this.call(MgmtMethod.POOL_REBUILD_START, PoolRebuildStartReq, {}, DaosResp);
      this.rebuildCommand = undefined;
    } else if (this.rebuildCommand === 'stop' && isBusy) {
      this.rebuildCommand = 'start';
      await this.attempt(MgmtMethod.POOL_REBUILD_STOP, PoolRebuildStopReq, {});
    }
  }

  private async attempt<Req>(method: number, type: MessageType<Req>, fields: object): Promise<void> {
    this.pendingCommands++;
    await this.call(method, type, fields, DaosResp).catch((error: unknown) => {
      if (!isDaosError(error)) throw error;
      this.cluster.log(`dmg: ${error.message}`);
    });
    this.pendingCommands--;
  }

  private call<Req, Resp extends { status: number }>(
    method: number,
    type: MessageType<Req>,
    fields: object,
    response: MessageType<Resp>,
  ): Promise<Resp> {
    const { control, settings, simulation } = this.cluster;
    const ranks = control.readyRanks();
    const tierBytes = settings.bytesPerTarget.map((bytes) => BigInt(bytes * settings.targets));
    const request = { id: POOL_UUID, svcRanks: control.poolService.ranks, tierBytes, ...fields };
    return this.callRank(ranks[simulation.random.below(ranks.length)] ?? 0, method, [type, request], response);
  }
}

/** A rebuild records the stripes that a restore could not reconcile. Only an unclean container may have any. */
function isLossInUnclean(problem: string, problems: readonly string[]): boolean {
  const label = /^container (\S+) has \d+ objects? with lost data/.exec(problem)?.[1];
  const unclean = problems.flatMap((text) => new RegExp(`^container (.+) ${IS_LOST}`).exec(text)?.[1]?.split(', ') ?? []);
  return label !== undefined && unclean.includes(label);
}

/** Each rank on a host of its own, as `poolMapBuild` takes it. */
function faultDomainsOf(ranks: readonly number[]): number[] {
  return [0, 2, 1, ranks.length, ...ranks.flatMap((rank) => [1, FIRST_NODE_ID + rank, 1]), ...ranks];
}
