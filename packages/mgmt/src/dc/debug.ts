import { TAG_SYSTEM, type RpcCaller, type RpcDef } from '@daos/cart';
import { DaosError, isDaosError } from '@daos/common';

import { MGMT_MARK, MGMT_PARAMS_SET, ParamKey } from '../rpc.js';
import type { DcMgmtOptions } from './pool.js';

const TIMEOUT_MS_DEFAULT = 60_000;

/** Names of the parameters that can be set while engines run. */
export type DebugParam = 'failLoc' | 'failValue' | 'failNum';

const KEYS: Readonly<Record<DebugParam, number>> = {
  failLoc: ParamKey.FAIL_LOC,
  failValue: ParamKey.FAIL_VALUE,
  failNum: ParamKey.FAIL_NUM,
};

export interface DebugParamOptions extends DcMgmtOptions {
  /** Of this engine only; default of all. */
  readonly rank?: number | undefined;
  /** With `failLoc`: the fail value that goes with it. Default: it stays. */
  readonly extra?: number | undefined;
}

/**
 * Sets a parameter of engines: which place fails (`FailId | FailMode`), with which argument, how often. DER_INVAL for a
 * value that is negative or no whole number; DER_OOG for a rank that is not in the system; DER_NOSYS
 * from an engine that was started without fault injection (D_FI_CONFIG). With all ranks, the engines
 * that could be reached have the new value whatever is thrown.
 */
export async function dcDebugSetParams(
  cart: RpcCaller,
  ranks: readonly number[],
  param: DebugParam,
  value: number,
  options: DebugParamOptions = {},
): Promise<void> {
  const { rank, extra = 0 } = options;
  for (const number of [value, extra]) {
    if (!Number.isSafeInteger(number) || number < 0) throw new DaosError('INVAL', `${param}: ${number} is not a non-negative integer`);
  }
  const input = { key: KEYS[param], value, extra };
  if (rank === undefined) await callFirstRank(cart, ranks, MGMT_PARAMS_SET, input, options);
  else await callFirstRank(cart, [rank], MGMT_PARAMS_SET, { rank, ...input }, options);
}

/** Writes a line that marks this moment to the log of every engine. DER_INVAL for one of no or more than 1024 characters. */
export async function dcDebugAddMark(cart: RpcCaller, ranks: readonly number[], mark: string, options: DcMgmtOptions = {}): Promise<void> {
  await callFirstRank(cart, ranks, MGMT_MARK, { mark }, options);
}

/** Asks the first rank that can be reached. Not again after another failure: engines may have done it already. */
async function callFirstRank<Req, Rep>(
  cart: RpcCaller,
  ranks: readonly number[],
  rpc: RpcDef<Req, Rep>,
  input: Req,
  { signal, timeoutMs = TIMEOUT_MS_DEFAULT }: DcMgmtOptions,
): Promise<void> {
  let failure: unknown = new DaosError('UNREACH', 'the system has no engine to send the request to');
  for (const rank of ranks) {
    try {
      await cart.call({ rank, tag: TAG_SYSTEM }, rpc, input, { timeoutMs, ...(signal && { signal }) });
      return;
    } catch (error) {
      if (!isDaosError(error, 'UNREACH')) throw error;
      failure = error;
    }
  }
  throw failure;
}
