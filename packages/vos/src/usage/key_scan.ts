import { EPOCH_MAX, IodType } from '@daos/common';

import { ChildRows } from '../aggregate/rows.js';
import type { PunchMark } from '../ilog/punch_mark.js';
import { AkeyHead, DkeyHead, type KeyPath, type ObjectHead } from '../layout/head.js';
import { Space } from '../layout/spaces.js';
import type { Umem, UmemEntry } from '../umem/umem.js';
import type { ExtentRef } from '../value/extent/extent_ref.js';
import { USAGE_PER_RECORD_BYTES, keyCharge, recordCharge, type Tally } from './charges.js';
import { PRESENT, piecesBytes, type Present } from './present.js';

/** Rows of one akey that are read in one step. */
const STEP_ROWS = 64;
/** Rows that are read without a pause: some milliseconds. */
export const ROWS_AT_ONCE_MAX = 2048;

/** Yields the number of rows of each step. */
type Steps = Generator<number, void>;

/** Adds up a key and all below it. It bypasses the cache of heads, so it evicts none that a modification under way holds. */
export class KeyScan implements Tally {
  usedBytes = 0;
  storedBytes = 0;
  private mayPause = true;

  constructor(
    private readonly present: Present,
    /** With `used`, old versions are not read, and `storedBytes` means nothing. */
    private readonly wanted: 'used' | 'both',
  ) {}

  /** Undefined when that takes too many rows. */
  atOnce(path: KeyPath): Tally | undefined {
    this.mayPause = false;
    let rows = 0;
    for (const more of this.steps(path)) if ((rows += more) > ROWS_AT_ONCE_MAX) return undefined;
    return this;
  }

  /** The result is an estimate if the key is modified between steps. */
  *steps(path: KeyPath): Steps {
    const { present } = this;
    const { store } = present;
    const { object, dkey, akey } = path;
    const { punch } = present.stateOf(path);
    if (this.wanted === 'used' && punch.epoch > object.maxWrite) return;
    this.usedBytes += present.keyBytes(path);
    if (akey) return yield* this.values(akey, punch);
    if (dkey) this.storedBytes += keyCharge(dkey.key);
    const rows = dkey ? new ChildRows(store, Space.AKEY, dkey.no) : new ChildRows(store, Space.DKEY, object.no);
    for (let page = rows.page(); page; page = rows.page()) {
      for (const row of page) {
        yield 1;
        yield* this.steps(dkey ? { object, dkey, akey: akeyOf(dkey.no, row, store.umem) } : dkeyPathOf(object, row, store.umem));
      }
    }
  }

  private *values(akey: AkeyHead, punch: PunchMark): Steps {
    this.storedBytes += keyCharge(akey.key) - USAGE_PER_RECORD_BYTES;
    const isArray = akey.kind === IodType.ARRAY;
    if (isArray) yield* this.visibleExtents(akey, punch);
    else this.usedBytes += this.present.singleBytes(akey, punch);
    if (this.wanted === 'used') return;
    if (akey.isSpilled) yield* isArray ? this.extents(akey) : this.versions(akey);
    else for (const record of akey.values) this.storedBytes += recordCharge(record);
  }

  private *visibleExtents(akey: AkeyHead, punch: PunchMark): Steps {
    const { store, viewer } = this.present;
    let from = 0n;
    for (let head = this.current(akey); head; head = this.current(akey)) {
      const { pieces, next } = store.extents.window(head, from, false, STEP_ROWS, { epoch: PRESENT, punch, viewer });
      this.usedBytes += piecesBytes(pieces);
      yield next === undefined ? pieces.length : STEP_ROWS;
      if (next === undefined) return;
      from = next;
    }
  }

  private *extents(akey: AkeyHead): Steps {
    const scan = { epr: { lo: 0n, hi: EPOCH_MAX }, limit: STEP_ROWS, isResumable: true };
    let from: ExtentRef | undefined;
    for (let head = this.current(akey); head; head = from && this.current(akey)) {
      const { entries, next } = this.present.store.extents.records(head, { ...scan, ...(from && { from }) });
      for (const { record } of entries) this.storedBytes += recordCharge(record);
      from = next;
      yield entries.length;
    }
  }

  private *versions(akey: AkeyHead): Steps {
    let hi = EPOCH_MAX;
    for (let head = this.current(akey); head; head = this.current(akey)) {
      let rows = 0;
      for (const record of this.present.store.singles.versions(head, 0n, hi)) {
        this.storedBytes += recordCharge(record);
        hi = record.epoch - 1n;
        if (++rows === STEP_ROWS) break;
      }
      yield rows;
      if (rows < STEP_ROWS) return;
    }
  }

  /** The rows of an akey must not be read with an outdated head. A scan that pauses runs outside of any modification. */
  private current(akey: AkeyHead): AkeyHead | undefined {
    if (!this.mayPause || !akey.isSpilled) return akey;
    const head = this.present.store.heads.current(akey);
    return head instanceof AkeyHead && head.no === akey.no && head.kind === akey.kind ? head : undefined;
  }
}

export function dkeyPathOf(object: ObjectHead, { key, value }: UmemEntry, umem: Umem): KeyPath {
  return { object, dkey: DkeyHead.decode(object.no, DkeyHead.keyOf(value), 0, key, value, umem), akey: undefined };
}

function akeyOf(dkeyNo: number, { key, value }: UmemEntry, umem: Umem): AkeyHead {
  return AkeyHead.decode(dkeyNo, AkeyHead.keyOf(value), 0, key, value, umem);
}
