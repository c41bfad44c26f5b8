import { DaosError, EPOCH_MAX, IodType, isDaosError, type Epoch, type EpochRange } from '@daos/common';
import { COSTLY_ASSERTS, assert } from '@daos/gurt';

import { ChangePass, type KeyVisit } from '../changes/change_pass.js';
import type { Container } from '../container_state.js';
import { Intent } from '../dtx/view.js';
import { CollapseMode, collapse } from '../ilog/collapse.js';
import type { IncarnationLog } from '../ilog/incarnation_log.js';
import { NO_PUNCH } from '../ilog/punch_mark.js';
import { viewOf } from '../layout/bytes.js';
import { AKEY_MAX_EPOCH_AT, AkeyHead, DkeyHead, OBJECT_MAX_WRITE_AT, ObjectHead, type Head } from '../layout/head.js';
import { Space } from '../layout/spaces.js';
import { unitOidDecode } from '../layout/unit_oid.js';
import { endsWithPunch } from '../order.js';
import { maxOf } from '../value/extent/extent_ref.js';
import { aggregateCodedArray } from './coded_array_pass.js';
import { aggregateArray } from './extents_pass.js';
import { holdObject, isEmpty, removeIfEmpty } from './objects.js';
import { MERGE_WINDOW } from './merge_plan.js';
import type { AggregateOptions } from '../contract/aggregate_options.js';
import type { EcStripe } from '../contract/values.js';
import { Pacer, type SliceLengths } from './pacer.js';
import { Path } from './path.js';
import { ChildRows } from './rows.js';
import { aggregateSingle } from './single_values_pass.js';
import { levelOf } from './statistics.js';
import {
  AggregateFlag,
  checkNotCorruptAt,
  isIn,
  isSamePunch,
  stampOf,
  type PunchStamp,
  type AggregationContext,
  type Outcome,
} from './aggregation_context.js';

/** A discard waits for the object. */
class GivenWay extends Error {}

/**
 * Rewrites the history of a container between two epochs, so that only what is seen at the range's end is left of it.
 * It visits the keys that the change log names in slices; whatever it holds on to is looked up again in each slice, so
 * writers, readers and transactions go on meanwhile.
 */
export class Aggregation {
  private readonly work: AggregationContext;
  /** Earlier passes have covered the epochs up to this one. */
  private readonly since: Epoch;
  /** In the current visit, an akey with nothing newer than this needs no work. */
  private filter: Epoch = 0n;
  private readonly isValuesOnly: boolean;
  /** The object that it holds. */
  private heldNo: number | undefined;
  /** Of its arrays, when they have parity elsewhere. */
  private stripe: EcStripe | undefined;

  constructor(
    private readonly container: Container,
    range: EpochRange,
    private readonly options: AggregateOptions,
  ) {
    if (range.lo >= range.hi || range.hi >= EPOCH_MAX) {
      throw new DaosError('INVAL', `invalid epoch range for aggregation: ${range.lo} to ${range.hi}`);
    }
    if (options.compacts && (!options.valuesOnly || options.defersRewrites)) {
      throw new DaosError('INVAL', 'the aggregation option compacts needs valuesOnly, and excludes defersRewrites');
    }
    const flags = options.flags ?? 0;
    const pacer = new Pacer(container.store.umem, () => this.checkMayGoOn(), options);
    const outcome = { isBusy: false, isOutOfSpace: false, checksumErrors: 0, contradictions: [] };
    this.work = {
      container,
      range,
      view: container.dtx.view(Intent.PURGE),
      pacer,
      flags,
      window: options.window ?? MERGE_WINDOW,
      outcome,
      counts: container.store.aggregated,
      // without a reserve, a full data file would have no space for the rewrites
      defersRewrites: options.defersRewrites === true && container.changes.isComplete && container.store.data.reserveBytes > 0,
    };
    this.isValuesOnly = options.valuesOnly !== undefined;
    this.since = options.valuesOnly?.since ?? (flags & AggregateFlag.FORCE_SCAN ? range.lo - 1n : container.hae);
  }

  /** How long its slices have held the thread. */
  get sliceLengths(): SliceLengths {
    return this.work.pacer.lengths;
  }

  /**
   * False when something was left for later (see `Outcome`). DER_BUSY beside another aggregation or a discard of these
   * epochs; DER_CSUM when data to be merged was damaged (the rest is done); DER_DATA_LOSS for what is marked corrupt;
   * DER_OP_CANCELED.
   */
  async run(): Promise<boolean> {
    const { container, work } = this;
    const release = container.exclusion.aggregate(work.range);
    const arrivals = container.watchArrivals();
    try {
      // what it covers is kept while it is open, and it may be committed by the time the walk comes to its own records
      if (container.dtx.hasWrittenIn(work.range)) work.outcome.isBusy = true;
      // it may have passed by what came in meanwhile
      const isAll = (): boolean => isComplete(work.outcome) && (this.isValuesOnly || arrivals.oldest > work.range.hi);
      await this.keys(isAll);
      const { checksumErrors, contradictions } = work.outcome;
      container.checkOpen();
      if (isAll() && !this.isValuesOnly) container.setHae(work.range.hi);
      container.usage.reclaimable.hasDeferred &&= container.changes.hasDeferred;
      container.store.space.rowsRemoved();
      await container.store.umem.durable();
      if (contradictions.length > 0) {
        throw new DaosError(
          'DATA_LOSS',
          `${contradictions.length} merges were aborted and their extents left unchanged because ${contradictions[0]}`,
        );
      }
      if (checksumErrors > 0)
        throw new DaosError('CSUM', `${checksumErrors} extents were not merged: their data does not match their checksums`);
      return isAll();
    } catch (error) {
      if (!isDaosError(error, 'OP_CANCELED', 'NO_HDL')) work.counts.failures++;
      throw error;
    } finally {
      arrivals.end();
      release();
    }
  }

  /** `isAll`: nothing was left out so far. */
  private async keys(isAll: () => boolean): Promise<void> {
    const { container, work, visit } = this;
    if (!container.store.hasChangeLog) return this.objects();
    const pass = new ChangePass(work, this.since);
    if (this.options.compacts) return pass.compact(visit, this.options.compacts.isLast);
    const isForced = (work.flags & AggregateFlag.FORCE_SCAN) !== 0;
    if (container.changes.isComplete && !isForced) return this.isValuesOnly ? pass.preview(visit) : pass.run(visit);
    await this.objects();
    if (this.isValuesOnly) return;
    await pass.run(async (object, dkey, since) => (since < this.since ? visit(object, dkey, since) : isAll()));
  }

  private async objects(): Promise<void> {
    const { container, work } = this;
    const rows = new ChildRows(container.store, Space.OBJECT, container.no);
    for (let page = rows.page(); page; page = rows.page()) {
      for (const { key, value } of page) {
        // highest write epoch, punches included
        if (viewOf(value).getBigUint64(OBJECT_MAX_WRITE_AT) > this.since) {
          const head = container.store.heads.at(key);
          if (head) await this.visit(head, undefined, this.since);
        } else work.counts.objs.skipped++;
        if (work.pacer.spend('scan')) await work.pacer.pause();
      }
    }
  }

  private readonly visit: KeyVisit = async (object, dkey, since) => {
    const { outcome, pacer } = this.work;
    const contradictions = outcome.contradictions.length;
    this.filter = since;
    const isBusy = await this.held(object, dkey);
    if (isBusy) outcome.isBusy = true;
    if (pacer.isSpent) await pacer.pause();
    return !isBusy && !outcome.isOutOfSpace && outcome.contradictions.length === contradictions;
  };

  /** Keeps discards away from an object, and waits until they are done. True when something is left for later. */
  private async held(head: Head, dkey: Head | undefined): Promise<boolean> {
    const release = await holdObject(this.work, head.no, 'aggregate');
    this.heldNo = head.no;
    this.stripe = this.options.stripeOf?.(unitOidDecode(head.key).oid);
    try {
      if (COSTLY_ASSERTS && !this.isValuesOnly)
        assert(
          !this.container.fills.of(unitOidDecode(head.key)),
          'aggregation keeps the keys and punches of an object that is being copied',
        );
      const path = new Path(this.container.store.heads, head, undefined);
      return await (dkey ? this.oneDkey(path, dkey) : this.level(path));
    } catch (error) {
      if (!(error instanceof GivenWay)) throw error;
      return true;
    } finally {
      this.heldNo = undefined;
      release();
    }
  }

  /** While data move, copies must not wait until values are gone: that takes long beside clients. */
  private checkMayGoOn(): void {
    const { container, heldNo, isValuesOnly } = this;
    container.checkOpen();
    if (isValuesOnly && heldNo !== undefined && container.holds.isWanted(heldNo)) throw new GivenWay();
  }

  /** Aggregates what is below a key, then its own log. True when some of it is in use by open transactions. */
  private async level(path: Path): Promise<boolean> {
    const head = path.current();
    if (!head) return false;
    levelOf(this.work.counts, head).scanned++;
    checkNotCorruptAt(nameOfLevel(head), path);
    if (!this.isValuesOnly && this.detachIfPunched(path)) return false;
    const punch = this.stamp(path);
    const isBusy = head instanceof AkeyHead ? await this.values(path, head) : await this.children(path, head);
    return isBusy || (!this.isValuesOnly && this.finish(path, punch));
  }

  /** As `level` for an object, but below it only one dkey. */
  private async oneDkey(path: Path, dkey: Head): Promise<boolean> {
    const { range, counts } = this.work;
    if (!path.current()) return false;
    counts.objs.scanned++;
    checkNotCorruptAt('an object', path);
    if (!this.isValuesOnly && this.detachIfPunched(path)) return false;
    const isBusy = await this.level(new Path(this.container.heads, dkey, path));
    const log = path.current()?.log;
    if (isBusy || this.isValuesOnly || !log) return isBusy;
    // a punch may go only after all dkeys that it hides, in the visit of the whole object
    if (log.entries().some(({ epoch, punchMinor }) => punchMinor > 0 && isIn(range, epoch))) return false;
    return this.finish(path, this.stamp(path));
  }

  private stamp(path: Path): PunchStamp {
    return stampOf(path.stateAt(this.work.range.hi, this.work.view));
  }

  private async children(path: Path, head: Head): Promise<boolean> {
    const { work } = this;
    const space = head instanceof ObjectHead ? Space.DKEY : Space.AKEY;
    const rows = new ChildRows(work.container.store, space, path.no);
    let isBusy = false;
    for (let page = rows.page(); page; page = rows.page()) {
      for (const { key, value } of page) {
        if (!path.current()) return isBusy;
        if (space === Space.DKEY || this.mayNeedWork(path, value)) {
          const child = work.container.store.heads.at(key);
          if (child && (await this.level(new Path(work.container.store.heads, child, path)))) isBusy = true;
        } else work.counts.akeys.skipped++;
        if (work.pacer.spend('scan')) await work.pacer.pause();
      }
    }
    return isBusy;
  }

  /** False when an akey was not changed since the last aggregation, and no punch above it may be collapsed. */
  private mayNeedWork(parent: Path, value: Uint8Array): boolean {
    const { filter, work } = this;
    const view = viewOf(value);
    if (view.getBigUint64(AKEY_MAX_EPOCH_AT) > filter) return true;
    const newest = AkeyHead.newestLogEpoch(view);
    if (newest === undefined || newest > filter) return true;
    const { epoch } = parent.stateAt(work.range.hi, work.view).punch;
    return epoch > filter || (epoch > 0n && epoch >= work.range.lo);
  }

  private async values(path: Path, { kind }: AkeyHead): Promise<boolean> {
    this.work.pacer.beginKey();
    if (kind === IodType.SINGLE) return aggregateSingle(this.work, path);
    if (kind !== IodType.ARRAY) return false;
    return this.stripe ? aggregateCodedArray(this.work, path, this.stripe) : aggregateArray(this.work, path);
  }

  /** What was made and punched in the range, and has nothing newer, goes as a whole to garbage collection. */
  private detachIfPunched(path: Path): boolean {
    const head = path.current();
    const { range, view } = this.work;
    if (!head || head.log.count === 0 || !head.log.isCommitted) return false;
    const oldest = head.log.entry(0);
    const newest = head.log.entry(head.log.count - 1);
    if (!isIn(range, oldest.epoch) || !isIn(range, newest.epoch)) return false;
    const above = path.parent?.stateAt(range.hi, view).punch ?? NO_PUNCH;
    const isPunched = endsWithPunch(newest) || above.hides(newest.epoch, newest.updateMinor);
    // a punch that came late does not reach what was written after it
    if (!isPunched || newestWriteBelow(path, head) > maxOf(newest.epoch, above.epoch)) return false;
    this.container.detach(path.keys);
    levelOf(this.work.counts, head).deleted++;
    return true;
  }

  /**
   * Collapses a log; a key without a past and without children goes. `punch`: in force when the level below was begun.
   * True when an open transaction is in it, or the punch changed.
   */
  private finish(path: Path, punch: PunchStamp): boolean {
    const { range, view } = this.work;
    const head = path.current();
    if (!head) return false;
    const { heads } = this.container.store;
    // what it hides is still there, and what seems to be created twice is not once an undecided one counts
    if (punch.isUndecided || !isSamePunch(punch, this.stamp(path))) return true;
    const above = path.parent?.stateAt(range.hi, view).punch ?? NO_PUNCH;
    const { version } = head.log;
    try {
      const hasOlder = range.lo > 0n && hasPunchSince(head.log, range.lo) && !isEmpty(this.container, head);
      const isForgotten = collapse(head.log, CollapseMode.AGGREGATE, { hasOlder, ...range }, above, view);
      if (head.log.version !== version) heads.modified(head);
      if (isForgotten && removeIfEmpty(this.container, path.keys)) levelOf(this.work.counts, head).deleted++;
      return false;
    } catch (error) {
      if (head.log.version !== version) heads.modified(head);
      if (isDaosError(error, 'TX_BUSY')) return true;
      throw error;
    }
  }
}

function isComplete({ isBusy, isOutOfSpace, contradictions }: Outcome): boolean {
  return !isBusy && !isOutOfSpace && contradictions.length === 0;
}

/** Whether there is a punch at an epoch or later. */
function hasPunchSince(log: IncarnationLog, from: Epoch): boolean {
  for (let at = log.count - 1; at >= 0 && log.entry(at).epoch >= from; at--) if (log.entry(at).punchMinor > 0) return true;
  return false;
}

/** Nothing below a key is newer than this. Dkeys do not know: what is below their object may be below them. */
function newestWriteBelow({ parent }: Path, head: Head): Epoch {
  if (head instanceof AkeyHead) return head.maxEpoch;
  const object = head instanceof DkeyHead ? parent?.current() : head;
  return object instanceof ObjectHead ? object.maxWrite : 0n;
}

function nameOfLevel(head: Head): string {
  if (head instanceof ObjectHead) return 'an object';
  return head instanceof DkeyHead ? 'a dkey' : 'an akey';
}
