import { isDaosError, pause, retrying } from '@daos/common';
import {
  ControlClient,
  FAULT_ROLLED_BACK,
  formatBytes,
  getAttachInfo,
  isFault,
  loadControlConfig,
  poolDrain,
  poolExclude,
  poolExtend,
  poolList,
  poolQuery,
  poolQueryTargets,
  poolReintegrate,
  poolScrub,
  poolScrubWait,
  scrubProblem,
  storageFormat,
  storageScan,
  systemCheckDisable,
  systemCheckEnable,
  systemCheckQuery,
  systemCheckStart,
  systemExclude,
  systemQuery,
  systemStart,
  systemStop,
  targetStateName,
  type PoolInfo,
} from '@daos/control';
import { CheckFlag, CheckInstStatus } from '@daos/proto/chk/chk';
import type { PoolRanksResp, SystemMember } from '@daos/proto/mgmt/system';

import { checkFormatted } from '../administrator.js';
import { faultDomainOf } from './layout.js';

const POLL_MS = 100;
const REBUILD_POLL_MS = 500;
const QUERY = { timeoutMs: 1_000 };
/** For a step that moves no data. */
const STEP = { timeoutMs: 180_000 };
/** A pool refuses a change while it elects a leader, or ends the previous one. */
const CHANGE = { pauses: { nextMs: () => 1_000 }, timeoutMs: 60_000 };

/** A query counts a rank as enabled while it is still being filled. */
export interface DiskPool extends PoolInfo {
  readonly fillingRanks?: readonly number[];
}

/** The procedures of the runbook, for the ranks of disks. Each can be repeated after an interruption. */
export class Ranks implements Disposable {
  private constructor(
    readonly client: ControlClient,
    private readonly signal: AbortSignal,
  ) {}

  static async connect(controlConfig: string, signal: AbortSignal): Promise<Ranks> {
    return new Ranks(new ControlClient(await loadControlConfig(controlConfig), { signal }), signal);
  }

  /** The members of these slots; none while the management service does not respond. */
  async peek(slots: readonly number[]): Promise<(SystemMember | undefined)[]> {
    const found = await systemQuery(this.client, { failOnUnavailable: true }, QUERY).catch((error: unknown) => {
      if (isFault(error, FAULT_ROLLED_BACK)) throw error;
      return undefined;
    });
    return slots.map((slot) => memberIn(found?.members ?? [], slot));
  }

  async rankOf(slot: number): Promise<number | undefined> {
    return memberIn((await systemQuery(this.client, {}, STEP)).members, slot)?.rank;
  }

  async until(what: string, isReached: () => Promise<boolean>): Promise<void> {
    const deadlineMs = performance.now() + STEP.timeoutMs;
    while (!(await isReached())) {
      if (performance.now() > deadlineMs) throw new Error(`gave up waiting for ${what} after ${STEP.timeoutMs / 1000} s`);
      await pause(POLL_MS, this.signal);
      this.signal.throwIfAborted();
    }
  }

  /** With `rank`, the engine takes over that one. */
  async format(slots: readonly number[], rank?: number): Promise<void> {
    const { client } = this;
    const hosts = client.config.hostlist.filter((_, slot) => slots.includes(slot));
    await this.until('daos_server to start', async () => (await storageScan(client, { hosts })).answers.length === hosts.length);
    if (rank !== undefined) await systemExclude(client, { ranks: String(rank), clear: true });
    checkFormatted(await storageFormat(client, { hosts, replace: rank !== undefined }));
  }

  async query(pool: string): Promise<DiskPool> {
    return this.withFilling(await poolQuery(this.client, pool, ['space', 'rebuild', 'disabled_engines', 'dead_engines'], STEP));
  }

  async withFilling(pool: PoolInfo): Promise<DiskPool> {
    const { members } = await systemQuery(this.client, {}, STEP);
    const ranks = members.map(({ rank }) => rank).filter((rank) => !pool.disabledRanks?.has(rank) && !pool.deadRanks?.has(rank));
    const states = await Promise.all(ranks.map((rank) => this.stateOf(pool.uuid, rank)));
    return { ...pool, fillingRanks: ranks.filter((_, index) => states[index] === 'up') };
  }

  /** Fails if a pool would lose data. */
  async exclude(rank: number): Promise<void> {
    for (const pool of await this.poolsOn(rank)) await this.change(() => poolExclude(this.client, pool, { ranks: [rank] }, STEP));
  }

  /** Has all pools repair their copies. Throws if one of the disks may then have data that the others lack. */
  async verify(onProgress: (text: string) => void): Promise<void> {
    const { client } = this;
    for (const pool of await this.pools()) {
      // One that is running may have passed what has gone bad since.
      if ((await poolScrub(client, pool, 'query', STEP)).run?.state === 'running')
        await poolScrub(client, pool, 'stop', STEP).catch(() => undefined);
      await poolScrub(client, pool, 'start', STEP);
      const status = await poolScrubWait(client, pool, (line) => onProgress(`pool ${pool}: ${line}`), this.signal);
      // What has no intact copy on any disk is not made worse.
      const problem = scrubProblem({ ...status, objects: status.objects.filter(({ state }) => state !== 'lost') }, pool);
      if (problem !== undefined) throw new Error(`the disk may have the only good copy of some data, and stays: ${problem}`);
    }
  }

  /** Why a refill is no success, if some data has no intact copy. */
  async losses(): Promise<string | undefined> {
    for (const pool of await this.pools()) {
      const status = await poolScrub(this.client, pool, 'query', STEP).catch(() => undefined);
      if (status?.objects[0]?.state === 'lost') return scrubProblem(status, pool);
    }
    return undefined;
  }

  /** Forced: a disk is drained for its replacement, which restores the redundancy. */
  async drain(rank: number, onProgress: (text: string) => void): Promise<void> {
    for (const pool of await this.poolsOn(rank)) {
      if ((await this.stateOf(pool, rank)) === 'up_in')
        await this.change(() => poolDrain(this.client, pool, { ranks: [rank], force: true }, STEP));
      await this.follow(pool, rank, { during: 'drain', after: ['down', 'down_out'] }, onProgress);
    }
  }

  /** Gives a rank its share of the pools that know it, and of the pool `extended`. */
  async fill(rank: number, extended: string, onProgress: (text: string) => void): Promise<void> {
    for (const pool of new Set([extended, ...(await this.poolsOn(rank))])) {
      const state = (await this.stateOf(pool, rank)) ?? 'new';
      if (state === 'new') await poolExtend(this.client, pool, [rank], STEP);
      else if (state.startsWith('down')) await this.change(() => poolReintegrate(this.client, pool, { ranks: [rank] }, STEP));
      await this.follow(pool, rank, { during: 'up', after: ['up_in'] }, onProgress);
    }
  }

  /** Waits until both services have so many replicas. */
  untilReplicated(pool: string, count: number): Promise<void> {
    return this.until('the replicas of the services', async () => {
      const [{ msRanks }, info] = await Promise.all([
        getAttachInfo(this.client, { allRanks: true }),
        poolQuery(this.client, pool, ['rebuild', 'disabled_engines', 'dead_engines'], { ...STEP, health: true }),
      ]);
      return Math.min(msRanks.length, serviceReplicas(info)) >= count;
    });
  }

  /** After `daos_server ms recover`: restores the pool services from their replicas in one slot, and excludes all other ranks. */
  async restoreServices(slot: number): Promise<void> {
    const { client } = this;
    const { members } = await systemQuery(client, {}, STEP);
    const lost = members.filter((member) => member !== memberIn(members, slot)).map(({ rank }) => rank);
    if (memberIn(members, slot)?.state === 'checkerstarted') await systemCheckDisable(client);
    await systemExclude(client, { ranks: lost.join(',') });
    await systemStop(client, { force: true, ignoreAdminExcluded: true });
    await systemCheckEnable(client);
    await systemCheckStart(client, { flags: CheckFlag.CF_RESET });
    await this.until('the checker', async () => (await systemCheckQuery(client)).insStatus !== CheckInstStatus.CIS_RUNNING);
    const { insStatus, reports } = await systemCheckQuery(client);
    if (insStatus !== CheckInstStatus.CIS_COMPLETED) throw new Error(`the checker failed: ${reports.map(({ msg }) => msg).join('; ')}`);
    await systemCheckDisable(client);
    await systemStart(client, { ignoreAdminExcluded: true });
    for (const rank of lost) await this.exclude(rank);
  }

  [Symbol.dispose](): void {
    this.client[Symbol.dispose]();
  }

  private async pools(): Promise<string[]> {
    return (await poolList(this.client, { noQuery: true }, STEP)).pools.map(({ label, uuid }) => label || uuid);
  }

  private async poolsOn(rank: number): Promise<string[]> {
    const pools = await this.pools();
    const states = await Promise.all(pools.map((pool) => this.stateOf(pool, rank)));
    return pools.filter((_, index) => (states[index] ?? 'new') !== 'new');
  }

  /** The targets of a disk change together. Undefined if the pool lacks the rank. */
  private async stateOf(pool: string, rank: number): Promise<string | undefined> {
    try {
      const [target] = (await poolQueryTargets(this.client, pool, { rank, targets: [0] }, STEP)).infos;
      return target && targetStateName(target.state);
    } catch (error) {
      if (!isDaosError(error, 'NONEXIST')) throw error;
      return undefined;
    }
  }

  private change(request: () => Promise<PoolRanksResp>): Promise<void> {
    return retrying({ ...CHANGE, signal: this.signal, mayPass: (error) => !/DER_(RF|INVAL|NOSPACE)/.test(String(error)) }, async () => {
      const failed = (await request()).results.find(({ errored }) => errored);
      if (failed) throw new Error(failed.msg);
    });
  }

  /** It takes as long as the data does; the pool reverts a movement that fails. */
  private async follow(
    pool: string,
    rank: number,
    states: { readonly during: string; readonly after: readonly string[] },
    onProgress: (text: string) => void,
  ): Promise<void> {
    for (;;) {
      const state = (await this.stateOf(pool, rank)) ?? 'new';
      const { rebuild } = await poolQuery(this.client, pool, ['rebuild'], STEP);
      const { objects = 0n, totalObjects = 0n, bytes = 0n, failure = `rank ${rank} is ${state}` } = rebuild ?? {};
      const isDone = states.after.includes(state);
      if (!isDone && state !== states.during) throw new Error(`the rebuild of pool ${pool} has failed: ${failure}`);
      if (isDone || (rebuild?.state === 'busy' && totalObjects > 0n))
        onProgress(`pool ${pool}: ${objects} of ${totalObjects} objects, ${formatBytes(bytes)} copied`);
      if (isDone) return;
      await pause(REBUILD_POLL_MS, this.signal);
    }
  }
}

/** A rank with a new disk stays a member of the pool service for a while, without a replica. An absent rank is taken to have its own. */
function serviceReplicas({ serviceRanks, health, disabledRanks, deadRanks }: PoolInfo): number {
  if (!health) return 0;
  const quorum = Math.floor(serviceRanks.length / 2) + 1;
  const absent = serviceRanks.filter((rank) => disabledRanks?.has(rank) || deadRanks?.has(rank));
  return Math.min(serviceRanks.length, quorum + health.serviceFailures + absent.length);
}

function memberIn(members: readonly SystemMember[], slot: number): SystemMember | undefined {
  return members.find(({ faultDomain }) => faultDomain === faultDomainOf(slot));
}
