import { Availability } from '../dtx/view.js';
import { INDEX_MAX, isSameExtent } from '../value/extent/extent_ref.js';
import type { ExtentWatch } from '../value/extent/extent_watch.js';
import type { ExtentWindow } from '../value/extents.js';
import type { ValueRecord } from '../value/value_record.js';
import type { ValueViewer, VisiblePiece } from '../value/visibility.js';
import type { Path } from './path.js';
import { akeyNow, type AkeyNow, type AggregationContext } from './aggregation_context.js';

/** Rows of the index that one look takes in. */
const LOOK_ROWS = 32;

/** A part of what is committed. */
export interface VisiblePart extends ExtentWindow {
  /** Something of the range that an open transaction wrote would show in it. */
  readonly isUndecided: boolean;
}

/**
 * What shows of an array at the end of the range, part by part. Records are asked about in ascending order. A part that was looked at is good
 * for the slice, and with a `watch` until the array changes; without one its user must change nothing that shows.
 */
export class VisibleExtents {
  private part: VisiblePart | undefined;
  private akeyNo = 0;
  private slice = 0;
  private changes = 0;

  constructor(
    private readonly work: AggregationContext,
    private readonly watch?: ExtentWatch,
  ) {}

  /** True when some of a record shows, or the array is gone. */
  async shows(path: Path, record: ValueRecord): Promise<boolean> {
    for (let at = record.lo; at <= record.hi;) {
      const part = this.at(path, at);
      if (!part) return true;
      if (showsIn(part.pieces, record)) return true;
      if (part.next === undefined || part.hi === INDEX_MAX) return false;
      at = part.hi + 1n;
      if (this.work.pacer.spend('scan')) await this.work.pacer.pause();
    }
    return false;
  }

  /** What shows from `at` on; undefined: the array is gone. */
  at(path: Path, at: bigint): VisiblePart | undefined {
    const { pacer } = this.work;
    const { part } = this;
    const changes = this.watch?.changes ?? 0;
    const isKnown = part && this.akeyNo === path.no && this.slice === pacer.slices && this.changes === changes;
    if (isKnown && part.lo <= at && (at <= part.hi || part.next === undefined)) return part;
    const now = akeyNow(this.work, path);
    if (!now) return undefined;
    this.akeyNo = path.no;
    this.slice = pacer.slices;
    this.changes = changes;
    return (this.part = this.look(now, at));
  }

  /** Looks anew from now on: the array was changed. */
  forget(): void {
    this.part = undefined;
  }

  private look({ head, state }: AkeyNow, at: bigint): VisiblePart {
    const { container, range } = this.work;
    const viewer = new CommittedViewer(this.work);
    const window = container.store.extents.window(head, at, false, LOOK_ROWS, { epoch: range.hi, punch: state.punch, viewer });
    return { isUndecided: viewer.isUndecided, ...window };
  }
}

/** Sees what is committed, and notices what is not and would show otherwise. */
class CommittedViewer implements ValueViewer {
  isUndecided = false;

  constructor(private readonly work: AggregationContext) {}

  see({ owner, epoch }: ValueRecord): boolean {
    const { view, range } = this.work;
    if (epoch >= range.lo && view.availability(owner, false) !== Availability.ABORTED) this.isUndecided = true;
    return false;
  }
}

/** Pieces are in ascending order and disjoint. */
function showsIn(pieces: readonly VisiblePiece[], record: ValueRecord): boolean {
  let low = 0;
  let high = pieces.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((pieces[middle] as VisiblePiece).hi < record.lo) low = middle + 1;
    else high = middle;
  }
  for (let i = low; i < pieces.length; i++) {
    const piece = pieces[i] as VisiblePiece;
    if (piece.lo > record.hi) return false;
    if (isSameExtent(piece.record, record)) return true;
  }
  return false;
}
