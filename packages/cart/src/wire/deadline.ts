import { DaosError } from '@daos/common';

import { TIMEOUT_MAX_MS } from '../limits.js';

/**
 * How long after its deadline a request is still served: clocks of peers differ a little. The sender adds it, the
 * receiver takes it off for the time that it gives the request.
 */
export const DEADLINE_GRACE_MS = 1000;

/**
 * A time as it travels: wall clock in ms since 1970, modulo 2^32, as an i32. Wrapping around every 49 days, it is
 * unambiguous for timeouts of up to an hour and for errors of the clocks of up to three weeks; and it is a small
 * integer, which costs no memory in a request.
 */
export function wireTime(wallMs: number): number {
  return wallMs | 0;
}

/** Throws DER_TIMEDOUT when the deadline of a request, a wire time, has passed. `undefined` never passes. */
export function checkDeadline(deadline: number | undefined, now: number, subject: string): void {
  if (deadline === undefined) return;
  const leftMs = (deadline - now) | 0;
  if (leftMs < 0) throw new DaosError('TIMEDOUT', `${subject} arrived ${DEADLINE_GRACE_MS - leftMs} ms after its deadline`);
}

/** Ms that are left for a request: at least 1, at most the longest timeout; Infinity without deadline. */
export function timeLeftMs(deadline: number | undefined, now: number): number {
  if (deadline === undefined) return Infinity;
  return Math.min(Math.max(1, ((deadline - now) | 0) - DEADLINE_GRACE_MS), TIMEOUT_MAX_MS);
}
