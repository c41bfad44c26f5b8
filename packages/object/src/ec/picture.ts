import type { Epoch, Recx } from '@daos/common';
import { isParityOver } from '@daos/common/internal';

import type { Stripes } from './stripes.js';

/** A visible piece of an array: disjoint from others of its layer, holes included. */
export interface LayerPiece {
  readonly recx: Recx;
  readonly epoch: Epoch;
  readonly isHole: boolean;
}

/** What a shard of parity knows of some records: it has a copy of them, or they are in stripes whose parity it has. */
export interface PicturePiece {
  readonly recx: Recx;
  readonly epoch: Epoch;
  readonly isParity: boolean;
}

interface Run extends LayerPiece {
  readonly end: bigint;
  readonly isParity: boolean;
}

/**
 * What the users of an array see of an extent, told from a shard of parity. Of each record the newer counts: the copy, or the parity, which stands for
 * all of its stripe. `parity` has the whole cells of all stripes that the extent touches. Both layers ascend.
 */
export function pictureOf(
  stripes: Stripes,
  { idx, nr }: Recx,
  copies: readonly LayerPiece[],
  parity: readonly LayerPiece[],
): PicturePiece[] {
  const end = idx + nr;
  const upper = copies.map((piece) => runOf(piece, piece.recx, false));
  const lower = parity.map((piece) => runOf(piece, stripes.stripesOfParity(piece.recx), true));
  const seen: PicturePiece[] = [];
  let [u, l] = [0, 0];
  for (let at = idx; at < end;) {
    while (upper[u] && (upper[u] as Run).end <= at) u++;
    while (lower[l] && (lower[l] as Run).end <= at) l++;
    const here = (run: Run | undefined): Run | undefined => (run && run.recx.idx <= at ? run : undefined);
    const [copy, cell] = [here(upper[u]), here(lower[l])];
    // up to where one of the layers changes
    let to = end;
    for (const run of [upper[u], lower[l]]) {
      const border = run && (run.recx.idx <= at ? run.end : run.recx.idx);
      if (border !== undefined && border < to) to = border;
    }
    const top = copy && !(cell && isParityOver(cell, copy)) ? copy : cell;
    if (top && !top.isHole) add(seen, { recx: { idx: at, nr: to - at }, epoch: top.epoch, isParity: top.isParity });
    at = to;
  }
  return seen;
}

function runOf({ epoch, isHole }: LayerPiece, recx: Recx, isParity: boolean): Run {
  return { recx, end: recx.idx + recx.nr, epoch, isHole, isParity };
}

/** Joins what belongs together. */
function add(seen: PicturePiece[], piece: PicturePiece): void {
  const last = seen.at(-1);
  const joins = last?.epoch === piece.epoch && last.isParity === piece.isParity && last.recx.idx + last.recx.nr === piece.recx.idx;
  if (joins) seen[seen.length - 1] = { ...last, recx: { idx: last.recx.idx, nr: last.recx.nr + piece.recx.nr } };
  else seen.push(piece);
}
