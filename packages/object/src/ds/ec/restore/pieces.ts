import type { Recx } from '@daos/common';
import type { VosVersion } from '@daos/vos';
import { MINOR_HOLE, MINOR_RESTATED, MINOR_WRITE } from '@daos/vos/internal';

/** Records that lie one behind the other. */
export type Run = Recx;

/** How values are checked. */
export interface ChecksumForm {
  readonly type: number;
  readonly chunkBytes: number;
}

/** What an array got at one epoch, for some records. */
export interface Piece extends Run {
  /** Bytes of a record; 0: a hole. */
  readonly size: number;
  readonly bytes: Uint8Array;
  /** The bytes are not what was written. */
  readonly isDamaged: boolean;
  readonly form: ChecksumForm | undefined;
  /** Encoding has made it of earlier writes. */
  readonly isRestated?: boolean;
  /** The stored record that it is a part of. */
  readonly version?: VosVersion;
}

/** Its place within its epoch. */
export function minorOf({ size, isRestated }: Pick<Piece, 'size' | 'isRestated'>): number {
  return isRestated ? MINOR_RESTATED : size === 0 ? MINOR_HOLE : MINOR_WRITE;
}

export const endOf = ({ idx, nr }: Run): bigint => idx + nr;

const least = (a: bigint, b: bigint): bigint => (a < b ? a : b);
const most = (a: bigint, b: bigint): bigint => (a > b ? a : b);

export function holeOf({ idx, nr }: Run): Piece {
  return { idx, nr, size: 0, bytes: new Uint8Array(0), isDamaged: false, form: undefined };
}

/** Some records of a piece. */
export function cutPiece(piece: Piece, idx: bigint, nr: bigint): Piece {
  if (idx === piece.idx && nr === piece.nr) return piece;
  const from = piece.size * Number(idx - piece.idx);
  return { ...piece, idx, nr, bytes: piece.size === 0 ? piece.bytes : piece.bytes.subarray(from, from + piece.size * Number(nr)) };
}

/** What of some pieces lies outside of some runs. Both ascend, and neither overlaps itself. */
export function outside(pieces: readonly Piece[], runs: readonly Run[]): Piece[] {
  const left: Piece[] = [];
  let r = 0;
  for (const piece of pieces) {
    let at = piece.idx;
    while (runs[r] && endOf(runs[r] as Run) <= at) r++;
    for (let i = r; at < endOf(piece); i++) {
      const run = runs[i];
      const to = run && run.idx < endOf(piece) ? run.idx : endOf(piece);
      if (to > at) left.push(cutPiece(piece, at, to - at));
      at = run && run.idx < endOf(piece) ? endOf(run) : endOf(piece);
    }
  }
  return left;
}

/** Pieces that lie over others: what shows of both. */
export function over(upper: readonly Piece[], lower: readonly Piece[]): Piece[] {
  if (upper.length === 0 || lower.length === 0) return [...upper, ...lower];
  return sorted([...upper, ...outside(lower, upper)]);
}

export function sorted(pieces: Piece[]): Piece[] {
  return pieces.sort((a, b) => (a.idx < b.idx ? -1 : 1));
}

/** Neighbours become one, as whoever writes them at one time has them. */
export function joined(pieces: readonly Piece[]): Piece[] {
  const groups: Piece[][] = [];
  for (const piece of pieces) {
    const group = groups.at(-1);
    const last = group?.at(-1);
    const isNext = last && endOf(last) === piece.idx && last.size === piece.size && last.isDamaged === piece.isDamaged;
    if (isNext && !last.isRestated === !piece.isRestated) group?.push(piece);
    else groups.push([piece]);
  }
  return groups.map((group) => {
    const first = group[0] as Piece;
    if (group.length === 1) return first;
    return { ...first, nr: endOf(group.at(-1) as Piece) - first.idx, bytes: Buffer.concat(group.map(({ bytes }) => bytes)) };
  });
}

/** Whole cells that single pieces have, of holes or of data. */
export function wholeCells(pieces: readonly Piece[], cellRecords: bigint, isHole: boolean): Run[] {
  return pieces.flatMap((piece) => {
    const from = ((piece.idx + cellRecords - 1n) / cellRecords) * cellRecords;
    const to = (endOf(piece) / cellRecords) * cellRecords;
    return (piece.size === 0) === isHole && to > from ? [{ idx: from, nr: to - from }] : [];
  });
}

/** What lies in all of two lists of runs. */
export function inBoth(a: readonly Run[], b: readonly Run[]): Run[] {
  const found: Run[] = [];
  for (let i = 0, j = 0; i < a.length && j < b.length;) {
    const [x, y] = [a[i] as Run, b[j] as Run];
    const [from, to] = [most(x.idx, y.idx), least(endOf(x), endOf(y))];
    if (to > from) found.push({ idx: from, nr: to - from });
    if (endOf(x) <= endOf(y)) i++;
    else j++;
  }
  return found;
}
