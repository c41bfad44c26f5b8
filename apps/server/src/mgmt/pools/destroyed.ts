import { DaosError } from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import { Upkeep, errorMessage } from '@daos/gurt';
import { PoolDestroyReq, PoolDestroyResp } from '@daos/proto/mgmt/pool';

import type { ServerContext } from '../../context.js';
import { isCheckerEnabled } from '../../system/check_state.js';
import { isAvailable, isLeftOutOfGroup } from '../../system/member.js';
import type { PoolRecord } from '../../system/pool_record.js';
import { SystemOp, type SystemChange, type SystemState } from '../../system/system_state.js';

/**
 * A tombstone is an attribute with this prefix and the UUID of a destroyed pool. Its value lists the ranks that have yet to delete the
 * pool, separated by commas. Servers of all releases replicate attributes, and hide those that begin with `mgmt.`.
 */
const TOMBSTONE_PREFIX = 'mgmt.destroyed_pool.';
const DESTROY_TIMEOUT_MS = 4 * 60_000;
const RETRY_MS = 2000;

/** Deletes a pool's storage on the ranks that run, leaves a tombstone for the others, and removes its record. */
export async function removePool(context: ServerContext, pool: PoolRecord): Promise<void> {
  const db = context.ms.requireLeader();
  const { members } = db.state;
  const running = members.filter(isAvailable).map(({ rank }) => rank);
  // An interrupted extension may have left storage on a rank that the record does not list.
  const absent = members
    .filter((member) => !isAvailable(member) && (pool.ranks.includes(member.rank) || !isLeftOutOfGroup(member)))
    .map(({ rank }) => rank);
  await deleteOn(context, pool.uuid, running);
  if (absent.length > 0)
    await db.commit((state) =>
      tombstone(
        pool.uuid,
        absent.filter((rank) => state.memberByRank(rank)),
      ),
    );
  await db.removePool(pool.uuid);
}

/** DER_EXIST for the UUID of a tombstone: a returning rank would mistake one pool's storage for the other's. */
export function refuseDestroyedUuid(state: SystemState, uuid: string): void {
  const ranks = ranksOf(state, uuid.toLowerCase());
  if (ranks.length === 0) return;
  throw new DaosError('EXIST', `rank ${ranks.join(',')} has yet to delete the destroyed pool ${uuid}: start it, or use another UUID`);
}

/** Ranks that never return delete nothing. */
export function forgetInTombstones(state: SystemState, ranks: readonly number[]): SystemChange {
  const keys = [...state.attributes.keys()].filter((key) => key.startsWith(TOMBSTONE_PREFIX));
  const left = (key: string): number[] => ranksOf(state, key.slice(TOMBSTONE_PREFIX.length)).filter((rank) => !ranks.includes(rank));
  return { op: SystemOp.UPDATE_ATTRIBUTES, attributes: Object.fromEntries(keys.map((key) => [key, left(key).join(',')])) };
}

/**
 * Has returning ranks delete the pools that were destroyed while they were away. Only a tombstone causes that: a pool that the database
 * merely lacks may be missing from a restored backup, and is left to the checker.
 */
export class DestroyedPools extends Upkeep {
  private lastFailure = '';

  constructor(
    private readonly context: ServerContext,
    retryMs = RETRY_MS,
  ) {
    super(() => this.sweep(), { retryMs, onFailure: (error) => this.report(error) });
  }

  /** False: something is left to retry. */
  private async sweep(): Promise<boolean> {
    const { ms } = this.context;
    if (!ms.leads) return true;
    const { state } = ms.requireLeader();
    const keys = [...state.attributes.keys()].filter((key) => key.startsWith(TOMBSTONE_PREFIX));
    // A destruction that is under way may leave a tombstone for a rank that has just returned.
    let isDone = state.pools.every((pool) => pool.state === 'Ready');
    for (const key of keys) if (!(await this.sweepPool(key.slice(TOMBSTONE_PREFIX.length)))) isDone = false;
    return isDone;
  }

  private async sweepPool(uuid: string): Promise<boolean> {
    const { context } = this;
    const db = context.ms.requireLeader();
    if (isCheckerEnabled(db.state)) return true;
    const record = db.state.poolByUuid(uuid);
    if (record) {
      // The checker has restored the pool, or its destruction is not complete yet.
      if (record.state === 'Ready') await db.commit(() => tombstone(uuid, []));
      return true;
    }
    const returned = db.state.members.filter((member) => isAvailable(member) && ranksOf(db.state, uuid).includes(member.rank));
    const results = await Promise.allSettled(
      returned.map(async ({ rank }) => {
        await deleteOn(context, uuid, [rank]);
        await db.commit((state) =>
          tombstone(
            uuid,
            ranksOf(state, uuid).filter((other) => other !== rank),
          ),
        );
        context.log.notice(`rank ${rank} has deleted pool ${uuid}, which was destroyed while it was away`);
      }),
    );
    const failed = results.find((result) => result.status === 'rejected');
    if (failed) this.report(failed.reason);
    return !failed;
  }

  /** A rank accepts requests some time after it has joined, so a first failure is normal. */
  private report(error: unknown): void {
    const text = errorMessage(error);
    if (text !== this.lastFailure) this.context.log.info(`the deletion of a destroyed pool will be retried: ${text}`);
    this.lastFailure = text;
  }
}

async function deleteOn({ harness, config }: ServerContext, uuid: string, svcRanks: number[]): Promise<void> {
  const engine = await harness.readyClient();
  const request = { sys: config.systemName, id: uuid, force: true, svcRanks };
  await engine.call(MgmtMethod.POOL_DESTROY, PoolDestroyReq, request, PoolDestroyResp, { timeoutMs: DESTROY_TIMEOUT_MS });
}

function ranksOf({ attributes }: SystemState, uuid: string): number[] {
  return (
    attributes
      .get(TOMBSTONE_PREFIX + uuid)
      ?.split(',')
      .map(Number) ?? []
  );
}

/** Without ranks, it removes the tombstone. */
function tombstone(uuid: string, ranks: readonly number[]): SystemChange {
  return { op: SystemOp.UPDATE_ATTRIBUTES, attributes: { [TOMBSTONE_PREFIX + uuid]: ranks.join(',') } };
}
