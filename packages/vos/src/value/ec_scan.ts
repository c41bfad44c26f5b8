import type { Recx } from '@daos/common';
import { isParityOver } from '@daos/common/internal';

import { INDEX_MAX, PARITY_BIT, isParity, minOf } from './extent/extent_ref.js';
import type { ExtentScan } from './extent_scan.js';
import type { Extents } from './extents.js';
import type { ValueRecord } from './value_record.js';
import { SEES_COMMITTED, joinPieces, type VisiblePiece } from './visibility.js';
import type { EcStripe } from '../contract/values.js';

/** From the largest index down, or from the smallest up. */
type EcScan = Omit<ExtentScan, 'from' | 'limit'>;

/** A piece of data space on the way of a scan: `from` is met first, and descending scans count with negative numbers. */
interface Run {
  readonly from: bigint;
  readonly to: bigint;
  readonly record: ValueRecord;
}

/** Rows of the index that are read at a time. */
const WINDOW_ROWS = 8;

/**
 * The first extent of an erasure-coded array from one end on, in data space. A shard of parity has partial stripes as
 * data and whole ones as parity, which stands for the stripe: of each index the newest record of either counts, so that
 * a punch hides older parity and parity older punches. Parity is in whole cells. O(log n + pieces up to the result).
 */
export function scanEcExtents(extents: Extents, scan: EcScan, stripe: EcStripe): Recx | undefined {
  const { descending } = scan;
  const data = new Layer(runsOf(dataPieces(extents, scan), descending));
  const parity = new Layer(runsOf(parityPieces(extents, scan, stripe), descending));
  const found = firstVisible(parity, data);
  if (!found) return undefined;
  return { idx: descending ? -found.to : found.from, nr: found.to - found.from + 1n };
}

function* runsOf(pieces: Iterable<VisiblePiece>, descending: boolean): Generator<Run, undefined> {
  for (const { record, lo, hi } of pieces) yield descending ? { from: -hi, to: -lo, record } : { from: lo, to: hi, record };
}

/** The runs of one kind of records, disjoint and in order; `run` is the one to look at. */
class Layer {
  run: Run | undefined;

  constructor(private readonly runs: Iterator<Run, undefined>) {
    this.next();
  }

  next(): void {
    this.run = this.runs.next().value;
  }

  /** Passes over all up to an index. */
  skipTo(index: bigint): void {
    while (this.run && this.run.to <= index) this.next();
    if (this.run && this.run.from <= index) this.run = { ...this.run, from: index + 1n };
  }
}

/** Where two layers together first show something that is no hole. */
function firstVisible(a: Layer, b: Layer): Omit<Run, 'record'> | undefined {
  for (;;) {
    const [upper, lower] = isOver(a.run, b.run) ? [a, b] : [b, a];
    if (!upper.run) return undefined;
    const { from, to, record } = upper.run;
    while (lower.run && lower.run.to <= to && !covers(lower.run.record, record)) lower.next();
    const cut = lower.run && lower.run.from <= to && covers(lower.run.record, record) ? lower.run.from - 1n : to;
    if (!record.isHole) return { from, to: cut };
    upper.skipTo(cut);
    lower.skipTo(cut);
  }
}

/** True when `a` is met before `b`, or begins with it and is newer. */
function isOver(a: Run | undefined, b: Run | undefined): boolean {
  if (!a || !b) return a !== undefined;
  return a.from === b.from ? covers(a.record, b.record) : a.from < b.from;
}

/** One of the two is parity, and the other a copy. */
function covers(a: ValueRecord, b: ValueRecord): boolean {
  return isParity(a.lo) ? isParityOver(a, b) : !isParityOver(b, a);
}

function* dataPieces(extents: Extents, scan: EcScan): Generator<VisiblePiece> {
  for (const piece of piecesFrom(extents, scan, scan.descending ? PARITY_BIT - 1n : 0n)) {
    if (isParity(piece.lo)) return;
    yield { ...piece, hi: minOf(piece.hi, PARITY_BIT - 1n) };
  }
}

/** Each piece of parity as the stripes it stands for. A hole that only reaches into parity from below is none of parity. */
function* parityPieces(extents: Extents, scan: EcScan, stripe: EcStripe): Generator<VisiblePiece> {
  for (const { record, lo, hi } of piecesFrom(extents, scan, scan.descending ? INDEX_MAX : PARITY_BIT)) {
    if (!isParity(hi)) return;
    if (!isParity(record.lo)) continue;
    const cellOf = (index: bigint): bigint => (index - PARITY_BIT) / stripe.cellSize;
    yield { record, lo: cellOf(lo) * stripe.stripeSize, hi: (cellOf(hi) + 1n) * stripe.stripeSize - 1n };
  }
}

/** All that shows from an index on, holes included; what a record shows in one run is one piece. */
function* piecesFrom(extents: Extents, scan: EcScan, from: bigint): Generator<VisiblePiece> {
  const { head, descending, epoch, punch, viewer = SEES_COMMITTED } = scan;
  let last: VisiblePiece | undefined;
  for (let at: bigint | undefined = from; at !== undefined;) {
    const window = extents.window(head, at, descending, WINDOW_ROWS, { epoch, punch, viewer });
    for (const piece of descending ? window.pieces.reverse() : window.pieces) {
      const joined: VisiblePiece[] = last ? joinPieces(descending ? [piece, last] : [last, piece]) : [piece];
      if (last && joined.length > 1) yield last;
      last = joined.length > 1 ? piece : joined[0];
    }
    at = window.next;
  }
  if (last) yield last;
}
