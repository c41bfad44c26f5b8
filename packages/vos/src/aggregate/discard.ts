import { DaosError, EPOCH_MAX, IodType, type Epoch, type EpochRange, type KeyFlavour, type UnitOid } from '@daos/common';

import { exactLastWrite, newestValue } from '../changes/last_write.js';
import type { Container } from '../container_state.js';
import { Intent } from '../dtx/view.js';
import { CollapseMode, collapse } from '../ilog/collapse.js';
import { MINOR_MAX, NO_PUNCH } from '../ilog/punch_mark.js';
import { endsWithPunch } from '../order.js';
import { viewOf } from '../layout/bytes.js';
import { AKEY_MAX_EPOCH_AT, AkeyHead, OBJECT_MAX_WRITE_AT, ObjectHead, type Head } from '../layout/head.js';
import { isSameOid } from '../layout/heads.js';
import { Space } from '../layout/spaces.js';
import { unitOidDecode } from '../layout/unit_oid.js';
import { discardArray } from './extents_pass.js';
import { holdObject, removeIfEmpty } from './objects.js';
import { MERGE_WINDOW } from './merge_plan.js';
import { Pacer, type SliceOptions } from './pacer.js';
import { Path } from './path.js';
import { ChildRows } from './rows.js';
import { discardSingle } from './single_values_pass.js';
import { newAggregateCounts } from './statistics.js';
import { isIn, type AggregationContext } from './aggregation_context.js';

/** What is left of an object, dkey or akey. */
interface Left {
  /** Transactions are writing there. */
  readonly isBusy: boolean;
  /** The first update after the range, of the incarnation above that the range ends in. */
  readonly first: Moment | undefined;
}

interface Moment {
  readonly epoch: Epoch;
  readonly minor: number;
}

/** With `spares`, the caller waits for durability. */
export interface DiscardOptions extends SliceOptions, Pick<AggregationContext, 'spares'> {
  readonly keepsLogs?: boolean;
}

const NOTHING: Left = { isBusy: false, first: undefined };

/**
 * Removes all versions between two epochs, of one object or of all, as if they had never been: for rollback, and before
 * data is brought back to a target. Only what transactions are writing at that moment stays. Keys that were made in the
 * range and hold something newer begin with their first remaining update.
 */
export class Discard {
  readonly work: AggregationContext;

  constructor(
    private readonly container: Container,
    range: EpochRange,
    private readonly options: DiscardOptions,
  ) {
    if (range.lo < 0n || range.lo > range.hi) throw new DaosError('INVAL', `cannot discard epochs ${range.lo} to ${range.hi}`);
    const pacer = new Pacer(container.store.umem, () => container.checkOpen(), options);
    const outcome = { isBusy: false, isOutOfSpace: false, checksumErrors: 0, contradictions: [] };
    const view = container.dtx.view(Intent.DISCARD);
    this.work = {
      container,
      range,
      view,
      pacer,
      flags: 0,
      window: MERGE_WINDOW,
      outcome,
      counts: newAggregateCounts(),
      spares: options.spares,
    };
  }

  /** All objects. DER_BUSY beside another discard, or an aggregation of these epochs; DER_OP_CANCELED. */
  async run(): Promise<void> {
    const { container, work } = this;
    const release = container.exclusion.discard(work.range);
    try {
      const rows = new ChildRows(container.store, Space.OBJECT, container.no);
      for (let page = rows.page(); page; page = rows.page()) {
        for (const { key, value } of page) {
          if (viewOf(value).getBigUint64(OBJECT_MAX_WRITE_AT) >= work.range.lo) await this.object(container.store.heads.at(key));
          if (work.pacer.spend('scan')) await work.pacer.pause();
        }
      }
      if (!this.work.spares) await container.store.umem.durable();
    } finally {
      release();
    }
  }

  /** One object; nothing when it is not there. DER_BUSY beside a discard of the container; DER_OP_CANCELED. */
  async runFor(oid: UnitOid): Promise<void> {
    const { container } = this;
    const release = container.exclusion.discardObject();
    try {
      await this.object(container.heads.findObject(container.no, oid));
      if (!this.work.spares) await container.store.umem.durable();
    } finally {
      release();
    }
  }

  /** One dkey of an object. As `runFor`. */
  async runForDkey(oid: UnitOid, key: Uint8Array, flavour: KeyFlavour): Promise<void> {
    const { container } = this;
    const release = container.exclusion.discardObject();
    try {
      await this.object(container.heads.findObject(container.no, oid), async (object) => {
        const dkey = container.heads.findDkey(object.no, key, flavour);
        const until = object
          .current()
          ?.log.entries()
          .find(({ epoch }) => epoch > this.work.range.hi)?.epoch;
        if (dkey) await this.level(new Path(container.heads, dkey, object), until);
      });
      if (!this.work.spares) await container.store.umem.durable();
    } finally {
      release();
    }
  }

  /** One dkey of an object, or all. The object's own log and last write are left to `endObject`. */
  async dkeysOf(object: Head, dkey: Head | undefined): Promise<void> {
    await this.object(object, async (path) => {
      const { isBusy } = await (dkey ? this.level(new Path(this.container.heads, dkey, path)) : this.children(path, object, EPOCH_MAX));
      if (isBusy) throw new DaosError('INPROGRESS', 'a transaction is writing in the epochs that are being discarded');
    });
  }

  /** For an object whose last write is in the range, once its dkeys are done. */
  async endObject(object: Head): Promise<void> {
    const { container, work } = this;
    await this.object(object, async (path) => {
      const found = path.current();
      if (!(found instanceof ObjectHead) || !isIn(work.range, found.maxWrite)) return;
      // It is the modification time of a file, by which a mount also tells whether others have written to it.
      const pace = (): Promise<void> | undefined => (work.pacer.spend('scan') ? work.pacer.pause() : undefined);
      const last = await exactLastWrite(container.store, found, work.range.lo - 1n, pace);
      const head = path.current();
      if (!(head instanceof ObjectHead)) return;
      collapse(head.log, CollapseMode.DISCARD, work.range, NO_PUNCH, work.view);
      this.lowerMaxWrite(head, last);
      if (head.log.count === 0) removeIfEmpty(container, path.keys);
    });
  }

  private async object(head: Head | undefined, work: (path: Path) => Promise<unknown> = (path) => this.level(path)): Promise<void> {
    if (!head) return;
    const release = await holdObject(this.work, head.no, 'discard');
    try {
      const path = new Path(this.container.heads, head, undefined);
      if (!path.current()) return;
      this.container.ledger.mark(path.keys.object);
      await work(path);
    } finally {
      release();
    }
  }

  /** `until`: where the incarnation above ends that the range ends in. */
  private async level(path: Path, until: Epoch = EPOCH_MAX): Promise<Left> {
    const { container, work } = this;
    const { range, view } = work;
    const head = path.current();
    if (!head) return NOTHING;
    if (head instanceof ObjectHead && this.isAllOf(head)) {
      container.detach(path.keys);
      return NOTHING;
    }
    const next = head.log.entries().find(({ epoch }) => epoch > range.hi)?.epoch ?? EPOCH_MAX;
    const left = head instanceof AkeyHead ? await this.values(path, head, next) : await this.children(path, head, next);
    let { isBusy } = left;
    const now = path.current();
    if (!now) return { isBusy, first: undefined };
    const { version } = now.log;
    const newest = now.log.entries().findLast(({ epoch }) => isIn(range, epoch));
    const { keepsLogs, spares } = this.options;
    if (!keepsLogs) collapse(now.log, CollapseMode.DISCARD, range, NO_PUNCH, view);
    if (!keepsLogs && left.first && newest && !endsWithPunch(newest)) {
      const { epoch, minor } = left.first;
      now.log.merge({ epoch, updateMinor: Math.min(minor, MINOR_MAX), punchMinor: 0, owner: 0 });
    }
    if (now.log.version !== version) container.heads.modified(now);
    // what a transaction is writing right now stays
    if (now.log.entries().some(({ epoch }) => isIn(range, epoch))) isBusy = true;
    if (now instanceof ObjectHead && !isBusy && !spares) this.lowerMaxWrite(now, range.lo > 0n ? range.lo - 1n : 0n);
    if (now.log.count === 0 && !isBusy) removeIfEmpty(container, path.keys);
    const first = now.log.entries().find((entry) => entry.epoch > range.hi && !endsWithPunch(entry));
    return { isBusy, first: first && first.epoch < until ? { epoch: first.epoch, minor: first.updateMinor } : undefined };
  }

  /** Everything of the object, and no transaction that could be writing to it. */
  private isAllOf({ key }: ObjectHead): boolean {
    const { lo, hi } = this.work.range;
    if (lo > 0n || hi < EPOCH_MAX || this.work.spares) return false;
    const object = unitOidDecode(key);
    for (const { isWide, oid } of this.container.dtx.open()) if (isWide || isSameOid(oid, object)) return false;
    return true;
  }

  private lowerMaxWrite(object: ObjectHead, to: Epoch): void {
    const { range } = this.work;
    if (!isIn(range, object.maxWrite) && !isIn(range, object.maxCommitted)) return;
    if (isIn(range, object.maxCommitted)) object.maxCommitted = to;
    if (isIn(range, object.maxWrite)) object.maxWrite = to > object.maxCommitted ? to : object.maxCommitted;
    this.container.heads.modified(object);
  }

  private async children(path: Path, head: Head, until: Epoch): Promise<Left> {
    const { container, work } = this;
    const space = head instanceof ObjectHead ? Space.DKEY : Space.AKEY;
    const rows = new ChildRows(container.store, space, path.no);
    let isBusy = false;
    let first: Moment | undefined;
    for (let page = rows.page(); page; page = rows.page()) {
      for (const { key, value } of page) {
        if (!path.current()) return { isBusy, first };
        if (space === Space.DKEY || this.mayHold(value)) {
          const child = container.heads.at(key);
          const left = child ? await this.level(new Path(container.heads, child, path), until) : NOTHING;
          isBusy ||= left.isBusy;
          first = earlier(first, left.first);
        }
        if (work.pacer.spend('scan')) await work.pacer.pause();
      }
    }
    return { isBusy, first };
  }

  /** False when nothing of an akey is as new as the range. */
  private mayHold(value: Uint8Array): boolean {
    const view = viewOf(value);
    const { lo } = this.work.range;
    if (view.getBigUint64(AKEY_MAX_EPOCH_AT) >= lo) return true;
    const newest = AkeyHead.newestLogEpoch(view);
    return newest === undefined || newest >= lo;
  }

  private async values(path: Path, { kind }: AkeyHead, until: Epoch): Promise<Left> {
    if (kind === IodType.NONE) return NOTHING;
    this.work.pacer.beginKey();
    const isBusy = await (kind === IodType.SINGLE ? discardSingle(this.work, path) : discardArray(this.work, path));
    const now = path.current();
    if (now instanceof AkeyHead && !isBusy) this.lowerMaxEpoch(now);
    return { isBusy, first: now instanceof AkeyHead ? this.firstValue(now, until) : undefined };
  }

  private lowerMaxEpoch(akey: AkeyHead): void {
    const { range } = this.work;
    if (range.lo === 0n || !isIn(range, akey.maxEpoch)) return;
    akey.maxEpoch = newestValue(this.container.store, akey, range.lo - 1n);
    this.container.heads.modified(akey);
  }

  private firstValue(head: AkeyHead, until: Epoch): Moment | undefined {
    const { singles, extents } = this.container.store;
    const [lo, hi] = [this.work.range.hi + 1n, until - 1n];
    if (lo > hi || head.maxEpoch < lo) return undefined;
    const records =
      head.kind === IodType.ARRAY
        ? extents.records(head, { epr: { lo, hi }, limit: Infinity }).entries.map(({ record }) => record)
        : singles.versions(head, lo, hi);
    let first: Moment | undefined;
    for (const record of records) first = earlier(first, record);
    return first;
  }
}

function earlier(a: Moment | undefined, b: Moment | undefined): Moment | undefined {
  if (!a || !b) return a ?? b;
  return a.epoch < b.epoch || (a.epoch === b.epoch && a.minor <= b.minor) ? a : b;
}
