import { crc32 } from 'node:zlib';

import { IodType, type Epoch, type Iod } from '@daos/common';

import type { VosFetchedIod } from '../../src/index.js';
import type { ModelPiece } from './model/values.js';
import { checkStored } from './values.js';

/** What shows of an array from one index to another; without data where only the extents were asked for. */
export interface SeenPiece {
  readonly lo: number;
  readonly hi: number;
  readonly epoch: Epoch;
  readonly data: Uint8Array | undefined;
}

/**
 * Ascending pieces as text. Aggregation joins neighbours up to the epoch `aggregated` as it likes, and gives them
 * another epoch: they are told as one, without it.
 */
export function tellPieces(pieces: readonly SeenPiece[], aggregated: Epoch): string[] {
  const told: SeenPiece[] = [];
  for (const piece of pieces) {
    const last = told.at(-1);
    if (last && last.epoch <= aggregated && piece.epoch <= aggregated && last.hi + 1 === piece.lo)
      told[told.length - 1] = join(last, piece);
    else told.push(piece);
  }
  return told.map(({ lo, hi, epoch, data }) => `${lo}+${hi - lo + 1}@${epoch <= aggregated ? '-' : epoch}:${data ? crc32(data) : ''}`);
}

/** Record size and pieces of a fetch. Throws a `Mismatch` when what is stored does not match its checksums. */
export function shownPieces(found: VosFetchedIod | undefined, iod: Iod, sizeOnly: boolean, aggregated: Epoch): unknown[] {
  const { pieces = [], size = 0 } = found ?? {};
  if (!sizeOnly) for (const piece of pieces) checkStored(piece, size, iod.type === IodType.SINGLE);
  const seen = pieces.map(({ recx: { idx, nr }, epoch, data }) => ({
    lo: Number(idx),
    hi: Number(idx + nr) - 1,
    epoch,
    data: sizeOnly ? undefined : data,
  }));
  return [size, ...tellPieces(seen, aggregated)];
}

export function wantedPieces(pieces: readonly ModelPiece[], iod: Iod, sizeOnly: boolean, aggregated: Epoch): unknown[] {
  const [first] = pieces;
  const size = first ? first.data.length / (iod.type === IodType.SINGLE ? 1 : first.hi - first.lo + 1) : 0;
  return [size, ...tellPieces(sizeOnly ? pieces.map((piece) => ({ ...piece, data: undefined })) : pieces, aggregated)];
}

function join(a: SeenPiece, b: SeenPiece): SeenPiece {
  return { lo: a.lo, hi: b.hi, epoch: b.epoch, data: a.data && b.data && Buffer.concat([a.data, b.data]) };
}
