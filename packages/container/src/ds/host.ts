import { TAG_SYSTEM, type RpcDef } from '@daos/cart';
import { DaosError, type Epoch, type Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import type { PoolSystem } from '@daos/pool/ds';

import {
  CONT_TGT_CLOSE,
  CONT_TGT_DESTROY,
  CONT_TGT_OPEN,
  CONT_TGT_SNAPSHOT_DELETED,
  CONT_TGT_SNAPSHOT_NOTIFY,
  CONT_TGT_STATUS,
  CONT_TGT_USAGE,
} from '../rpc.js';
import type { ContGrant, ContServiceHost } from './cont_service.js';
import { sumBounds, type UsageBounds, type UsageRequest } from './quota/bounds.js';

const RANK_TIMEOUT_MS = 15_000;
const log = getLogger('cont');

/**
 * Reaches all engines of a pool, each by one RPC to its system xstream. Engines that are away hold up nobody: they find out by
 * themselves when they are back, or are told.
 */
export class ContRanks implements ContServiceHost {
  constructor(private readonly system: PoolSystem) {}

  async grant(ranks: readonly number[], grant: ContGrant): Promise<void> {
    try {
      // one that comes back asks for the handles that it is shown
      await this.allPresent(this.alive(ranks), (rank) => this.one(rank, CONT_TGT_OPEN, grant));
    } catch (error) {
      await this.revoke(ranks, grant.pool, [grant.handle]);
      throw error;
    }
  }

  async revoke(ranks: readonly number[], pool: Uuid, handles: readonly Uuid[]): Promise<void> {
    await this.tell(ranks, CONT_TGT_CLOSE, { pool, handles }, `that ${handles.length} container handles are closed`);
  }

  async snapshotTaken(ranks: readonly number[], pool: Uuid, container: Uuid, epoch: Epoch): Promise<void> {
    // one that comes back writes at later epochs only
    await this.allPresent(ranks, (rank) => this.one(rank, CONT_TGT_SNAPSHOT_NOTIFY, { pool, container, epoch }));
  }

  async statusChanged(ranks: readonly number[], pool: Uuid, container: Uuid, isUnclean: boolean): Promise<void> {
    await this.tell(ranks, CONT_TGT_STATUS, { pool, container, isUnclean }, "of a container's health status");
  }

  async snapshotDeleted(ranks: readonly number[], pool: Uuid, container: Uuid): Promise<void> {
    await this.tell(ranks, CONT_TGT_SNAPSHOT_DELETED, { pool, container }, 'that a snapshot was deleted');
  }

  async destroy(ranks: readonly number[], pool: Uuid, container: Uuid): Promise<number[]> {
    const alive = this.alive(ranks);
    const left = await this.allPresent(alive, (rank) => this.one(rank, CONT_TGT_DESTROY, { pool, container }));
    return ranks.filter((rank) => !alive.includes(rank) || left.includes(rank));
  }

  async usage(targets: ReadonlyMap<number, readonly number[]>, request: Omit<UsageRequest, 'targets'>): Promise<UsageBounds[]> {
    const reports: (readonly UsageBounds[])[] = [];
    await this.allPresent(this.alive([...targets.keys()]), async (rank) => {
      reports.push((await this.one(rank, CONT_TGT_USAGE, { ...request, targets: targets.get(rank) ?? [] })).usages);
    });
    return sumBounds(reports, request.containers.length);
  }

  /** Not for snapshots: a rank that is dead but still in the group may only be paused, and then completes its writes. */
  private alive(ranks: readonly number[]): number[] {
    return ranks.filter((rank) => rank === this.system.xs.engine.rank || this.system.isAlive(rank));
  }

  /** Ranks that cannot be told are logged. */
  private async tell<Req, Rep>(ranks: readonly number[], rpc: RpcDef<Req, Rep>, input: Req, what: string): Promise<void> {
    const answers = await Promise.allSettled(ranks.map((rank) => this.one(rank, rpc, input)));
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
      if (isPresent(rank)) throw named(rank, answer.reason);
      done.delete(rank);
    });
    return ranks.filter((rank) => !done.has(rank));
  }

  private async one<Req, Rep>(rank: number, rpc: RpcDef<Req, Rep>, input: Req): Promise<Rep> {
    return (await this.system.caller.call({ rank, tag: TAG_SYSTEM }, rpc, input, { timeoutMs: RANK_TIMEOUT_MS })).output;
  }
}

function named(rank: number, reason: unknown): unknown {
  if (!(reason instanceof DaosError)) return reason;
  return new DaosError(reason.der, `rank ${rank}: ${reason.detail}`, { cause: reason });
}
