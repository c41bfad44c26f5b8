import { IodType, QueryFlag, type Epoch, type Recx } from '@daos/common';

import type { DcObject } from '../object.js';
import type { ObjQueryKeys, ObjQueryResult } from '../query_group.js';
import type { Erasure } from './erasure.js';
import { askKeyHolders } from './members.js';
import { askPicture, type PictureOptions } from './picture.js';

export interface SeenExtent {
  readonly recx: Recx;
  readonly epoch: Epoch;
  readonly recordSize: number;
}

export interface ExtentsPage {
  readonly items: readonly SeenExtent[];
  readonly next: Uint8Array | undefined;
}

export interface ExtentsRange {
  readonly anchor: Uint8Array | undefined;
  readonly limit: number;
  readonly isDescending: boolean;
}

export type QueryArray = (flags: number, keys: ObjQueryKeys) => Promise<ObjQueryResult>;

/** Stripes that are looked at first; more when nothing is there. */
const WINDOW_STRIPES = 256n;

/** One page of the visible extents of an array, from either end. An anchor is the index at which it goes on. */
export async function listExtents(
  obj: DcObject,
  erasure: Erasure,
  dkey: Uint8Array,
  akey: Uint8Array,
  { anchor, limit, isDescending }: ExtentsRange,
  options: PictureOptions,
  query: QueryArray,
): Promise<ExtentsPage> {
  const first = (await query(QueryFlag.MIN | QueryFlag.RECX, { dkey, akey })).recx;
  const last = (await query(QueryFlag.MAX | QueryFlag.RECX, { dkey, akey })).recx;
  if (!first || !last) return { items: [], next: undefined };
  const given = anchor && Buffer.from(anchor).readBigUInt64BE();
  let from = isDescending ? first.idx : (given ?? first.idx);
  let to = isDescending ? (given ?? last.idx + last.nr) : last.idx + last.nr;
  const items: SeenExtent[] = [];
  for (let records = WINDOW_STRIPES * erasure.stripes.stripeRecords; from < to && items.length <= limit; records *= 2n) {
    const nr = records < to - from ? records : to - from;
    const window = { idx: isDescending ? to - nr : from, nr };
    const seen = await lookAt(obj, erasure, dkey, akey, window, options);
    for (const extent of isDescending ? seen.reverse() : seen) addExtent(items, extent, isDescending);
    if (isDescending) to -= nr;
    else from += nr;
  }
  const shown = items.slice(0, limit);
  if (shown.length === items.length) return { items: shown, next: undefined };
  const { idx, nr } = (shown.at(-1) as SeenExtent).recx;
  const next = Buffer.alloc(8);
  next.writeBigUInt64BE(isDescending ? idx : idx + nr);
  return { items: shown, next };
}

/** Extents of a window in ascending order, from a shard of parity, or of those of data what each has. */
async function lookAt(
  obj: DcObject,
  erasure: Erasure,
  dkey: Uint8Array,
  akey: Uint8Array,
  window: Recx,
  options: PictureOptions,
): Promise<SeenExtent[]> {
  const { stripes, parityCells } = erasure;
  const parts = await askKeyHolders(obj, erasure, dkey, options, async (route, cell) => {
    const isParity = parityCells.includes(cell);
    const held = isParity ? window : stripes.heldBy(cell, window);
    if (!held) return [];
    const iod = { akey, type: IodType.ARRAY, size: 0, recxs: [held] };
    const [array] = await askPicture(obj, erasure, dkey, [iod], route, options);
    return (array?.pieces ?? []).flatMap(({ recx, epoch }) =>
      (isParity ? [recx] : [...stripes.seenAs(cell, recx)]).map((seen) => ({ recx: seen, epoch, recordSize: array?.size ?? 0 })),
    );
  });
  return parts.flat().sort((a, b) => (a.recx.idx < b.recx.idx ? -1 : 1));
}

/** Windows and cells cut extents that belong together. */
function addExtent(items: SeenExtent[], extent: SeenExtent, isDescending: boolean): void {
  const last = items.at(-1);
  const [lower, upper] = isDescending ? [extent, last] : [last, extent];
  if (last && lower && upper && last.epoch === extent.epoch && lower.recx.idx + lower.recx.nr === upper.recx.idx) {
    items[items.length - 1] = { ...last, recx: { idx: lower.recx.idx, nr: lower.recx.nr + upper.recx.nr } };
  } else items.push(extent);
}
