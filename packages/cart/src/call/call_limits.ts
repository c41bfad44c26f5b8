import type { Environment } from '@daos/gurt';

import { BULK_QUOTA_CLIENT, IN_FLIGHT_DEFAULT, IN_FLIGHT_MAX, TIMEOUT_DEFAULT_MS, TIMEOUT_MAX_MS } from '../limits.js';
import { numberEnv } from '../number_env.js';

/** What bounds the calls of a context. */
export interface CallLimits {
  /** Calls on the wire per connection, at most 4096, which 0 means as well; default CRT_CREDIT_EP_CTX, else 256. */
  readonly inFlightMax: number;
  /** Default deadline of a call in ms; default CRT_TIMEOUT (seconds), else 60 s. */
  readonly timeoutMs: number;
  /** Calls under way at a time, to all ranks together; default D_QUOTA_RPCS, else 0, no bound. */
  readonly rpcQuota: number;
  /** Those of them whose data is long enough to be pulled; default D_QUOTA_BULKS, else 64 of a client, of a server no bound (0). */
  readonly bulkQuota: number;
}

/** The limits that are given, else those of the environment, else the defaults. */
export function callLimitsOf(given: Partial<CallLimits>, isServer: boolean, environment?: Environment): CallLimits {
  const timeoutMs = given.timeoutMs ?? (numberEnv('CRT_TIMEOUT', environment) ?? 0) * 1000;
  return {
    inFlightMax: creditsOf(given.inFlightMax ?? numberEnv('CRT_CREDIT_EP_CTX', environment) ?? IN_FLIGHT_DEFAULT),
    timeoutMs: timeoutMs > 0 ? Math.min(timeoutMs, TIMEOUT_MAX_MS) : TIMEOUT_DEFAULT_MS,
    rpcQuota: given.rpcQuota ?? numberEnv('D_QUOTA_RPCS', environment) ?? 0,
    bulkQuota: given.bulkQuota ?? numberEnv('D_QUOTA_BULKS', environment) ?? (isServer ? 0 : BULK_QUOTA_CLIENT),
  };
}

/** Calls on the wire for a setting of which 0 switches the bound off: what the table of calls takes bounds them all the same. */
function creditsOf(setting: number): number {
  return setting === 0 ? IN_FLIGHT_MAX : Math.min(Math.max(1, setting), IN_FLIGHT_MAX);
}
