import { isDaosError } from '@daos/common';

/** What a server before 0.5.0 does not report of a container's space. */
export const NO_TOTALS = { retainedBytes: 0, totalQuotaBytes: 0 } as const;

/** Falls back to an earlier RPC when the peer does not know the one that was called. */
export function orEarlier<T>(call: Promise<T>, earlier: () => Promise<NoInfer<T>>): Promise<T> {
  return call.catch((error: unknown) => {
    if (!isDaosError(error, 'UNREG')) throw error;
    return earlier();
  });
}
