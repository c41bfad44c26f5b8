import type { Epoch, EpochRange } from '@daos/common';
import { assert } from '@daos/gurt';

import { AggregateFlag, isIn, type AggregationContext } from '../aggregate/aggregation_context.js';
import { EMPTY } from '../layout/bytes.js';
import type { Head } from '../layout/head.js';
import { ChangeRow } from '../layout/spaces.js';
import { DEFERRED, type ChangeLog } from './change_log.js';
import { epochOfRow, filedKeyOf, noOfPendingRow, pendingChangesOf, tickOf, type ChangedKey, type PendingChange } from './change_rows.js';

/** Keys that a pass remembers having visited: about 10 MB. Beyond that, it visits some again. */
const VISITED_MAX = 1 << 17;

/** Aggregates a dkey or a whole object, skipping akeys with nothing newer than `since`. False when something is left for later. */
export type KeyVisit = (object: Head, dkey: Head | undefined, since: Epoch) => Promise<boolean>;

/**
 * Leads one aggregation to the keys that the change log names. A change leaves its row only after the visit and in the batch that files
 * it or a later one, so a pass that is interrupted loses nothing.
 */
export class ChangePass {
  private readonly log: ChangeLog;
  private readonly visited = new Set<string>();
  /** What an open transaction covers cannot be reclaimed yet, even if it is decided during the pass. */
  private readonly undecided = new Set<Epoch>();
  private aborts: { readonly tick: EpochRange; readonly epochs: Set<Epoch> } | undefined;
  /** Pending rows from this number on were begun during the pass, and are left to the next one. */
  private readonly laterNo: number;

  constructor(
    private readonly work: AggregationContext,
    /** Earlier passes have covered the epochs up to this one. */
    private readonly since: Epoch,
  ) {
    const { changes, dtx, heads } = work.container;
    this.log = changes;
    changes.seal();
    this.laterNo = heads.takeNo();
    for (const { records } of dtx.open()) for (const { epoch } of records) this.undecided.add(epoch);
  }

  /** Visits the keys that changed in the range, and files them. */
  async run(visit: KeyVisit): Promise<void> {
    const { range, pacer, outcome } = this.work;
    const { rows } = this.log;
    const isOutside = ({ epoch }: PendingChange): boolean => !isIn(range, epoch);
    await this.joinIntervals(visit);
    for (const row of rows.scan(rows.pendingSpan(range))) {
      if (noOfPendingRow(row) >= this.laterNo) continue;
      const changes = pendingChangesOf(row);
      const left: PendingChange[] = [];
      for (const change of changes) {
        if (!isIn(range, change.epoch)) left.push(change);
        else if (!this.needsVisit(change)) {
          this.work.counts.dkeys.skipped++;
          if (!this.log.file(range.lo, change)) left.push(change);
        } else if (!(await this.settle(change, visit))) left.push({ ...change, needsVisit: true });
      }
      assert(changes.filter(isOutside).length === left.filter(isOutside).length, 'a pass leaves the changes of other epochs pending');
      if (left.length < changes.length) rows.retain(row, left);
      if (pacer.spend('scan')) await pacer.pause();
    }
    if (outcome.isBusy || outcome.isOutOfSpace) return;
    for (const row of rows.scan(rows.span(ChangeRow.ABORTED, range))) {
      rows.remove(row);
      if (pacer.spend('scan')) await pacer.pause();
    }
  }

  /** Visits the keys that changed after `since`, and leaves the log as it is. */
  async preview(visit: KeyVisit): Promise<void> {
    const { since, log } = this;
    const { range, pacer } = this.work;
    if (since >= range.hi) return;
    const newer = { lo: since < range.lo ? range.lo : since + 1n, hi: range.hi };
    for (const row of log.rows.scan(log.rows.pendingSpan(newer))) {
      for (const change of pendingChangesOf(row)) {
        const heads = change.needsVisit && isIn(newer, change.epoch) && this.isFirstVisit(change, since) && log.headsOf(change);
        if (heads) await visit(heads.object, heads.dkey, since);
      }
      if (pacer.spend('scan')) await pacer.pause();
    }
  }

  /** Visits the keys with deferred rewrites that were written in the range. */
  async compact(visit: KeyVisit, isLast: boolean): Promise<void> {
    const { range, pacer, container } = this.work;
    const { rows } = this.log;
    for (const row of rows.scan(rows.span(ChangeRow.FILED, DEFERRED))) {
      const key = filedKeyOf(row);
      // a key that is not filed yet is pending, and gets a visit for that
      const heads = (range.lo === 0n || container.store.umem.has(rows.filedKey(range.lo, key))) && this.log.headsOf(key);
      const isDone = !heads || (await visit(heads.object, heads.dkey, this.since));
      if (isDone && isLast) rows.remove(row);
      if (pacer.spend('scan')) await pacer.pause();
    }
  }

  /** The intervals under which a key that this pass removes may have a row. */
  private get filedUnder(): Epoch[] {
    const { range, container } = this.work;
    return [...(range.lo > 0n ? [range.lo] : []), ...(container.usage.reclaimable.hasDeferred ? [DEFERRED.lo] : [])];
  }

  /** An interval that begins inside the range followed a snapshot that is gone. Only its keys can hide what that snapshot retained. */
  private async joinIntervals(visit: KeyVisit): Promise<void> {
    const { range, pacer, container } = this.work;
    const { rows } = this.log;
    for (const row of rows.scan(rows.span(ChangeRow.FILED, { lo: range.lo + 1n, hi: range.hi }))) {
      const changed = filedKeyOf(row);
      const state = await this.visitKey(changed, range.lo - 1n, visit);
      // a move takes no space
      if (state === 'done' && range.lo > 0n) container.store.umem.put(rows.filedKey(range.lo, changed), EMPTY);
      if (state !== 'busy') rows.remove(row);
      if (pacer.spend('scan')) await pacer.pause();
    }
  }

  private needsVisit({ needsVisit, epoch }: PendingChange): boolean {
    if (needsVisit || this.undecided.has(epoch)) return true;
    if (!this.aborts || !isIn(this.aborts.tick, epoch)) {
      const { rows } = this.log;
      const tick = tickOf(epoch);
      this.aborts = { tick, epochs: new Set(Array.from(rows.scan(rows.span(ChangeRow.ABORTED, tick)), epochOfRow)) };
    }
    return this.aborts.epochs.has(epoch);
  }

  /** False when the change stays pending. Of the changes of one key, the first stands for all. */
  private async settle(change: PendingChange, visit: KeyVisit): Promise<boolean> {
    const { lo } = this.work.range;
    const since = change.epoch > this.since ? this.since : lo - 1n;
    if (this.isFirstVisit(change, since)) {
      const state = await this.visitKey(change, since, visit);
      if (state === 'busy' || (state === 'done' && !this.log.file(lo, change))) return false;
    }
    return !this.undecided.has(change.epoch);
  }

  private isFirstVisit({ object, sortKey }: ChangedKey, since: Epoch): boolean {
    const name = Buffer.concat([Uint8Array.of(since === this.since ? 0 : 1), object, sortKey]).toString('latin1');
    if (this.visited.has(name)) return false;
    if (this.visited.size >= VISITED_MAX) this.visited.clear();
    this.visited.add(name);
    return true;
  }

  private async visitKey(changed: ChangedKey, since: Epoch, visit: KeyVisit): Promise<'done' | 'busy' | 'gone'> {
    const { container } = this.work;
    const heads = this.log.headsOf(changed);
    const isDone = !heads || (await visit(heads.object, heads.dkey, since));
    const keepsChanges = (this.work.flags & AggregateFlag.KEEP_CHANGES) !== 0;
    if (changed.sortKey.length === 0 && !keepsChanges)
      for (const interval of this.filedUnder) await this.forgetRemovedDkeys(interval, changed);
    if (heads?.dkey && isDone) this.noteLaterCreation(heads.object, heads.dkey);
    const isThere = heads && [heads.object, heads.dkey].every((head) => !head || container.heads.current(head)?.no === head.no);
    if (isThere || keepsChanges || this.log.headsOf(changed)) return isDone ? 'done' : 'busy';
    for (const interval of this.filedUnder) container.store.umem.remove(this.log.rows.filedKey(interval, changed));
    return 'gone';
  }

  /** A write that arrived late lies beneath what was logged as the first write of the dkey, which therefore needs a visit after all. */
  private noteLaterCreation(object: Head, dkey: Head): void {
    const { range, container } = this.work;
    const later = dkey.log.entries().find(({ epoch }) => epoch > range.hi);
    if (later?.punchMinor === 0 && later.epoch > container.hae) this.log.note(later.epoch, object, dkey);
  }

  /** Otherwise short-lived objects would fill the interval after an old snapshot. */
  private async forgetRemovedDkeys(interval: Epoch, object: ChangedKey): Promise<void> {
    const { pacer } = this.work;
    const { rows } = this.log;
    const prefix = rows.filedKey(interval, object);
    for (const row of rows.scan({ from: prefix.copy(), to: prefix.toPrefixEnd().copy() })) {
      if (!this.log.headsOf(filedKeyOf(row))) rows.remove(row);
      if (pacer.spend('scan')) await pacer.pause();
    }
  }
}
