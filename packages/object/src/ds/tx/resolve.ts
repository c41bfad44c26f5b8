// Resolves the overlaps and punches of a transaction, so that the order of its modifications need not be stored. See docs/order.md.
import { IodType, type Iod, type Recx } from '@daos/common';
import type { VosPunch, VosUpdate } from '@daos/vos';
import { keyName } from '@daos/vos/internal';

import { endOf } from '../ec/restore/pieces.js';

/** What is left of one value of an update: all, nothing, or for each of its extents the parts that are left. */
export type Remainder = boolean | readonly (readonly Recx[])[];

/** One modification of one shard: an update or a punch. */
export interface Resolvable<Self> {
  readonly update?: Pick<VosUpdate, 'oid' | 'dkey' | 'iods'>;
  readonly punch?: Pick<VosPunch, 'oid' | 'dkey' | 'akeys'>;
  /** The update of only these parts of its values. */
  readonly reducedTo?: (remainders: readonly Remainder[]) => Self;
  /** The punch with `VosPunch.wasWritten`. */
  readonly afterDroppedWrites?: () => Self;
}

/**
 * The same modifications in the same order, without the values and records that a later one overwrites or punches. The result reads the
 * same, and all its writes are disjoint and outlive its punches.
 */
export function resolve<Step extends Resolvable<Step>>(steps: readonly Step[]): readonly Step[] {
  if (steps.length < 2) return steps;
  const resolved: (Step | undefined)[] = [...steps];
  for (const positions of byShard(steps)) {
    if (positions.length < 2) continue;
    const later = new LaterInShard();
    for (const at of positions.toReversed()) resolved[at] = later.add(steps[at] as Step);
    for (const at of positions) {
      const { punch, afterDroppedWrites } = steps[at] as Step;
      if (punch?.dkey && punch.akeys && afterDroppedWrites && later.of(punch.dkey).hasOnlyDroppedWrites)
        resolved[at] = afterDroppedWrites();
    }
  }
  return resolved.filter((step) => step !== undefined);
}

/** The positions of the steps on each shard of an object. */
function byShard<Step>(steps: readonly Resolvable<Step>[]): Iterable<number[]> {
  const shards = new Map<string, number[]>();
  for (const [at, { update, punch }] of steps.entries()) {
    const unit = (update ?? punch)?.oid;
    if (unit) entryOf(shards, `${unit.oid.hi}.${unit.oid.lo}.${unit.shard}`, () => []).push(at);
  }
  return shards.values();
}

/** What the later steps do to one shard of an object. Steps are added from the last to the first. */
class LaterInShard {
  private isPunched = false;
  private readonly dkeys = new Map<string, LaterInDkey>();

  of(dkey: Uint8Array): LaterInDkey {
    return entryOf(this.dkeys, keyName(dkey), () => new LaterInDkey());
  }

  /** Returns what the later steps leave of this one. */
  add<Step extends Resolvable<Step>>(step: Step): Step | undefined {
    const { update, punch } = step;
    if (punch?.dkey) this.of(punch.dkey).punch(punch.akeys);
    else if (punch) this.isPunched = true;
    if (!update) return step;
    const dkey = this.of(update.dkey);
    if (this.isPunched) dkey.punch(undefined);
    const remainders = update.iods.map((iod) => dkey.write(iod));
    if (remainders.every((left) => left === true)) return step;
    return remainders.some((left) => left !== false) ? step.reducedTo?.(remainders) : undefined;
  }
}

interface LaterInAkey {
  isPunched: boolean;
  hasSingle: boolean;
  /** Ascending, and no two touch. */
  readonly extents: Recx[];
}

class LaterInDkey {
  private isPunched = false;
  private hasKept = false;
  private hasDropped = false;
  private readonly akeys = new Map<string, LaterInAkey>();

  get hasOnlyDroppedWrites(): boolean {
    return this.hasDropped && !this.hasKept;
  }

  punch(akeys: readonly Uint8Array[] | undefined): void {
    if (!akeys) this.isPunched = true;
    else for (const akey of akeys) this.of(akey).isPunched = true;
  }

  write(iod: Iod): Remainder {
    const left = this.isPunched ? false : remainderOf(iod, this.of(iod.akey));
    if (left === false) this.hasDropped = true;
    else this.hasKept = true;
    return left;
  }

  private of(akey: Uint8Array): LaterInAkey {
    return entryOf(this.akeys, keyName(akey), () => ({ isPunched: false, hasSingle: false, extents: [] }));
  }
}

function remainderOf({ type, recxs }: Iod, later: LaterInAkey): Remainder {
  if (later.isPunched) return false;
  if (type === IodType.SINGLE) {
    const isLast = !later.hasSingle;
    later.hasSingle = true;
    return isLast;
  }
  const parts = recxs.map((recx) => cover(later.extents, recx));
  if (recxs.every(({ nr }, i) => nr === 0n || parts[i]?.[0]?.nr === nr)) return true;
  return parts.some(({ length }) => length > 0) && parts;
}

/** Adds an extent to the covered ones, and returns those of its parts that were not covered. */
function cover(covered: Recx[], recx: Recx): Recx[] {
  if (recx.nr === 0n) return [];
  let first = 0;
  for (let high = covered.length; first < high;) {
    const middle = (first + high) >>> 1;
    if (endOf(covered[middle] as Recx) < recx.idx) first = middle + 1;
    else high = middle;
  }
  const parts: Recx[] = [];
  const end = endOf(recx);
  let [idx, at, next] = [recx.idx, recx.idx, first];
  for (let other; (other = covered[next]) && other.idx <= end; next++) {
    if (other.idx > at) parts.push({ idx: at, nr: other.idx - at });
    if (other.idx < idx) idx = other.idx;
    at = endOf(other);
  }
  if (at < end) parts.push({ idx: at, nr: end - at });
  covered.splice(first, next - first, { idx, nr: (at > end ? at : end) - idx });
  return parts;
}

function entryOf<T>(map: Map<string, T>, name: string, make: () => T): T {
  let entry = map.get(name);
  if (entry === undefined) map.set(name, (entry = make()));
  return entry;
}
