import { EPOCH_MAX } from '@daos/common';

import type { DtxView } from '../dtx/view.js';
import { LogState } from '../ilog/log_state.js';
import type { PunchMark } from '../ilog/punch_mark.js';
import type { AkeyHead, KeyPath } from '../layout/head.js';
import type { Store } from '../store.js';
import type { IndexRange } from '../value/extent/extent_ref.js';
import type { VisiblePiece } from '../value/visibility.js';
import { keyCharge } from './charges.js';

export const PRESENT = EPOCH_MAX - 1n;

/**
 * What counts as used: the newest state, with undecided transactions, so that a commit changes nothing. Only the punches of the levels above
 * matter to a key or value, so the creation of a key changes nothing below it.
 */
export class Present {
  private readonly state = new LogState();

  constructor(
    readonly store: Store,
    /** Of `Intent.CHECK`. */
    readonly viewer: DtxView,
  ) {}

  /** Of the path's last level. Valid until the next call. */
  stateOf({ object, dkey, akey }: KeyPath): LogState {
    const { state, viewer } = this;
    object.log.parse(PRESENT, PRESENT, viewer, state.reset(undefined));
    dkey?.log.parse(PRESENT, PRESENT, viewer, state.reset(state));
    akey?.log.parse(PRESENT, PRESENT, viewer, state.reset(state));
    return state;
  }

  /** Of the path's last key itself. */
  keyBytes(path: KeyPath): number {
    const head = path.akey ?? path.dkey;
    return head && head.log.count > 0 && this.stateOf(path).exists ? keyCharge(head.key) : 0;
  }

  singleBytes(akey: AkeyHead, punch: PunchMark): number {
    const { viewer } = this;
    const newest = akey.values[0];
    // `find` would read the data of a large value
    if (newest && viewer.see(newest)) return punch.hides(newest.epoch, newest.minor) ? 0 : newest.size;
    return akey.isSpilled ? (this.store.singles.find(akey, { hi: PRESENT, bound: PRESENT, punch, viewer })?.size ?? 0) : 0;
  }

  rangeBytes(akey: AkeyHead, punch: PunchMark, { lo, hi }: IndexRange): number {
    const { extents } = this.store;
    const bounds = extents.bounds(akey);
    if (!bounds || lo > bounds.hi || hi < bounds.lo) return 0;
    return piecesBytes(extents.visible(akey, lo, hi, PRESENT, punch, this.viewer));
  }
}

export function piecesBytes(pieces: readonly VisiblePiece[]): number {
  let bytes = 0;
  for (const { lo, hi, record } of pieces) bytes += Number(hi - lo + 1n) * record.size;
  return bytes;
}
