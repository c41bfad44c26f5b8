import { DaosError, type Epoch, type Iod, type Recx } from '@daos/common';

import { iodRecords } from '../../chunks.js';
import type { Allocate } from '../../ec/split.js';
import type { Stripes } from '../../ec/stripes.js';
import type { ObjFetched } from '../shard_fetch.js';
import type { ArrayPicture } from './picture.js';

/** What a shard of parity knows of an array that a lost cell has a part of. */
export interface KnownArray extends ArrayPicture {
  /** In the indices of the lost cell's shard. */
  readonly iod: Iod;
}

const EMPTY = new Uint8Array(0);

/** The part of an array that a lost cell had, as it is put together. */
export class Rebuilt {
  /** Of which the shard of parity has copies, in indices of users. */
  readonly copies: Recx[] = [];
  /** Of which it has only parity, by the epoch of that, in indices of the cell's shard. */
  readonly coded = new Map<Epoch, Recx[]>();
  private readonly present: Recx[] = [];
  private readonly data: { readonly recx: Recx; readonly bytes: Uint8Array }[] = [];

  /** DER_PROTO for an answer that is none. */
  constructor(
    private readonly stripes: Stripes,
    private readonly cell: number,
    readonly known: KnownArray,
  ) {
    for (const { recx, epoch, isParity } of known.pieces) {
      const own = this.own(recx);
      this.present.push(own);
      if (!isParity) this.copies.push(recx);
      else {
        const same = this.coded.get(epoch);
        if (same) same.push(own);
        else this.coded.set(epoch, [own]);
      }
    }
  }

  takeCopies({ size, data, present }: ObjFetched): void {
    const isWhole =
      size === this.known.size && present.reduce((sum, { nr }) => sum + nr, 0n) === BigInt(iodRecords({ recxs: this.copies }));
    if (!isWhole) throw new DaosError('FETCH_AGAIN', 'replicated extents have changed since a parity shard reported them');
    this.take(
      this.copies.map((recx) => this.own(recx)),
      data,
    );
  }

  takeComputed(recxs: readonly Recx[], bytes: Uint8Array): void {
    this.take(recxs, bytes);
  }

  /** As the lost shard would have answered, but that holes hold anything. Without memory for them, no bytes are wanted. */
  found(allocate?: Allocate): ObjFetched {
    const {
      known: { iod, size },
    } = this;
    if (this.present.length === 0) return { size: 0, data: EMPTY, present: [] };
    return { size, present: this.present, data: allocate ? this.placed(iod, size, allocate) : EMPTY };
  }

  private placed({ recxs }: Iod, size: number, allocate: Allocate): Uint8Array {
    const length = size * iodRecords({ recxs });
    const [first] = this.data;
    // one piece that has all of it is in its place
    if (recxs.length === 1 && first?.bytes.length === length) return first.bytes;
    const target = allocate(length);
    let start = 0;
    for (const { idx, nr } of recxs) {
      for (const { recx, bytes } of this.data) {
        if (recx.idx >= idx && recx.idx < idx + nr) target.set(bytes, start + size * Number(recx.idx - idx));
      }
      start += size * Number(nr);
    }
    return target;
  }

  private own(recx: Recx): Recx {
    const held = this.stripes.heldBy(this.cell, recx);
    if (held?.nr !== recx.nr) throw new DaosError('PROTO', 'a parity shard reported records of another cell');
    return held;
  }

  private take(recxs: readonly Recx[], bytes: Uint8Array): void {
    let at = 0;
    for (const recx of recxs) {
      const length = this.known.size * Number(recx.nr);
      this.data.push({ recx, bytes: bytes.subarray(at, at + length) });
      at += length;
    }
  }
}
