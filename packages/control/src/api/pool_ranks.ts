import { unaryMethod, type UnaryMethod } from '@daos/proto';
import {
  PoolDrainReq,
  PoolDrainResp,
  PoolExcludeReq,
  PoolExcludeResp,
  PoolExtendReq,
  PoolExtendResp,
  PoolRebuildStartReq,
  PoolRebuildStopReq,
  PoolReintReq,
  PoolReintResp,
  PoolUpgradeReq,
} from '@daos/proto/mgmt/pool';
import { DaosResp } from '@daos/proto/mgmt/svc';
import type { PoolRanksResp } from '@daos/proto/mgmt/system';
import { RankResult } from '@daos/proto/shared/ranks';

import { describeError } from '../text/error_text.js';
import type { ControlClient, ControlOptions } from './control_client.js';
import { canRetryPool } from './pool.js';

const POOL_EXCLUDE = unaryMethod('/mgmt.MgmtSvc/PoolExclude', PoolExcludeReq, PoolExcludeResp);
const POOL_DRAIN = unaryMethod('/mgmt.MgmtSvc/PoolDrain', PoolDrainReq, PoolDrainResp);
const POOL_REINTEGRATE = unaryMethod('/mgmt.MgmtSvc/PoolReintegrate', PoolReintReq, PoolReintResp);
const POOL_EXTEND = unaryMethod('/mgmt.MgmtSvc/PoolExtend', PoolExtendReq, PoolExtendResp);
const POOL_UPGRADE = unaryMethod('/mgmt.MgmtSvc/PoolUpgrade', PoolUpgradeReq, DaosResp);
const POOL_REBUILD_START = unaryMethod('/mgmt.MgmtSvc/PoolRebuildStart', PoolRebuildStartReq, DaosResp);
const POOL_REBUILD_STOP = unaryMethod('/mgmt.MgmtSvc/PoolRebuildStop', PoolRebuildStopReq, DaosResp);

/** Ranks of a pool, or only these targets on each of them. */
export interface PoolRanksParams {
  readonly ranks: readonly number[];
  readonly targets?: readonly number[] | undefined;
}

/** Takes ranks out of use at once. `force`: even when data is lost by it. */
export async function poolExclude(
  client: ControlClient,
  pool: string,
  params: PoolRanksParams & { force?: boolean },
  options: ControlOptions = {},
): Promise<PoolRanksResp> {
  return onEachRank(
    client,
    pool,
    params,
    { name: 'PoolExcludeReq', method: POOL_EXCLUDE, type: PoolExcludeReq, fields: { force: params.force } },
    options,
  );
}

/**
 * Takes ranks out of use in order: they serve until their data is elsewhere. All fail with DER_RF if that would lower the redundancy of
 * stored data, unless `force` is set.
 */
export async function poolDrain(
  client: ControlClient,
  pool: string,
  params: PoolRanksParams & { force?: boolean },
  options: ControlOptions = {},
): Promise<PoolRanksResp> {
  const fields = { force: params.force, allRanks: [...params.ranks] };
  return onEachRank(client, pool, params, { name: 'PoolDrainReq', method: POOL_DRAIN, type: PoolDrainReq, fields }, options);
}

/** Takes ranks into use again that were excluded or drained. */
export async function poolReintegrate(
  client: ControlClient,
  pool: string,
  params: PoolRanksParams,
  options: ControlOptions = {},
): Promise<PoolRanksResp> {
  return onEachRank(client, pool, params, { name: 'PoolReintReq', method: POOL_REINTEGRATE, type: PoolReintReq }, options);
}

interface RankRequest<Req, Resp> {
  readonly name: string;
  readonly method: UnaryMethod<Req, Resp>;
  readonly type: { fromPartial(fields: object): Req };
  /** Those that only this type of request has. */
  readonly fields?: object;
}

/** One rank after another: the pool's service changes its map once for each. A failure of one does not stop the rest. */
async function onEachRank<Req, Resp>(
  client: ControlClient,
  pool: string,
  { ranks, targets = [] }: PoolRanksParams,
  { name, method, type, fields }: RankRequest<Req, Resp>,
  options: ControlOptions,
): Promise<PoolRanksResp> {
  const results: RankResult[] = [];
  for (const rank of ranks) {
    const message = type.fromPartial({
      sys: client.sys,
      id: pool,
      rank,
      targetIdx: [...targets],
      ...fields,
    });
    try {
      await client.callMs(name, method, message, { ...options, canRetry: canRetryPool });
      results.push(RankResult.fromPartial({ rank }));
    } catch (error) {
      options.signal?.throwIfAborted();
      results.push(RankResult.fromPartial({ rank, errored: true, msg: describeError(error) }));
    }
  }
  return { id: pool, results };
}

/** Adds ranks to a pool, with as much storage on each as the pool has on the others. */
export async function poolExtend(
  client: ControlClient,
  pool: string,
  ranks: readonly number[],
  options: ControlOptions = {},
): Promise<void> {
  const message = PoolExtendReq.fromPartial({ sys: client.sys, id: pool, ranks: [...ranks] });
  await client.callMs('PoolExtendReq', POOL_EXTEND, message, { ...options, canRetry: canRetryPool });
}

/** Brings a pool that an older release made to the layout of this one. */
export async function poolUpgrade(client: ControlClient, pool: string, options: ControlOptions = {}): Promise<void> {
  const message = PoolUpgradeReq.fromPartial({ sys: client.sys, id: pool });
  await client.callMs('PoolUpgradeReq', POOL_UPGRADE, message, { ...options, canRetry: canRetryPool });
}

export async function poolRebuildStart(client: ControlClient, pool: string, options: ControlOptions = {}): Promise<void> {
  const message = PoolRebuildStartReq.fromPartial({ sys: client.sys, id: pool });
  await client.callMs('PoolRebuildStartReq', POOL_REBUILD_START, message, { ...options, canRetry: canRetryPool });
}

/** DER_NONEXIST when there is none, DER_BUSY when it is about to end. */
export async function poolRebuildStop(
  client: ControlClient,
  pool: string,
  params: { force?: boolean } = {},
  options: ControlOptions = {},
): Promise<void> {
  const message = PoolRebuildStopReq.fromPartial({ sys: client.sys, id: pool, force: params.force ?? false });
  await client.callMs('PoolRebuildStopReq', POOL_REBUILD_STOP, message, { ...options, canRetry: canRetryPool });
}
