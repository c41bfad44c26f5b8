import { DaosError, IodType, type Checksummer, type Iod, type Recx } from '@daos/common';
import type { VosFetchedIod, VosPiece } from '@daos/vos';

import type { ObjFetchedIod } from '../../rpc.js';
import { extentsOfPieces, fetchChecksums } from './fetch_checksums.js';

/** The bytes that follow the reply. */
export function dataOf(list: readonly VosFetchedIod[]): Uint8Array[] {
  const all: Uint8Array[] = [];
  for (const { pieces } of list) for (const { data } of pieces) if (data.length > 0) all.push(data);
  return all;
}

/** Turns what VOS found for one descriptor into its reply; without `checksummer` it has no checksums. Throws as `fetchChecksums`. */
export function fetchedIodReply(iod: Iod, found: VosFetchedIod, checksummer: Checksummer | undefined): ObjFetchedIod {
  const { size, wholeSize, pieces } = found;
  if (size === 0 && pieces.length === 0) return { size: 0, present: [] };
  if (iod.type === IodType.SINGLE) {
    return {
      size,
      present: wholeSize === undefined ? undefined : [wholeSize],
      checksums: checksummer && singleChecksum(found, checksummer),
    };
  }
  const extentOf = extentsOfPieces(iod.recxs, pieces);
  return {
    size,
    present: isAllPresent(iod.recxs, pieces) ? undefined : presentTriples(iod.recxs, pieces, extentOf),
    checksums: checksummer && fetchChecksums(checksummer, size, iod.recxs, pieces, extentOf),
  };
}

/** A single value is returned as it was stored, and with what was stored. */
function singleChecksum(found: VosFetchedIod, checksummer: Checksummer): Uint8Array | undefined {
  const piece = found.pieces[0];
  if (!piece || piece.data.length === 0) return undefined;
  const { algorithm } = checksummer;
  if (!piece.stored) {
    const fresh = new Uint8Array(algorithm.length);
    algorithm.digest(piece.data, fresh, 0);
    return fresh;
  }
  const { type, bytes } = piece.stored.checksums;
  if (type !== algorithm.type || bytes.length !== algorithm.length) {
    throw new DaosError('CSUM', `a single value's stored checksum has type ${type}, but the container uses ${algorithm.type}`);
  }
  return bytes;
}

/** Pieces lie within the extents that were asked for, and those of one extent do not overlap. */
function isAllPresent(recxs: readonly Recx[], pieces: readonly VosPiece[]): boolean {
  let missing = 0n;
  for (const { nr } of recxs) missing += nr;
  for (const { recx } of pieces) missing -= recx.nr;
  return missing === 0n;
}

/** Neighbouring pieces are one. */
function presentTriples(recxs: readonly Recx[], pieces: readonly VosPiece[], extentOf: readonly number[]): number[] {
  const triples: number[] = [];
  for (let i = 0; i < pieces.length; i++) {
    const { recx } = pieces[i] as VosPiece;
    const extent = extentOf[i] as number;
    const offset = Number(recx.idx - (recxs[extent] as Recx).idx);
    const count = Number(recx.nr);
    const last = triples.length - 3;
    if (last >= 0 && triples[last] === extent && (triples[last + 1] as number) + (triples[last + 2] as number) === offset) {
      triples[last + 2] = (triples[last + 2] as number) + count;
    } else {
      triples.push(extent, offset, count);
    }
  }
  return triples;
}
