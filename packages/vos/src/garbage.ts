import { IodType, isDaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';

import { PENDING_BYTES_MAX, SLICE_MS } from './aggregate/pacer.js';
import { EMPTY, getU48, viewOf } from './layout/bytes.js';
import { AkeyHead, DkeyHead, KeyRecord, OBJECT_LOG_COUNT_AT, type Head } from './layout/head.js';
import { ANCHOR_SORT_KEY_BYTES_MAX, PREFIX_BYTES } from './layout/heads.js';
import { IndexKey } from './layout/index_key.js';
import { removeSegments } from './layout/log_segments.js';
import { Space } from './layout/spaces.js';
import type { Store } from './store.js';
import { Drains, type Drain } from './umem/drain.js';
import type { UmemEntry } from './umem/umem.js';
import { ValueRecord } from './value/value_record.js';
import type { GcStatistics } from './contract/statistics.js';

/**
 * Rows that one slice removes, as in DAOS: beside other work, when space is wanted back, and when somebody waits for
 * all of it.
 */
const CREDITS = { slack: 8, tight: 32, max: 4096 } as const;
/** A round that still receives garbage after this time is not keeping up. It asks for one more share per such period, up to a limit. */
const LAG_MS = 30_000;
const LAG_MAX = 10;
/** A full disk is tried again after this time. */
const FULL_RETRY_MS = 1000;
/** Rows of an array that are removed between two looks at the clock. */
const ARRAY_ROWS = 64;
/** With less of the index free than this share, space is wanted back. */
const TIGHT_SHARE = 0.1;

/** How much a slice may remove: see `CREDITS`. */
export type GcPace = keyof typeof CREDITS;

/** A slice that is over. */
export interface GcSlice {
  readonly pace: GcPace;
  /** For how long it held the thread. */
  readonly ms: number;
}

/** How garbage collection goes on beside other work. */
export interface GcOptions {
  /** Asked at the beginning of each round; without it a slice is followed by one turn of the event loop. */
  readonly turns?: (() => GcTurns) | undefined;
  readonly onSlice?: ((slice: GcSlice) => void) | undefined;
}

/** A round of garbage collection as others see it: work in the background that gives them their turn. */
export interface GcTurns {
  /** Between slices; resolves when the next one may begin. */
  yield(): Promise<void>;
  /** Replaces `yield` while no writer needs the space, and may rest. `lag`: the multiple of its usual share of time that the round needs. */
  pace?(lag: number): Promise<void>;
  /** Ends a rest. */
  wakeup?(): void;
  end(): void;
}

/** What DEAD rows stand for: the deepest come first, so that the space under them is back soon and queues stay short. */
const Kind = { AKEY: 1, DKEY: 2, OBJECT: 3 } as const;
type Kind = (typeof Kind)[keyof typeof Kind];
const DEAD_NO_AT = 2;
const DYING_NO_AT = 1;
/** What is known of a container's transactions, use and changes. */
const CONTAINER_SPACES = [Space.DTX_ACTIVE, Space.DTX_COMMITTED, Space.USAGE, Space.CHANGE];

/** Removes what belongs to a row. False when the slice is used up before; the row stays then. */
type RemoveOne = (row: UmemEntry) => boolean;

interface Queue {
  readonly drain: Drain;
  readonly removeOne: RemoveOne;
}

type Counts = { -readonly [K in keyof GcStatistics]: number };

const NOTHING: GcStatistics = { conts: 0, objs: 0, dkeys: 0, akeys: 0, singvs: 0, recxs: 0 };

/**
 * Removes what was detached, in slices: to delete a container, an object, a dkey or an akey is to write one row, and
 * what is below it goes here, values first, then the key above them. A slice lies within one batch of the index, so after a
 * restart the work goes on where the index stands.
 */
export class Garbage {
  private readonly key = new IndexKey();
  private readonly drains: Drains;
  /** What was detached, and at last the containers, in the order in which it goes. */
  private readonly queues: readonly Queue[];
  private granted = 0;
  private budget = 0;
  private deadline = 0;
  private counts: Counts = { ...NOTHING };
  private running: Promise<void> | undefined;
  private turns: GcTurns | undefined;
  /** When garbage was last added. */
  private addedMs = 0;
  /** A writer waits for this round. */
  private isHastened = false;
  private waiting = 0;
  /** Something may be left that the running pass has not seen. */
  private isWanted = false;
  private stopped = false;
  /** Longest time that a slice has held the thread. */
  longestSliceMs = 0;

  constructor(
    private readonly store: Store,
    private readonly options: GcOptions = {},
  ) {
    this.drains = new Drains(store.umem);
    this.queues = [
      { drain: this.drains.of(deadKey(this.key, Kind.AKEY)), removeOne: (row) => this.removeDeadAkey(row) },
      { drain: this.drains.of(deadKey(this.key, Kind.DKEY)), removeOne: (row) => this.removeDeadDkey(row) },
      { drain: this.drains.of(deadKey(this.key, Kind.OBJECT)), removeOne: (row) => this.removeDeadObject(row) },
      { drain: this.drains.of(this.key.space(Space.DYING)), removeOne: (row) => this.removeContainer(row) },
    ];
  }

  get statistics(): GcStatistics {
    return { ...this.counts };
  }

  get isRunning(): boolean {
    return this.running !== undefined;
  }

  /** For a writer that needs space: the current round rests no more. False when there is none. */
  hasten(): boolean {
    this.turns?.wakeup?.();
    return (this.isHastened = this.isRunning);
  }

  reset(): void {
    this.counts = { ...NOTHING };
  }

  /**
   * Takes an object, dkey or akey with everything below it out of the index at once: O(1). It is removed in the
   * background.
   */
  detach(head: Head): void {
    const { heads, umem } = this.store;
    // what is changed below it must be in the index before it is looked for there
    heads.writeBack();
    const kind = head instanceof AkeyHead ? Kind.AKEY : head instanceof DkeyHead ? Kind.DKEY : Kind.OBJECT;
    heads.remove(head);
    const key = deadKey(this.key, kind).u48(head.no);
    umem.put(key, kind === Kind.AKEY ? encoded(head as AkeyHead) : EMPTY);
    this.drains.of(deadKey(new IndexKey(), kind)).added(key.copy());
    this.start();
  }

  /** Marks a container, which nobody can open any more, to be removed from the next `start` on. */
  condemn(containerNo: number): void {
    const key = this.key.space(Space.DYING).u48(containerNo);
    this.store.umem.put(key, EMPTY);
    this.drains.of(new IndexKey().space(Space.DYING)).added(key.copy());
  }

  /** Starts, or goes on, removing what is marked. */
  start(): void {
    this.isWanted = true;
    this.addedMs = performance.now();
    if (this.stopped || this.running) return;
    this.running = this.run()
      .catch((error: unknown) => {
        this.isWanted = false;
        if (isDaosError(error, 'NOSPACE')) setTimeout(() => this.start(), FULL_RETRY_MS).unref();
        else getLogger('vos').error(`garbage collection stopped: ${String(error)}`);
      })
      .finally(() => {
        this.running = undefined;
        // something was detached after the last look
        if (this.isWanted) this.start();
        else this.isHastened = false;
      });
  }

  /** Resolves when nothing is left to remove, or removal has stopped. */
  async idle(): Promise<void> {
    this.waiting++;
    this.hasten();
    try {
      while (this.running) await this.running;
    } finally {
      this.waiting--;
    }
  }

  async stop(): Promise<void> {
    this.stopped = true;
    this.hasten();
    while (this.running) await this.running;
  }

  private async run(): Promise<void> {
    const { umem } = this.store;
    this.turns = this.options.turns?.();
    try {
      await this.slices(this.turns);
    } finally {
      this.turns?.end();
      this.turns = undefined;
    }
    await (this.isHastened || !umem.durableLater ? umem.durable() : umem.durableLater());
  }

  private async slices(turns: GcTurns | undefined): Promise<void> {
    const { umem } = this.store;
    const begunMs = performance.now();
    for (;;) {
      // others first; a caller that waits for the end has no time for that
      if (!turns || this.waiting > 0) await new Promise((resolve) => setImmediate(resolve));
      else if (!turns.pace || this.isHastened || umem.shortage) await turns.yield();
      else await turns.pace(Math.min(LAG_MAX, (this.addedMs - begunMs) / LAG_MS));
      if (this.stopped) return;
      this.isWanted = false;
      umem.checkWritable();
      if (!this.slice()) return;
      if (umem.shortage || umem.pendingBytes() > PENDING_BYTES_MAX) await umem.durable();
    }
  }

  /** Removes some rows. False when nothing is left to remove. */
  private slice(): boolean {
    const begun = performance.now();
    this.deadline = begun + SLICE_MS;
    const pace = this.pace();
    this.granted = this.budget = CREDITS[pace];
    this.store.heads.writeBack();
    const isDone = this.queues.every(({ drain, removeOne }) => this.removeRows(drain, removeOne));
    this.store.space.rowsRemoved();
    const ms = performance.now() - begun;
    this.longestSliceMs = Math.max(this.longestSliceMs, ms);
    this.options.onSlice?.({ pace, ms });
    return !isDone;
  }

  private pace(): GcPace {
    if (this.waiting > 0) return 'max';
    const { space, umem } = this.store;
    const isTight = space.freeBytes < space.totalBytes * TIGHT_SHARE;
    return isTight || umem.isAwaited !== true ? 'tight' : 'slack';
  }

  /** However slow the index is, a slice removes something. */
  private isSpent(): boolean {
    return this.budget <= 0 || (this.budget < this.granted && performance.now() >= this.deadline);
  }

  private removeDeadAkey({ value }: UmemEntry): boolean {
    if (!this.removeValues(AkeyHead.decode(0, EMPTY, 0, EMPTY, value, this.store.umem))) return false;
    this.counts.akeys++;
    return true;
  }

  private removeDeadDkey({ key }: UmemEntry): boolean {
    if (!this.removeAkeys(getU48(viewOf(key), DEAD_NO_AT))) return false;
    this.counts.dkeys++;
    return true;
  }

  private removeDeadObject({ key }: UmemEntry): boolean {
    if (!this.removeDkeys(getU48(viewOf(key), DEAD_NO_AT))) return false;
    this.counts.objs++;
    return true;
  }

  private removeContainer({ key }: UmemEntry): boolean {
    const containerNo = getU48(viewOf(key), DYING_NO_AT);
    const isEmpty = this.removeBelow(Space.OBJECT, containerNo, ({ value }) => {
      const view = viewOf(value);
      if (!this.removeDkeys(getU48(view, 0))) return false;
      removeSegments(this.store.umem, getU48(view, 0), view.getUint32(OBJECT_LOG_COUNT_AT));
      this.counts.objs++;
      return true;
    });
    if (!isEmpty || !CONTAINER_SPACES.every((space) => this.removeBelow(space, containerNo, () => true))) return false;
    this.counts.conts++;
    return true;
  }

  private removeDkeys(objectNo: number): boolean {
    return this.removeBelow(Space.DKEY, objectNo, (entry) => {
      const no = KeyRecord.no(viewOf(entry.value));
      this.store.heads.forgetDkey(objectNo, DkeyHead.keyOf(entry.value));
      if (!this.removeAkeys(no)) return false;
      this.removeSideRows(entry);
      if (no !== 0) this.counts.dkeys++;
      return true;
    });
  }

  private removeAkeys(dkeyNo: number): boolean {
    return this.removeBelow(Space.AKEY, dkeyNo, (entry) => {
      const head = AkeyHead.decode(dkeyNo, EMPTY, 0, EMPTY, entry.value, this.store.umem);
      this.store.heads.forgetAkey(dkeyNo, AkeyHead.keyOf(entry.value));
      if (head.no !== 0 && !this.removeValues(head)) return false;
      this.removeSideRows(entry);
      if (head.no !== 0) this.counts.akeys++;
      return true;
    });
  }

  /** Removes the rows of a space below a parent, each after what `removeOne` removes for it. True when all are gone. */
  private removeBelow(space: number, parentNo: number, removeOne: RemoveOne): boolean {
    const drain = this.drains.of(this.key.space(space).u48(parentNo));
    if (!this.removeRows(drain, removeOne)) return false;
    this.drains.forget(this.key.space(space).u48(parentNo));
    return true;
  }

  private removeRows(drain: Drain, removeOne: RemoveOne): boolean {
    while (!this.isSpent()) {
      const row = drain.first();
      if (!row) return true;
      if (!removeOne(row)) return false;
      drain.removeFirst();
      this.budget--;
    }
    return false;
  }

  /** False when the slice is used up; what is left is in rows, the head is as it was. */
  private removeValues(head: AkeyHead): boolean {
    if (head.kind !== IodType.ARRAY) return this.removeVersions(head);
    while (!this.isSpent()) {
      const { records, credits, isEmpty } = this.store.extents.drain(head, Math.min(this.budget, ARRAY_ROWS), this.drains);
      this.budget -= Math.min(this.budget, ARRAY_ROWS) - credits;
      this.counts.recxs += records;
      if (isEmpty) return true;
    }
    return false;
  }

  private removeVersions(head: AkeyHead): boolean {
    const { data } = this.store;
    const isApart = head.isSpilled || head.values[0]?.isApart === true;
    const isEmpty =
      !isApart ||
      this.removeBelow(Space.VALUE, head.no, ({ value }) => {
        data.free(ValueRecord.decode(value));
        this.counts.singvs++;
        return true;
      });
    if (!isEmpty) return false;
    for (const value of head.values) {
      if (value.isApart) continue;
      data.free(value);
      this.counts.singvs++;
    }
    return true;
  }

  /** The rows that belong to the head of a dkey or akey. */
  private removeSideRows({ key, value }: UmemEntry): void {
    const view = viewOf(value);
    removeSegments(this.store.umem, KeyRecord.no(view), KeyRecord.logCount(view));
    if (key.length - PREFIX_BYTES <= ANCHOR_SORT_KEY_BYTES_MAX) return;
    this.store.umem.remove(this.key.space(Space.LONG_KEY).u48(KeyRecord.no(view)));
  }
}

function deadKey(key: IndexKey, kind: Kind): IndexKey {
  return key.space(Space.DEAD).u8(kind);
}

function encoded(head: AkeyHead): Uint8Array {
  const bytes = new Uint8Array(head.encodedBytes);
  head.encode(bytes, viewOf(bytes));
  return bytes;
}
