import type { Epoch, Iod, Recx } from '@daos/common';

import type { ModelAkey, ModelRecord } from './tree.js';

export interface ModelPiece {
  lo: number;
  hi: number;
  epoch: Epoch;
  data: Uint8Array;
}

export const INDEX_LIMIT = 600;

/** The part [lo, hi] of a record. */
export function cut(record: ModelRecord, lo: number, hi: number): ModelRecord {
  return { ...record, lo, hi, data: record.data?.subarray((lo - record.lo) * record.size, (hi + 1 - record.lo) * record.size) };
}

/** An array without records is as if it had never been written. */
export function takeBack(akey: ModelAkey, tx: number): void {
  const left = akey.records.filter((record) => record.tx !== tx);
  const isEmptied = left.length === 0 && akey.records.length > 0 && akey.removedAt.size === 0;
  akey.records = left;
  if (isEmptied) akey.recordSize = 0;
}

export function applyExtents(akey: ModelAkey, iod: Iod, value: Uint8Array, epoch: Epoch, tx: number): void {
  if (iod.size > 0 && iod.recxs.some(({ nr }) => nr > 0n)) akey.recordSize = iod.size;
  let at = 0;
  for (const { idx, nr } of iod.recxs) {
    if (nr === 0n) continue;
    const [lo, hi] = [Number(idx), Number(idx + nr) - 1];
    const bytes = Number(nr) * iod.size;
    akey.records = akey.records.filter((r) => r.epoch !== epoch || r.lo !== lo || r.hi !== hi);
    akey.records.push({ epoch, tx, lo, hi, data: iod.size > 0 ? value.subarray(at, at + bytes) : undefined, size: iod.size });
    at += bytes;
  }
}

/** The newest single value above `punch`, as transaction `own` sees it at `epoch`. */
export function visibleSingle(akey: ModelAkey, epoch: Epoch, punch: Epoch, own: number): ModelPiece[] {
  const seen = [...akey.singles].filter(([e, { tx }]) => e <= epoch && e > punch && sees(own, tx));
  const [newest] = seen.sort((a, b) => (a[0] < b[0] ? 1 : -1));
  if (!newest || newest[1].data.length === 0) return [];
  return [{ lo: 0, hi: 0, epoch: newest[0], data: newest[1].data }];
}

/** The same of an array: what is on top in an extent, without holes. */
export function visibleExtents(akey: ModelAkey, { idx, nr }: Recx, epoch: Epoch, punch: Epoch, own: number): ModelPiece[] {
  const pieces: ModelPiece[] = [];
  let open: { record: ModelRecord; lo: number; hi: number } | undefined;
  const candidates = akey.records.filter((r) => r.epoch <= epoch && r.epoch > punch && sees(own, r.tx));
  const close = (): void => {
    if (open?.record.data) {
      const { record, lo, hi } = open;
      const data = open.record.data.subarray((lo - record.lo) * record.size, (hi + 1 - record.lo) * record.size);
      pieces.push({ lo, hi, epoch: record.epoch, data });
    }
    open = undefined;
  };
  const end = Math.min(Number(idx + nr), INDEX_LIMIT + 1);
  // what is on top changes only where records begin or end
  const edges = new Set([Number(idx), ...candidates.flatMap((r) => [r.lo, r.hi + 1])]);
  const starts = [...edges].filter((at) => at >= Number(idx) && at < end).sort((a, b) => a - b);
  starts.forEach((at, i) => {
    const hi = (starts[i + 1] ?? end) - 1;
    let top: ModelRecord | undefined;
    for (const r of candidates) if (r.lo <= at && r.hi >= at && (!top || r.epoch > top.epoch)) top = r;
    if (open && open.record === top) open.hi = hi;
    else {
      close();
      if (top) open = { record: top, lo: at, hi };
    }
  });
  close();
  return pieces;
}

function sees(own: number, tx: number): boolean {
  return tx === 0 || tx === own;
}
