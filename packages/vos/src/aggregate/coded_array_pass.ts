import { isParityOver } from '@daos/common/internal';

import type { EcStripe } from '../contract/values.js';
import { Availability } from '../dtx/view.js';
import type { AkeyHead, AkeyPath } from '../layout/head.js';
import { MINOR_REMOVE, PARITY_BIT, isNewer, isParity, isSameExtent, type IndexRange } from '../value/extent/extent_ref.js';
import type { ExtentWatch } from '../value/extent/extent_watch.js';
import type { ValueRecord } from '../value/value_record.js';
import { eachRecord } from './extents_pass.js';
import type { Path } from './path.js';
import { ShownRecords } from './shown_records.js';
import { akeyNow, type AkeyNow, type AggregationContext } from './aggregation_context.js';

/**
 * Aggregates an array of an object with erasure code: removes records that show nowhere, and merges none. A shard that is lost is computed from what
 * others had when the parity of a stripe was made. So of each cell the newest record stays that has all of it, even when it is covered: only writes of
 * whole stripes leave such records (`Stripes.apart` of the object service). Copies go when the parity of their stripe is newer. True when some of the
 * array belongs to open transactions, or changed meanwhile.
 */
export async function aggregateCodedArray(work: AggregationContext, path: Path, stripe: EcStripe): Promise<boolean> {
  const now = akeyNow(work, path);
  if (!now) return false;
  const watch = work.container.store.extents.watch(now.head, work.range.hi);
  try {
    return await new CodedArrayPass(work, path, stripe, watch).run();
  } finally {
    watch.end();
  }
}

class CodedArrayPass {
  private readonly shown: ShownRecords;
  private isBusy = false;

  constructor(
    private readonly work: AggregationContext,
    private readonly path: Path,
    private readonly stripe: EcStripe,
    private readonly watch: ExtentWatch,
  ) {
    this.shown = new ShownRecords(work, path, watch);
  }

  async run(): Promise<boolean> {
    await eachRecord(this.work, this.path, (record, now) => this.prune(record, now));
    return this.isBusy;
  }

  private async prune(record: ValueRecord, { state }: AkeyNow): Promise<void> {
    const { work, watch, shown } = this;
    if (record.owner !== 0) {
      if (work.view.availability(record.owner, false) === Availability.ABORTED) this.delete(record);
      else this.isBusy = true;
      return;
    }
    if (state.punch.hides(record.epoch, record.minor)) {
      this.delete(record);
      return;
    }
    if (record.minor === MINOR_REMOVE) return;
    const { changes } = watch;
    const isSeen = await shown.shows(record);
    // whoever was waited for may have changed it
    const now = akeyNow(work, this.path);
    if (isSeen === undefined || changes !== watch.changes || !now) {
      this.isBusy = true;
      return;
    }
    if ((isSeen && !this.isUnderParity(now, record)) || !this.isReplaced(now, record)) return;
    if (isSeen) this.delete(record);
    else shown.unseen(() => this.delete(record, 'deleteCovered'));
  }

  /** Each cell that the record has all of was written, or punched, as a whole since. */
  private isReplaced({ head }: AkeyNow, record: ValueRecord): boolean {
    const own = record.isHole ? undefined : this.wholeCells(record);
    return own === undefined || isCovered(own, this.above(head, record, own, isNewer));
  }

  /** What shows of a copy is in stripes that were written, or punched, as a whole since. */
  private isUnderParity({ head, state }: AkeyNow, record: ValueRecord): boolean {
    if (isParity(record.lo)) return false;
    const { cellSize, stripeSize } = this.stripe;
    const cells = { lo: PARITY_BIT + (record.lo / stripeSize) * cellSize, hi: PARITY_BIT + (record.hi / stripeSize + 1n) * cellSize - 1n };
    if (cells.hi < PARITY_BIT || cells.hi >= 2n * PARITY_BIT) return false;
    const stripes = this.above(head, record, cells, isParityOver).map(({ lo, hi }) => ({
      lo: ((lo - PARITY_BIT) / cellSize) * stripeSize,
      hi: ((hi + 1n - PARITY_BIT) / cellSize) * stripeSize - 1n,
    }));
    if (stripes.length === 0) return false;
    const { extents } = this.work.container.store;
    return extents
      .visible(head, record.lo, record.hi, this.work.range.hi, state.punch)
      .every((piece) => !isSameExtent(piece.record, record) || isCovered(piece, stripes));
  }

  /** Whole cells in the records of the range that touch some cells and lie over a record. */
  private above(head: AkeyHead, record: ValueRecord, cells: IndexRange, isOver: (a: ValueRecord, b: ValueRecord) => boolean): IndexRange[] {
    const { work } = this;
    return work.container.store.extents
      .overlapping(head, cells, { lo: record.epoch, hi: work.range.hi })
      .filter((other) => other.owner === 0 && other.minor !== MINOR_REMOVE && isOver(other, record))
      .flatMap((other) => this.wholeCells(other) ?? []);
  }

  private wholeCells({ lo, hi }: IndexRange): IndexRange | undefined {
    const { cellSize } = this.stripe;
    const base = isParity(lo) ? PARITY_BIT : 0n;
    const from = base + ((lo - base + cellSize - 1n) / cellSize) * cellSize;
    const to = base + ((hi + 1n - base) / cellSize) * cellSize;
    return to > from ? { lo: from, hi: to - 1n } : undefined;
  }

  private delete(record: ValueRecord, how: 'delete' | 'deleteCovered' = 'delete'): void {
    const { extents, heads } = this.work.container.store;
    const head = this.path.current() as AkeyHead | undefined;
    if (!head) return;
    const { meter } = this.work.container;
    const [keys, remove] = [this.path.keys as AkeyPath, (): boolean => extents[how](head, record)];
    // a copy under parity is still visible
    if (!(how === 'delete' ? meter.values(keys, record, remove) : meter.reclaim(keys, remove))) return;
    this.work.counts.recxs++;
    heads.modified(head);
    this.work.pacer.spend('delete');
  }
}

function isCovered({ lo, hi }: IndexRange, ranges: readonly IndexRange[]): boolean {
  let at = lo;
  for (const range of [...ranges].sort((a, b) => (a.lo < b.lo ? -1 : 1))) {
    if (range.lo > at) return false;
    if (range.hi >= at) at = range.hi + 1n;
    if (at > hi) return true;
  }
  return at > hi;
}
