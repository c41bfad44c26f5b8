import { Availability } from '../dtx/view.js';
import type { ExtentWatch } from '../value/extent/extent_watch.js';
import type { ExtentWindow } from '../value/extents.js';
import type { ValueRecord } from '../value/value_record.js';
import type { ValueViewer } from '../value/visibility.js';
import type { Path } from './path.js';
import { akeyNow, type AkeyNow, type AggregationContext } from './aggregation_context.js';

/** Rows of the index that one look takes in: as many as the last one had to search in the history, which the next may repeat. */
const LOOK_ROWS = { min: 32, max: 8192 } as const;

/** A part of what is committed. */
export interface VisiblePart extends ExtentWindow {
  /** Something of the range that an open transaction wrote would show in it. */
  readonly isUndecided: boolean;
}

/**
 * What shows of an array at the end of the range, part by part. A part that was looked at is good for the slice, until the array changes.
 */
export class VisibleExtents {
  private part: VisiblePart | undefined;
  private akeyNo = 0;
  private slice = 0;
  private changes = 0;
  private rows: number = LOOK_ROWS.min;

  constructor(
    private readonly work: AggregationContext,
    private readonly watch: ExtentWatch,
  ) {}

  /** What shows from `at` on; undefined: the array is gone. */
  at(path: Path, at: bigint): VisiblePart | undefined {
    const { pacer } = this.work;
    const { part } = this;
    const { changes } = this.watch;
    const isKnown = part && this.akeyNo === path.no && this.slice === pacer.slices && this.changes === changes;
    if (isKnown && part.lo <= at && (at <= part.hi || part.next === undefined)) return part;
    const now = akeyNow(this.work, path);
    if (!now) return undefined;
    this.akeyNo = path.no;
    this.slice = pacer.slices;
    this.changes = changes;
    return (this.part = this.look(now, at));
  }

  /** As `at`, without the cache. */
  look({ head, state }: AkeyNow, at: bigint): VisiblePart {
    const { container, range } = this.work;
    const viewer = new CommittedViewer(this.work);
    const { extents } = container.store;
    const { historySteps } = extents;
    const window = extents.window(head, at, false, this.rows, { epoch: range.hi, punch: state.punch, viewer });
    this.rows = Math.min(Math.max(extents.historySteps - historySteps, LOOK_ROWS.min), LOOK_ROWS.max);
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
