export const RENEW_MS = 1000;
/** A rank serves for this long after it has sent a renewal that a majority grants. */
export const LEASE_MS = 7000;
/** A replica assumes that its grant is in use for this long: the lease, the 2 s of a client session that began under it, and clock drift. */
export const GRANT_MS = LEASE_MS + 2500;
/** A rank that has not renewed for this long is not ready to be reintegrated, and its report is outdated. */
export const RECENT_MS = 3000;

/** A monotonic clock that all threads of a process share. */
export function processClockMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
