import { IodType, erasureSingleValue, type ErasureCode, type Iod, type Recx, type ShardIod } from '@daos/common';

import { iodRecords } from '../chunks.js';
import { partsOf } from './parts.js';
import type { Stripes } from './stripes.js';

/** What the shards of some cells are to write: all of them the same. */
export interface CellsWrite {
  readonly cells: readonly number[];
  readonly iods: readonly ShardIod[];
  readonly values: readonly Uint8Array[];
}

/** Akeys of which whole stripes and large single values are written with parity; of others the shards of parity get copies. */
export type IsEncoded = (akey: Uint8Array) => boolean;

/** Gives so many bytes of any content. */
export type Allocate = (length: number) => Uint8Array;

const EMPTY = new Uint8Array(0);
/** VOS lays wider holes only over what is there. */
const WIDE_RECORDS = 2n ** 48n - 1n;

/** Collects what one group of cells gets. */
class Share {
  readonly iods: ShardIod[] = [];
  readonly values: Uint8Array[] = [];

  constructor(readonly cells: readonly number[]) {}

  add(iod: ShardIod, recxs: readonly Recx[], value: Uint8Array): void {
    if (recxs.length === 0 && iod.type === IodType.ARRAY) return;
    this.iods.push({ ...iod, recxs });
    this.values.push(value);
  }
}

/**
 * Splits values below one dkey among the shards of a group, as DAOS does: data into their cells, whole stripes with parity, and of all
 * else a copy for each shard of parity. A small single value is whole in the shard of cell 0, with copies; a large one is split. So any shards can be lost that are
 * not more than those of parity. Each value has exactly the bytes that its descriptor describes.
 */
export function splitValues(
  stripes: Stripes,
  code: ErasureCode,
  iods: readonly Iod[],
  values: readonly Uint8Array[],
  isEncoded: IsEncoded,
  allocate: Allocate = (length) => new Uint8Array(length),
): CellsWrite[] {
  const { dataCells, parityCells } = stripes.shape;
  const data = Array.from({ length: dataCells }, (_, cell) => new Share([cell]));
  const parity = Array.from({ length: parityCells }, (_, i) => new Share([dataCells + i]));
  const copies = new Share(parity.flatMap(({ cells }) => cells));
  iods.forEach((iod, i) => {
    const value = values[i] ?? EMPTY;
    if (iod.type === IodType.SINGLE && isEncoded(iod.akey) && !erasureSingleValue(dataCells, iod.size).isWhole) {
      const parts = partsOf(code, value);
      [...data, ...parity].forEach((share, cell) => {
        const part = parts[cell] as Uint8Array;
        share.add({ ...iod, size: part.length, wholeSize: iod.size }, iod.recxs, part);
      });
    } else if (iod.type === IodType.SINGLE) {
      data[0]?.add(iod, iod.recxs, value);
      copies.add(iod, iod.recxs, value);
    } else if (iod.size === 0) punchArray(stripes, iod, data, copies);
    else new ArraySplit(stripes, iod, value, allocate).into(data, copies, isEncoded(iod.akey) ? parity : undefined, code);
  });
  // copies first: of one akey they lie beside the parity
  return [copies, ...data, ...parity].filter((share) => share.iods.length > 0);
}

/** Holes in data, in copies, and in parity of whole stripes: a hole that is very wide lies only over what is there. */
function punchArray(stripes: Stripes, iod: Iod, data: readonly Share[], copies: Share): void {
  for (const share of data) {
    const cell = share.cells[0] as number;
    share.add(
      iod,
      iod.recxs.flatMap((recx) => recordsOf(stripes, cell, recx, stripes.cut(recx).whole)),
      EMPTY,
    );
  }
  const cuts = iod.recxs.map((recx) => ({ recx, ...stripes.cut(recx) }));
  // a very wide one lies only over copies that are there, and has to lie over parity where it hides some of a stripe
  const seen = cuts.flatMap(({ recx, whole, rest }) => (whole && recx.nr >= WIDE_RECORDS ? [...rest, whole] : [recx]));
  const parity = cuts.flatMap(({ whole }) => (whole ? [stripes.parityOf(whole)] : []));
  copies.add(iod, [...seen, ...parity], EMPTY);
}

/** What the shard of a data cell has of an extent: a record has all of a cell only when the stripe is whole. */
function recordsOf(stripes: Stripes, cell: number, recx: Recx, whole: Recx | undefined): Recx[] {
  const held = stripes.heldBy(cell, recx);
  return held ? stripes.apart(held, whole ? [stripes.heldBy(cell, whole) as Recx] : []) : [];
}

/** The bytes of an array's extents, and where they go. */
class ArraySplit {
  /** Byte at which each extent begins. */
  private readonly starts: number[] = [];

  constructor(
    private readonly stripes: Stripes,
    private readonly iod: Iod,
    private readonly value: Uint8Array,
    private readonly allocate: Allocate,
  ) {
    let at = 0;
    for (const recx of iod.recxs) {
      this.starts.push(at);
      at += iod.size * Number(recx.nr);
    }
  }

  /** Without `parity` whole stripes are copied like others. */
  into(data: readonly Share[], copies: Share, parity: readonly Share[] | undefined, code: ErasureCode): void {
    const { stripes, iod } = this;
    const { recxs } = iod;
    const cuts = recxs.map((recx) => (parity ? stripes.cut(recx) : { whole: undefined, rest: [recx] }));
    const values = data.map((share) => {
      const cell = share.cells[0] as number;
      const held = recxs.flatMap((recx, i) => recordsOf(stripes, cell, recx, cuts[i]?.whole));
      const value = this.bytes(recxs.flatMap((recx, i) => this.pieces(cell, recx, i)));
      share.add(iod, held, value);
      return value;
    });
    const rest = cuts.flatMap((cut) => cut.rest.flatMap((recx) => stripes.apart(recx, [])));
    const wholes = cuts.flatMap(({ whole }, i) => (whole ? [{ whole, i }] : []));
    copies.add(iod, rest, this.bytes(cuts.flatMap((cut, i) => cut.rest.map((recx) => this.slice(recx, i)))));
    if (!parity || wholes.length === 0) return;
    const cells = values.map((value, cell) => this.bytes(wholes.map(({ whole, i }) => this.wholeOf(cell, value, whole, i))));
    const made = parity.map(() => this.allocate(cells[0]?.length ?? 0));
    code.encode(cells, made);
    const places = wholes.map(({ whole }) => stripes.parityOf(whole));
    parity.forEach((share, i) => {
      share.add(iod, places, made[i] as Uint8Array);
    });
  }

  /** Whole stripes of extent number `i` in all that a data cell gets. */
  private wholeOf(cell: number, value: Uint8Array, whole: Recx, i: number): Uint8Array {
    const { stripes, iod } = this;
    const own = stripes.heldBy(cell, whole) as Recx;
    let from = own.idx - (stripes.heldBy(cell, iod.recxs[i] as Recx) as Recx).idx;
    for (const recx of iod.recxs.slice(0, i)) from += stripes.heldBy(cell, recx)?.nr ?? 0n;
    return value.subarray(iod.size * Number(from), iod.size * Number(from + own.nr));
  }

  /** Bytes of a data cell's records in a part of extent number `i`. */
  private pieces(cell: number, part: Recx, i: number): Uint8Array[] {
    const held = this.stripes.heldBy(cell, part);
    return held ? [...this.stripes.seenAs(cell, held)].map((recx) => this.slice(recx, i)) : [];
  }

  /** Bytes of a part of extent number `i`. */
  private slice({ idx, nr }: Recx, i: number): Uint8Array {
    const { iod, starts, value } = this;
    const from = (starts[i] as number) + iod.size * Number(idx - (iod.recxs[i] as Recx).idx);
    return value.subarray(from, from + iod.size * Number(nr));
  }

  private bytes(pieces: readonly Uint8Array[]): Uint8Array {
    if (pieces.length <= 1) return pieces[0] ?? EMPTY;
    const joined = this.allocate(pieces.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const piece of pieces) {
      joined.set(piece, at);
      at += piece.length;
    }
    return joined;
  }
}

/** Bytes that a descriptor describes. */
export function bytesOf(iod: Iod): number {
  return iod.type === IodType.SINGLE ? iod.size : iod.size * iodRecords(iod);
}
