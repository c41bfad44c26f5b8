import { isDaosError } from '@daos/common';
import { describeError } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { Upkeep } from '@daos/gurt';
import { PoolScrubReq, PoolScrubResp } from '@daos/proto/mgmt/pool';
import type { PoolReplaceResp } from '@daos/proto/mgmt/replace';
import { SystemRetireReq } from '@daos/proto/mgmt/retire';

import type { ServerContext } from '../../context.js';
import type { CallContext } from '../../grpc/chain.js';
import { voterCountOf } from '../../replica/voter_plan.js';
import { isCheckerEnabled } from '../../system/check_state.js';
import { isAvailable } from '../../system/member.js';
import type { PoolRecord } from '../../system/pool_record.js';
import { runningSuccession, storeSuccession, type Succession } from '../../system/succession.js';
import { forwardToPool } from '../pools/forward.js';
import { PoolLocks } from '../pools/locks.js';
import { retireRanks } from '../system_retire.js';
import { PoolSteps, nameOf, progressOf } from './pool_steps.js';

const ROUND_MS = 500;
/** A pool reverts a copy that fails, or that a change of either rank interrupts. */
const ATTEMPTS_MAX = 4;

/** In the leader's memory. `isBlocked`: it does not end without an administrator, or the return of a rank. */
export interface Progress {
  readonly detail: string;
  readonly isBlocked: boolean;
}

const BEGINNING: Progress = { detail: 'beginning', isBlocked: false };

/**
 * Drives the stored replacement on the leader. Each round derives its step from the pools, so any later leader completes it.
 *
 * 1. Each pool fills and verifies the successor, which then has the place of the rank.
 * 2. The pool services move their replicas.
 * 3. The rank is retired, and its server gives up its vote. Its storage stays as it is.
 */
export class Replacer {
  progress = BEGINNING;
  private readonly upkeep = new Upkeep(() => this.inTurn(() => this.round()), {
    retryMs: ROUND_MS,
    onFailure: (error) => (this.progress = { detail: describeError(error), isBlocked: false }),
  });
  private readonly stopping = new AbortController();
  private readonly call: CallContext = { path: '', peer: '', component: 'server', signal: this.stopping.signal, deadlineMs: Infinity };
  /** By pool. */
  private readonly attempts = new Map<string, number>();
  private tail: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly context: ServerContext,
    readonly locks = new PoolLocks(),
  ) {}

  /** After a step-up, or a command. */
  start(): void {
    this.attempts.clear();
    this.progress = BEGINNING;
    if (!this.stopping.signal.aborted) this.upkeep.start();
  }

  stop(): void {
    this.stopping.abort();
    void this.upkeep.stop();
  }

  /** Commands and rounds do not overlap. */
  inTurn<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.tail.then(work);
    this.tail = turn.catch(() => undefined);
    return turn;
  }

  /** False while something is left to do. */
  private async round(): Promise<boolean> {
    const { ms } = this.context;
    const state = ms.leads ? ms.requireLeader().state : undefined;
    const succession = state && runningSuccession(state);
    if (!succession) return true;
    const successor = state.memberByRank(succession.successor);
    if (isCheckerEnabled(state)) return this.waits('the checker is enabled');
    if (!successor || !isAvailable(successor)) {
      const remedy = `start it, or replace rank ${succession.ranks[0]} with another`;
      return this.waits(
        `rank ${succession.successor} is not running: ${remedy}`,
        successor?.state !== 'Stopped' && successor?.state !== 'Starting',
      );
    }
    const steps = new PoolSteps(this.context, this.locks, succession, this.call);
    const left = (await Promise.all(steps.pools.map((pool) => this.advance(steps, pool)))).filter((one) => one !== undefined);
    const blocked = left.filter(({ isBlocked }) => isBlocked);
    if (left.length > 0)
      return this.waits((blocked.length > 0 ? blocked : left).map(({ detail }) => detail).join('; '), blocked.length > 0);
    return this.release(succession, steps.pools);
  }

  /** Undefined when the pool does not need the rank. */
  private async advance(steps: PoolSteps, pool: PoolRecord): Promise<Progress | undefined> {
    const progress = (reply: PoolReplaceResp): Progress | undefined => {
      if (reply.state === 'done' || reply.state === 'absent') return undefined;
      return reply.state === 'refused' ? { detail: reply.detail, isBlocked: true } : { detail: progressOf(pool, reply), isBlocked: false };
    };
    try {
      const reply = await steps.ask(pool, 'query');
      if (reply.state === 'placed' || reply.state === 'waiting') return progress(await steps.ask(pool, 'advance'));
      if (reply.state !== 'ready') return progress(reply);
      const attempts = this.attempts.get(pool.uuid) ?? 0;
      if (attempts >= ATTEMPTS_MAX) {
        const cause = reply.detail || 'a rank has failed or returned each time';
        return {
          detail: `pool ${nameOf(pool)} has given up ${attempts} attempts (${cause}): remove the cause, and repeat the command`,
          isBlocked: true,
        };
      }
      await steps.checkRoom([pool]);
      const begun = await steps.begin(pool);
      if (begun.state === 'filling') this.attempts.set(pool.uuid, attempts + 1);
      return progress(begun);
    } catch (error) {
      return { detail: `pool ${nameOf(pool)}: ${describeError(error)}`, isBlocked: isDaosError(error, 'NOSPACE', 'NVME_IO') };
    }
  }

  private async release(succession: Succession, pools: readonly PoolRecord[]): Promise<boolean> {
    const { context, locks, call } = this;
    const { ms, log } = context;
    const ranks = succession.ranks.join(',');
    this.waits(`retiring rank ${ranks}`);
    const { vacatedHosts } = await retireRanks(context, locks)(SystemRetireReq.fromPartial({ ranks }), call);
    if (this.areVotersMoving(vacatedHosts)) return this.waits('the system database is moving');
    const notes = vacatedHosts
      .filter((host) => ms.voterAddresses.includes(host))
      .map((host) => `${host} holds a replica of the system database: replace it in mgmt_svc_replicas before you remove that server`);
    const losses = (await Promise.all(pools.map((pool) => this.lossIn(pool)))).flat();
    await ms.requireLeader().commit(() => storeSuccession({ ...succession, result: { losses, notes } }));
    log.notice(`rank ${succession.successor} has replaced rank ${ranks}`);
    return true;
  }

  /** With `mgmt_svc_voters`, the votes leave vacated servers, and the successor's server gets one that is free. */
  private areVotersMoving(vacated: readonly string[]): boolean {
    const { ms, config } = this.context;
    if (!config.voterTarget) return false;
    const servers = new Set(
      ms
        .requireLeader()
        .state.members.filter(isAvailable)
        .map(({ address }) => address),
    ).size;
    const wanted = voterCountOf(config.voterTarget, servers);
    return ms.voterAddresses.length < wanted || ms.voterAddresses.some((address) => vacated.includes(address));
  }

  private async lossIn(pool: PoolRecord): Promise<string[]> {
    const query = forwardToPool(this.context, MgmtMethod.POOL_SCRUB, PoolScrubReq, PoolScrubResp);
    const { objects } = await query(PoolScrubReq.fromPartial({ id: pool.uuid }), this.call);
    const [lost] = objects.filter(({ state }) => state === 'lost');
    return lost
      ? [
          `pool ${nameOf(pool)} has data without an intact copy: see daos container list-damage ${nameOf(pool)} ${lost.label || lost.container}`,
        ]
      : [];
  }

  private waits(detail: string, isBlocked = false): false {
    this.progress = { detail, isBlocked };
    return false;
  }
}
