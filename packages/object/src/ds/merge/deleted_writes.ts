import { outside } from '../ec/restore/pieces.js';
import { nameOf } from '../ec/restore/settled.js';
import type { AkeyPlan, Fill } from './akey_plan.js';
import { groupBy, uppermost, within } from './members.js';

/**
 * Whether a plan may bring deleted data back. A shard that has aggregated a deletion looks like one that has missed the write, so a
 * write of that age has to be on more shards than have no trace of it.
 */
export function mayUndoDeletion(plan: AkeyPlan): boolean {
  const traceless = plan.fills.filter((fill) => fill.size > 0 && fill.epoch < fill.member.age.aggregatedTo && isTraceless(plan, fill));
  return [...groupBy(traceless, ({ epoch }) => epoch).values()].some((fills) =>
    fills.some((fill) => {
      const lacking = new Set(within(fills, fill).flatMap(({ member, lane }) => (lane === fill.lane ? [member] : [])));
      return lacking.size >= new Set(plan.sources.holdings(fill).map(({ member }) => member)).size;
    }),
  );
}

/** A deletion would have removed the member's older versions of the range too. */
function isTraceless({ akey }: AkeyPlan, fill: Fill): boolean {
  // A rebuild of 0.7.0 or earlier may have put a punch of the same transaction over the write.
  const stored = fill.member.history.akeys.find(({ key }) => nameOf(key) === akey.name)?.versions;
  if (stored?.some(({ epoch }) => epoch === fill.epoch) && akey.claimsAt(fill.epoch).every(({ member }) => member !== fill.member))
    return false;
  const own = within(fill.member.claims.get(akey.name) ?? [], fill);
  const older = own.filter(({ epoch, lane }) => epoch <= fill.epoch && (fill.isCoded || lane === fill.lane));
  return outside([fill], uppermost(older.map((claim) => ({ ...claim, lane: 0 })))).length > 0;
}
