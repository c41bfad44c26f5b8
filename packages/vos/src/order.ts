// The places of modifications within their epoch. See docs/order.md of @daos/object.
import type { LogEntry } from './ilog/incarnation_log.js';

/** The minor epoch of every punch of an object or a key in a resolved transaction. */
export const MINOR_PUNCH = 1;
/** Of its punches of extents. This one and the next are above the counted minor epochs that engines of 0.7.0 give to punches. */
export const MINOR_HOLE = 16_380;
/** Of its writes, and the creations of their keys. */
export const MINOR_WRITE = 16_381;
/** The minor epoch at which a dkey is punched of which a transaction has punched all that it wrote: see `VosPunch.wasWritten`. */
export const MINOR_EMPTIED = 16_382;

/** Whether the key is gone after this entry. A punch hides what has its own place, as in `PunchMark.hides`. */
export function endsWithPunch({ updateMinor, punchMinor }: Pick<LogEntry, 'updateMinor' | 'punchMinor'>): boolean {
  return punchMinor >= updateMinor;
}
