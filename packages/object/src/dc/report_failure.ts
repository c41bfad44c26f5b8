import type { DcCont } from '@daos/container/dc';
import { POOL_REPORT_FAILURE } from '@daos/pool/rpc';

type Pool = DcCont['pool'];

const INTERVAL_MS = 10_000;
const TIMEOUT_MS = 1000;
const reportedMs = new WeakMap<Pool, number>();

/** Tells the pool service, for its health report, that a request to a rank was given up. Best effort, and at most once per interval. */
export function reportFailure(pool: Pool, rank: number): void {
  const nowMs = performance.now();
  if (nowMs - (reportedMs.get(pool) ?? -Infinity) < INTERVAL_MS) return;
  reportedMs.set(pool, nowMs);
  pool.call(POOL_REPORT_FAILURE, { rank }, { timeoutMs: TIMEOUT_MS }).catch(() => undefined);
}
