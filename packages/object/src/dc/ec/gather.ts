import { DaosError, IodType, type Iod, type Recx } from '@daos/common';

import { iodRecords } from '../../chunks.js';
import type { ObjFetched } from '../shard_fetch.js';
import type { DcObject } from '../object.js';
import type { Erasure } from './erasure.js';

/** What one cell has of the values of a fetch. */
export interface CellPart {
  readonly cell: number;
  readonly asked: readonly {
    /** Descriptor of the fetch, and which of its extents the cell has something of. */
    readonly index: number;
    readonly extents: readonly number[];
    /** In the indices of the cell's shard. */
    readonly iod: Iod;
  }[];
  readonly found: readonly ObjFetched[];
}

/** Records of one extent that are there: in its own indices, and where their bytes are. */
interface Present {
  readonly extent: number;
  readonly recx: Recx;
  readonly bytes: Uint8Array;
}

const EMPTY = new Uint8Array(0);

/** Puts together what the cells have. Throws DER_REC2BIG when records are longer than the buffer takes. */
export function gather(
  obj: DcObject,
  iods: readonly Iod[],
  into: readonly (Uint8Array | undefined)[],
  parts: readonly CellPart[],
  isSizeOnly: boolean,
): ObjFetched[] {
  const sizes = iods.map(() => 0);
  const present = iods.map((): Present[] => []);
  const singles = new Map<number, ObjFetched>();
  for (const { cell, asked, found } of parts) {
    asked.forEach(({ index, extents, iod }, i) => {
      const one = found[i] as ObjFetched;
      if (iod.type === IodType.SINGLE) singles.set(index, one);
      else if (one.size > 0) {
        sizes[index] = one.size;
        present[index]?.push(...presentOf(obj.erasure as Erasure, cell, extents, iod, one));
      }
    });
  }
  return iods.map((iod, index) => {
    const single = singles.get(index);
    if (single) return single;
    const pieces = (present[index] as Present[]).sort((a, b) => a.extent - b.extent || (a.recx.idx < b.recx.idx ? -1 : 1));
    const size = sizes[index] as number;
    const data = isSizeOnly ? EMPTY : arrayOf(obj, iod, into[index], size, pieces);
    return { size, data, present: joined(pieces) };
  });
}

/** Takes apart what one cell has of an array, stripe by stripe. */
function* presentOf(erasure: Erasure, cell: number, extents: readonly number[], iod: Iod, found: ObjFetched): Generator<Present> {
  const { size, data } = found;
  let held = 0;
  let heldAt = 0;
  for (const recx of found.present) {
    // they come in the order of the extents
    while (!contains(iod.recxs[held] as Recx, recx)) heldAt += size * Number((iod.recxs[held++] as Recx).nr);
    let at = heldAt + size * Number(recx.idx - (iod.recxs[held] as Recx).idx);
    for (const seen of erasure.stripes.seenAs(cell, recx)) {
      const length = size * Number(seen.nr);
      yield { extent: extents[held] as number, recx: seen, bytes: data.subarray(at, at + length) };
      at += length;
    }
  }
}

function contains(outer: Recx, { idx }: Recx): boolean {
  return outer.idx <= idx && idx < outer.idx + outer.nr;
}

function arrayOf(obj: DcObject, iod: Iod, into: Uint8Array | undefined, size: number, pieces: readonly Present[]): Uint8Array {
  const wanted = (size || iod.size) * iodRecords(iod);
  if (size > 0 && ((iod.size > 0 && iod.size < size) || (into && into.length < wanted))) {
    throw new DaosError('REC2BIG', `records of ${obj.subject} have ${size} bytes, more than fit in the buffer`);
  }
  const target = into ?? Buffer.alloc(wanted);
  let extent = 0;
  let extentAt = 0;
  for (const piece of pieces) {
    while (extent < piece.extent) extentAt += size * Number((iod.recxs[extent++] as Recx).nr);
    target.set(piece.bytes, extentAt + size * Number(piece.recx.idx - (iod.recxs[extent] as Recx).idx));
  }
  return target;
}

/** Neighbours are one, as a single shard would tell it. */
function joined(pieces: readonly Present[]): Recx[] {
  const recxs: Recx[] = [];
  let extent = -1;
  for (const piece of pieces) {
    const last = recxs.at(-1);
    if (last && extent === piece.extent && last.idx + last.nr === piece.recx.idx) {
      recxs[recxs.length - 1] = { idx: last.idx, nr: last.nr + piece.recx.nr };
    } else recxs.push(piece.recx);
    extent = piece.extent;
  }
  return recxs;
}
