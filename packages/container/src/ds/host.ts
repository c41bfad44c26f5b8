import { TAG_SYSTEM, type RpcDef } from '@daos/cart';
import {
  DaosError,
  isDaosError,
  Retry,
  pause,
  type Epoch,
  type EpochRange,
  type PoolTarget,
  type RetryClock,
  type Uuid,
} from '@daos/common';
import { getLogger, systemClock } from '@daos/gurt';
import type { PoolSystem } from '@daos/pool/ds';
import { deviceUnder, faultyDevicesOf } from '@daos/pool/internal';

import {
  CONT_TGT_CLOSE,
  CONT_TGT_DISCARD,
  CONT_TGT_OPEN,
  CONT_TGT_REMOVE,
  CONT_TGT_QUIESCE,
  CONT_TGT_REWRITE,
  CONT_TGT_SNAPSHOT_DELETED,
  CONT_TGT_SNAPSHOT_NOTIFY,
  CONT_TGT_SPACE,
  CONT_TGT_STATUS,
} from '../rpc.js';
import type { ContGrant, ContServiceHost, RevokeOptions } from './cont_service.js';
import { sumReports, type UsageReport, type UsageRequest } from './quota/reports.js';

const RANK_TIMEOUT_MS = 15_000;
/** How long an open or a close waits for a rank. It locks the service meanwhile, so every other client waits too. */
const NOTICE_WAIT_MS = 500;
const log = getLogger('cont');

/**
 * Reaches all engines of a pool, each by one RPC to its system xstream. Engines that are away hold up nobody: they find out by
 * themselves when they are back, or are told.
 */
export class ContRanks implements ContServiceHost {
  /** By rank, the notice that it has not acknowledged in time, until that RPC ends. */
  private readonly overdue = new Map<number, Promise<unknown>>();

  constructor(
    private readonly system: PoolSystem,
    private readonly clock: RetryClock = systemClock,
  ) {}

  async grant(ranks: readonly number[], grant: ContGrant): Promise<void> {
    try {
      // one that comes back asks for the handles that it is shown
      await this.allPresent(this.alive(ranks), (rank) => this.notify(rank, CONT_TGT_OPEN, grant));
    } catch (error) {
      await this.revoke(ranks, grant.pool, [grant.handle], { isVoluntary: true });
      throw error;
    }
  }

  async revoke(ranks: readonly number[], pool: Uuid, handles: readonly Uuid[], { isVoluntary = false }: RevokeOptions = {}): Promise<void> {
    const input = { pool, handles };
    const send = (rank: number) => (isVoluntary ? this.notify(rank, CONT_TGT_CLOSE, input) : this.one(rank, CONT_TGT_CLOSE, input));
    await this.tell(ranks, send, `that ${handles.length} container handles are closed`);
  }

  async snapshotTaken(ranks: readonly number[], pool: Uuid, container: Uuid, epoch: Epoch): Promise<void> {
    // one that comes back writes at later epochs only
    await this.allPresent(ranks, (rank) => this.one(rank, CONT_TGT_SNAPSHOT_NOTIFY, { pool, container, epoch }));
  }

  async rewriteChanging(ranks: readonly number[], pool: Uuid, container: Uuid): Promise<void> {
    await this.allPresent(ranks, (rank) => this.one(rank, CONT_TGT_REWRITE, { pool, container }));
  }

  async quiesce({ rank, index }: PoolTarget, pool: Uuid, container: Uuid): Promise<void> {
    await this.one(rank, CONT_TGT_QUIESCE, { pool, container, targets: [index] }).catch(undoFailure(rank));
  }

  async discard({ rank, index: target }: PoolTarget, pool: Uuid, container: Uuid, range: EpochRange): Promise<boolean> {
    return (await this.one(rank, CONT_TGT_DISCARD, { pool, container, target, ...range }).catch(undoFailure(rank))).isDone;
  }

  async faultyTargets(targets: readonly PoolTarget[]): Promise<PoolTarget[]> {
    const devices = await faultyDevicesOf(this.system, [...new Set(targets.map(({ rank }) => rank))]);
    return targets.filter((target) => deviceUnder(devices, target));
  }

  async statusChanged(ranks: readonly number[], pool: Uuid, container: Uuid, isUnclean: boolean): Promise<void> {
    await this.tell(ranks, (rank) => this.one(rank, CONT_TGT_STATUS, { pool, container, isUnclean }), "of a container's health status");
  }

  async snapshotDeleted(ranks: readonly number[], pool: Uuid, container: Uuid): Promise<void> {
    await this.tell(ranks, (rank) => this.one(rank, CONT_TGT_SNAPSHOT_DELETED, { pool, container }), 'that a snapshot was deleted');
  }

  async destroy(ranks: readonly number[], pool: Uuid, container: Uuid): Promise<number[]> {
    const alive = this.alive(ranks);
    const input = { pool, container };
    const partial: number[] = [];
    const left = await this.allPresent(alive, async (rank) => {
      const { isPartial } = await this.one(rank, CONT_TGT_REMOVE, input);
      if (isPartial) partial.push(rank);
    });
    return ranks.filter((rank) => !alive.includes(rank) || left.includes(rank) || partial.includes(rank));
  }

  async usage(targets: ReadonlyMap<number, readonly number[]>, request: Omit<UsageRequest, 'targets'>): Promise<UsageReport[]> {
    const reports: (readonly UsageReport[])[] = [];
    await this.allPresent(this.alive([...targets.keys()]), async (rank) => {
      const input = { ...request, targets: targets.get(rank) ?? [] };
      const { usages } = await this.one(rank, CONT_TGT_SPACE, input);
      reports.push(usages);
    });
    return sumReports(reports, request.containers.length);
  }

  /** Not for snapshots: a rank that is dead but still in the group may only be paused, and then completes its writes. */
  private alive(ranks: readonly number[]): number[] {
    return ranks.filter((rank) => rank === this.system.xs.engine.rank || this.system.isAlive(rank));
  }

  /** Ranks that cannot be told are logged. */
  private async tell(ranks: readonly number[], send: (rank: number) => Promise<unknown>, what: string): Promise<void> {
    const answers = await Promise.allSettled(ranks.map(send));
    answers.forEach((answer, i) => {
      if (answer.status === 'rejected') log.warn(`cannot notify rank ${ranks[i]} ${what}: ${String(answer.reason)}`);
    });
  }

  /**
   * Waits for all that are members of the system. Returns the ranks that are not, or went before they answered; throws the
   * first failure of one that stayed.
   */
  private async allPresent(ranks: readonly number[], call: (rank: number) => Promise<unknown>): Promise<number[]> {
    const { xs } = this.system;
    const isPresent = (rank: number): boolean => rank === xs.engine.rank || xs.group.has(rank);
    const asked = ranks.filter(isPresent);
    const answers = await Promise.allSettled(asked.map(call));
    const done = new Set(asked);
    answers.forEach((answer, i) => {
      if (answer.status === 'fulfilled') return;
      const rank = asked[i] as number;
      if (isPresent(rank)) throw named(rank, asOutage(answer.reason));
      done.delete(rank);
    });
    return ranks.filter((rank) => !done.has(rank));
  }

  /**
   * Sends what a rank can do without, and throws only a refusal that comes in time. A silent rank is waited for once, briefly; it gets
   * the notices in order when it resumes.
   */
  private async notify<Req, Rep>(rank: number, rpc: RpcDef<Req, Rep>, input: Req): Promise<void> {
    const ended = new AbortController();
    const sent = this.one(rank, rpc, input)
      .then(
        () => undefined,
        (error: unknown) => (Retry.isSilent(error) ? undefined : { error }),
      )
      .finally(() => {
        ended.abort();
        if (this.overdue.get(rank) === sent) this.overdue.delete(rank);
      });
    if (rank !== this.system.xs.engine.rank) {
      if (this.overdue.has(rank)) return;
      await pause(NOTICE_WAIT_MS, ended.signal, this.clock);
      if (!ended.signal.aborted) return void this.overdue.set(rank, sent);
    }
    const refusal = await sent;
    if (refusal) throw refusal.error;
  }

  private async one<Req, Rep>(rank: number, rpc: RpcDef<Req, Rep>, input: Req): Promise<Rep> {
    return (await this.system.caller.call({ rank, tag: TAG_SYSTEM }, rpc, input, { timeoutMs: RANK_TIMEOUT_MS })).output;
  }
}

function undoFailure(rank: number): (error: unknown) => never {
  return (error) => {
    throw named(rank, error);
  };
}

/** A target whose disk fails is about to be excluded or to recover. Clients wait for that as they do for a rank that is down. */
function asOutage(reason: unknown): unknown {
  return isDaosError(reason, 'NVME_IO') ? new DaosError('UNREACH', reason.detail, { cause: reason }) : reason;
}

function named(rank: number, reason: unknown): unknown {
  if (!(reason instanceof DaosError)) return reason;
  return new DaosError(reason.der, `rank ${rank}: ${reason.detail}`, { cause: reason });
}
