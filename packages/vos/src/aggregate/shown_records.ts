import { extentName } from '../value/extent/extent_ref.js';
import type { ExtentWatch } from '../value/extent/extent_watch.js';
import { mergeOrder } from '../value/extent/iteration.js';
import type { ValueRecord } from '../value/value_record.js';
import { akeyNow, isSamePunch, stampOf, type AggregationContext, type PunchStamp } from './aggregation_context.js';
import type { Path } from './path.js';
import { VisibleExtents } from './visible_extents.js';

/** With more records than this waiting for their turn, the sweep restarts at the next one. */
const NAMES_MAX = 65_536;

/**
 * Finds out which records of an array are visible at the end of the range, in one sweep over the visible extents, however deeply the
 * records overlap. Ask about them in the order of `eachRecord`. Any change of the array or of its punch restarts the sweep.
 */
export class ShownRecords {
  private readonly visible: VisibleExtents;
  /** Records that the sweep has seen and that were not asked about yet. */
  private readonly names = new Set<string>();
  /** Where the sweep continues; undefined: it has reached the end. */
  private next: bigint | undefined;
  private isOverflowed = false;
  /** What the sweep is valid for. */
  private changes = -1;
  private punch: PunchStamp | undefined;

  constructor(
    private readonly work: AggregationContext,
    private readonly path: Path,
    private readonly watch: ExtentWatch,
  ) {
    this.visible = new VisibleExtents(work, watch);
  }

  /** True when some of a committed record is visible, or the array is gone. Undefined when it has changed meanwhile. */
  async shows(record: ValueRecord): Promise<boolean | undefined> {
    const { work, path, names } = this;
    const name = extentName(record);
    for (let isFirst = true; ; isFirst = false) {
      const now = akeyNow(work, path);
      if (!now) return true;
      const punch = stampOf(now.state);
      const isValid = this.changes === this.watch.changes && this.punch !== undefined && isSamePunch(this.punch, punch);
      if (!isValid && !isFirst) return undefined;
      if (isFirst && (!isValid || this.isOverflowed)) this.restart(record, punch);
      if (names.delete(name)) return true;
      if (this.next === undefined || this.next > record.hi) return false;
      const part = this.visible.look(now, this.next > record.lo ? this.next : record.lo);
      for (const { record: seen } of part.pieces) {
        const order = mergeOrder(seen, record);
        if (order < 0 || seen.epoch < work.range.lo) continue;
        if (order === 0 || names.size < NAMES_MAX) names.add(extentName(seen));
        else this.isOverflowed = true;
      }
      this.next = part.next;
      if (work.pacer.spend('scan')) await work.pacer.pause();
    }
  }

  /** Runs a change that alters nothing visible, so that the sweep goes on. */
  unseen(change: () => void): void {
    const wasValid = this.changes === this.watch.changes;
    change();
    if (wasValid) this.changes = this.watch.changes;
  }

  private restart({ lo }: ValueRecord, punch: PunchStamp): void {
    this.names.clear();
    this.next = lo;
    this.isOverflowed = false;
    this.changes = this.watch.changes;
    this.punch = punch;
  }
}
