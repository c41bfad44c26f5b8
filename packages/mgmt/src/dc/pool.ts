import { TAG_SYSTEM, type RpcCaller, type RpcDef } from '@daos/cart';
import { DaosError, Retry, isUuid, retrying, type RetryRules, type Uuid } from '@daos/common';
import { hedged } from '@daos/common/internal';
import { Backoff } from '@daos/gurt';

import { MGMT_POOL_FIND, MGMT_POOL_GET_SVCRANKS, MGMT_POOL_LIST } from '../rpc.js';

const TIMEOUT_MS_DEFAULT = 60_000;
const BACKOFF_MS_FIRST = 50;
const BACKOFF_MS_MAX = 1000;

/** A pool as the management service knows it. */
export interface MgmtPool {
  readonly uuid: Uuid;
  /** Undefined when it was found by UUID, or has none. */
  readonly label: string | undefined;
  readonly serviceRanks: readonly number[];
}

export interface DcMgmtOptions {
  readonly signal?: AbortSignal | undefined;
  /** Deadline over all tries, in ms; default 60 s. */
  readonly timeoutMs?: number | undefined;
}

export interface DcMgmtPoolOptions extends DcMgmtOptions {
  /** Finds out where the engines are now, when none of the given ranks has answered; returns their ranks, one at least. */
  readonly findRanks?: (() => Promise<readonly number[]>) | undefined;
}

/**
 * Finds a pool by label or UUID. Any engine can answer: it asks its own daos_server. While one is silent, others are
 * asked too, until the deadline. DER_NONEXIST when there is no such pool; DER_INVAL for an empty id.
 */
export async function dcMgmtPoolFind(
  cart: RpcCaller,
  ranks: readonly number[],
  labelOrUuid: string,
  options: DcMgmtPoolOptions = {},
): Promise<MgmtPool> {
  if (labelOrUuid === '') throw new DaosError('INVAL', 'empty pool label');
  const input = isUuid(labelOrUuid) ? { uuid: labelOrUuid.toLowerCase() } : { label: labelOrUuid };
  const found = await callAnyRank(cart, ranks, MGMT_POOL_FIND, input, options);
  return { uuid: found.uuid, label: found.label, serviceRanks: found.svcRanks };
}

/** All pools that are ready. */
export async function dcMgmtPoolList(cart: RpcCaller, ranks: readonly number[], options: DcMgmtPoolOptions = {}): Promise<MgmtPool[]> {
  const { pools } = await callAnyRank(cart, ranks, MGMT_POOL_LIST, {}, options);
  return pools.map((pool) => ({ uuid: pool.uuid, label: pool.label, serviceRanks: pool.svcRanks }));
}

/**
 * Ranks of a pool's service replicas, from the management service. DER_NONEXIST when there is no such pool.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export async function dcMgmtPoolGetSvcRanks(
  cart: RpcCaller,
  ranks: readonly number[],
  poolUuid: Uuid,
  options: DcMgmtPoolOptions = {},
): Promise<readonly number[]> {
  const { svcRanks } = await callAnyRank(cart, ranks, MGMT_POOL_GET_SVCRANKS, { poolUuid }, options);
  return svcRanks;
}

/** Asks the ranks one after another, from a random one on, round and round with growing pauses. A silent one is not waited for. */
async function callAnyRank<Req, Rep>(
  cart: RpcCaller,
  ranks: readonly number[],
  rpc: RpcDef<Req, Rep>,
  input: Req,
  { signal, timeoutMs = TIMEOUT_MS_DEFAULT, findRanks = () => Promise.resolve(ranks) }: DcMgmtPoolOptions,
): Promise<Rep> {
  if (ranks.length === 0) throw new DaosError('UNREACH', 'the system has no engine to send the request to');
  const betweenRounds = new Backoff({ zeros: 0, firstMs: BACKOFF_MS_FIRST, factor: 2, maxMs: BACKOFF_MS_MAX });
  const mayPass = (error: unknown): boolean => !signal?.aborted && Retry.canAskAnotherEngine(error);
  let known = ranks;
  let left = fromAnyOn(known);
  const next = (pending: ReadonlySet<number>): number | undefined => {
    if (left.length === 0) {
      // in the background, so that it delays no reply
      findRanks().then(
        (found) => (known = found),
        () => undefined,
      );
      left = fromAnyOn(known.filter((rank) => !pending.has(rank)));
    }
    return left.shift();
  };
  const rules: RetryRules = {
    timeoutMs,
    signal,
    mayPass,
    pauses: { nextMs: () => (left.length > 0 ? 0 : betweenRounds.nextMs()) },
  };
  return retrying(rules, async (leftMs) => {
    if (left.length === 0) left = fromAnyOn((known = await findRanks()));
    const { output } = await hedged({ first: left.shift() ?? 0, next, mayPass, timeoutMs: leftMs, signal }, (rank, ms, over) =>
      cart.call({ rank, tag: TAG_SYSTEM }, rpc, input, { timeoutMs: ms, signal: over }),
    );
    return output;
  });
}

/** In order, beginning anywhere: not everybody asks the same one first. */
function fromAnyOn(ranks: readonly number[]): number[] {
  const start = Math.floor(Math.random() * ranks.length);
  return [...ranks.slice(start), ...ranks.slice(0, start)];
}
