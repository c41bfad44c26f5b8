import { IodType, type Iod } from '@daos/common';

import type { Container } from '../container_state.js';
import type { EcStripe } from '../contract/values.js';
import type { AkeyPath } from '../layout/head.js';
import type { VosUpdate } from '../types.js';
import { PARITY_BIT, isParity, maxOf, minOf, type IndexRange } from '../value/extent/extent_ref.js';
import type { Present } from './present.js';

/** See `VosObjects.addsUse`. */
export function addsUse(container: Container, update: Pick<VosUpdate, 'oid' | 'flavours' | 'dkey' | 'iods'>, stripe?: EcStripe): boolean {
  const { heads, meter } = container;
  const object = heads.findObject(container.no, update.oid);
  const dkey = object && heads.findDkey(object.no, update.dkey, update.flavours.dkey);
  if (!object || !dkey) return true;
  return update.iods.some((iod) => {
    const akey = heads.findAkey(dkey.no, iod.akey, update.flavours.akey);
    return akey?.kind !== iod.type || !isOverwrite(meter.present, { object, dkey, akey }, iod, stripe);
  });
}

function isOverwrite(present: Present, path: AkeyPath, { type, size, recxs }: Iod, stripe: EcStripe | undefined): boolean {
  const { exists, punch } = present.stateOf(path);
  if (!exists) return false;
  if (type === IodType.SINGLE) return size <= present.singleBytes(path.akey, punch);
  const isFilled = (range: IndexRange): boolean => present.rangeBytes(path.akey, punch, range) >= Number(range.hi - range.lo + 1n) * size;
  return recxs.every(({ idx, nr }) => {
    const range = { lo: idx, hi: idx + nr - 1n };
    return nr <= 0n || size === 0 || isFilled(range) || (stripe !== undefined && isFilledInEitherForm(range, stripe, isFilled));
  });
}

/** A parity shard holds a stripe as parity, or as copies of partial writes. Aggregation drops one form when the other is written. */
function isFilledInEitherForm({ lo, hi }: IndexRange, stripe: EcStripe, isFilled: (range: IndexRange) => boolean): boolean {
  const forms = [
    { base: 0n, width: stripe.stripeSize },
    { base: PARITY_BIT, width: stripe.cellSize },
  ] as const;
  const [own, other] = isParity(lo) ? [forms[1], forms[0]] : forms;
  const rangeOf = ({ base, width }: typeof own, n: bigint): IndexRange => ({ lo: base + n * width, hi: base + (n + 1n) * width - 1n });
  for (let n = (lo - own.base) / own.width; n <= (hi - own.base) / own.width; n++) {
    const whole = rangeOf(own, n);
    if (!isFilled({ lo: maxOf(lo, whole.lo), hi: minOf(hi, whole.hi) }) && !isFilled(rangeOf(other, n))) return false;
  }
  return true;
}
