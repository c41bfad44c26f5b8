import { DATA_BYTES_MAX, targetTag } from '@daos/cart';
import { Retry, isDaosError, type DaosError } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { OBJ_DEPOSIT, type ObjHead } from '../../rpc.js';
import { livenessOf } from '../hedge/liveness.js';
import type { EncodedOperation } from './operation.js';
import type { TxPlan } from './plan.js';

/** Below this, the extra round trip costs more than the leader's copy. */
const BYTES_MIN = 32 * 1024;
/** Leaves the attempt time to go through the leader. */
const TIMEOUT_MS = 10_000;

/** The values of a transaction, and where they go. */
export interface PlacedValues {
  readonly plan: TxPlan;
  readonly encoded: readonly EncodedOperation[];
  /** Of all operations, in their order. */
  readonly data: readonly Uint8Array[];
}

/** Values that the leader could not carry are not deposited either, so the limit does not depend on the route. */
export function isWorthDepositing(data: readonly Uint8Array[]): boolean {
  const bytes = data.reduce((sum, { length }) => sum + length, 0);
  return bytes >= BYTES_MIN && bytes <= DATA_BYTES_MAX;
}

/**
 * Sends each target its values of a transaction, in parallel, so that the leader need not relay them. False if a target has not accepted
 * them, for any reason: it may be full or unreachable. The transaction then carries its values, and the leader reports
 * whatever is wrong.
 */
export async function depositValues(
  { pool }: DcCont,
  head: ObjHead,
  values: PlacedValues,
  leftMs: number,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const { targets } = values.plan;
  const { refusingRanks, hedge } = livenessOf(pool);
  if (targets.some(({ rank }) => refusingRanks.has(rank))) return false;
  const timeoutMs = Math.min(TIMEOUT_MS, leftMs / 2);
  const shares = sharesOf(values);
  const accepted = targets.map(async ({ rank, target }, place) => {
    const data = shares[place] as Uint8Array[];
    const endpoint = { rank, tag: targetTag(target) };
    let unwatch: (() => void) | undefined;
    const onStart = (cancel: (error: DaosError) => void): void => {
      unwatch = hedge.watch({ endpoint, peers: () => [endpoint], hasAlternative: () => true }, cancel);
    };
    try {
      if (data.length > 0) await pool.system.cart.call(endpoint, OBJ_DEPOSIT, { head }, { data, timeoutMs, signal, onStart });
      return true;
    } catch (error) {
      if (!isDaosError(error)) throw error;
      if (Retry.isSilent(error) || isDaosError(error, 'OVERLOAD_RETRY')) refusingRanks.add(rank);
      return false;
    } finally {
      unwatch?.();
    }
  });
  return (await Promise.all(accepted)).every(Boolean);
}

/** For each target of the plan, the values of its operations: once, even if it holds several shards. */
function sharesOf({ plan, encoded, data }: PlacedValues): Uint8Array[][] {
  const shares = plan.targets.map((): Uint8Array[] => []);
  let next = 0;
  encoded.forEach(({ dataBytes }, i) => {
    const from = next;
    for (let bytes = 0; bytes < dataBytes;) bytes += (data[next++] as Uint8Array).length;
    const places = new Set(plan.places[i]?.filter((_, at) => at % 2 === 0));
    for (const place of places) for (let at = from; at < next; at++) shares[place]?.push(data[at] as Uint8Array);
  });
  return shares;
}
