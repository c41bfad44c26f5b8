import { targetTag, type RpcDef } from '@daos/cart';
import { DaosError, Retry, isDaosError, type PoolTarget } from '@daos/common';
import { orEarlier } from '@daos/common/internal';
import { assert } from '@daos/gurt';

import { REBUILD_ADDS, REBUILD_ANNOUNCE, REBUILD_LIST, type MissingShardMessage } from '../../rpc.js';
import type { RunContext } from './run_context.js';
import type { ListPage } from './source_lists.js';

const TIMEOUT_MS = 10_000;

/** Resolves when a destination knows that this target has a work list for it. */
export async function announceList(context: RunContext, destinationId: number): Promise<void> {
  const { pool, run } = context.settings;
  await callTarget(context, destinationId, REBUILD_ANNOUNCE, { pool, run, sourceId: ownTarget(context).id });
}

/** Reads a page of the work list that a source has for this target. */
export async function readList(context: RunContext, sourceId: number, from: number): Promise<ListPage<MissingShardMessage>> {
  const { pool, run, map } = context.settings;
  const own = map.targetOf(context.self.rank, context.self.target);
  if (!own) return { shards: [], isEnd: true };
  return callTarget(context, sourceId, REBUILD_LIST, { pool, run, targetId: own.id, from: BigInt(from) });
}

/** See `REBUILD_ADDS`. False for an engine of 0.7.0. */
export function addsToLostGroups(context: RunContext, destinationId: number): Promise<boolean> {
  const asking = callTarget(context, destinationId, REBUILD_ADDS, {});
  return orEarlier(
    asking.then(() => true),
    () => false,
  );
}

/** Retries while the target is unreachable, or has not started the run. */
async function callTarget<Req, Rep>(context: RunContext, targetId: number, rpc: RpcDef<Req, Rep>, input: Req): Promise<Rep> {
  const { xs, settings, signal } = context;
  const target = settings.map.targetById(targetId);
  if (!target) throw new DaosError('PROTO', `target ${targetId} is not in pool ${settings.pool}`);
  const to = { rank: target.rank, tag: targetTag(target.index) };
  const retry = context.patience((error) => Retry.isSilent(error) || isDaosError(error, 'NONEXIST'));
  for (;;) {
    context.checkRunning();
    try {
      return (await xs.cart.call(to, rpc, input, { timeoutMs: TIMEOUT_MS, signal })).output;
    } catch (error) {
      context.checkRunning();
      await retry(error);
    }
  }
}

function ownTarget({ settings, self }: RunContext): PoolTarget {
  const own = settings.map.targetOf(self.rank, self.target);
  assert(own !== undefined, 'only targets of the pool scan');
  return own;
}
