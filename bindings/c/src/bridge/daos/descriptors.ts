import type { FetchIod, FetchedValue, UpdateIod } from '@daos/client';
import { Cond, DaosError, IodType, type Recx } from '@daos/common';

import type { Descriptor } from '../../api/compound_parameters.js';
import { DAOS_OBJ } from '../../api/types/daos_obj.js';
import { StructView } from '../../wire/struct.js';
import { recxBytes } from '../../wire/values.js';

/** Converts between `daos_iod_t` and the descriptors of the client. `flags` are those of the whole operation. */

export function updateIodOf(iod: Descriptor, flags: number): UpdateIod {
  const { akey, recxs, size, data } = iod;
  const bytes = bytesOf(iod, size.value);
  // The client checks the length of an array's value, after its extents. That of a single value is all it knows of its size.
  if (iod.type === IodType.SINGLE && bytes > data.capacity)
    throw new DaosError('REC2BIG', `the descriptor needs ${bytes} bytes, but its buffers have ${data.capacity}`);
  const common = { akey, value: size.value === 0 ? null : data.bytes.subarray(0, bytes), flags: ownFlags(iod, flags) };
  if (iod.type === IodType.SINGLE) return { type: 'single', ...common };
  if (iod.type === IodType.ARRAY) return { type: 'array', recordSize: size.value, recxs, ...common };
  throw new DaosError('INVAL', `invalid descriptor type ${iod.type}`);
}

export function fetchIodOf(iod: Descriptor, flags: number, isSizeOnly: boolean): FetchIod {
  const common = { akey: iod.akey, flags: ownFlags(iod, flags) };
  if (iod.type !== IodType.ARRAY) return { type: 'single', ...common };
  // Without a buffer the client makes one, and `returnFetched` finds that it does not fit.
  const fits = !isSizeOnly && iod.data.capacity > 0 && bytesOf(iod, iod.size.value) <= iod.data.capacity;
  return { type: 'array', recxs: iod.recxs, recordSize: isSizeOnly ? 0 : iod.size.value, ...(fits && { into: iod.data.bytes }), ...common };
}

/** Returns the size, the map, and the data if the caller has offered a buffer. False if that is too short. */
export function returnFetched(iod: Descriptor, { size, data, present }: FetchedValue): boolean {
  iod.size.set(size);
  if (!iod.map.isNull) returnMap(iod, size, present);
  if (iod.data.capacity === 0) return true;
  if (bytesOf(iod, size) > iod.data.capacity) return false;
  const bytes = iod.type === IodType.ARRAY ? size * recordsUpToLast(iod.recxs, present) : size;
  if (data.buffer === iod.data.bytes.buffer) iod.data.commit(bytes);
  else iod.data.write(data.subarray(0, bytes));
  return true;
}

/** As in DAOS, the hole behind the last record that exists does not count as data. */
function recordsUpToLast(wanted: readonly Recx[], present: readonly Recx[]): number {
  let before = wanted.reduce((records, { nr }) => records + nr, 0n);
  const sorted = present.toSorted((a, b) => Number(a.idx - b.idx));
  for (const { idx, nr } of wanted.toReversed()) {
    before -= nr;
    const last = lastBelow(sorted, idx + nr);
    const end = last ? last.idx + last.nr : 0n;
    if (nr > 0n && end > idx) return Number(before + (end < idx + nr ? end - idx : nr));
  }
  return 0;
}

function lastBelow(sorted: readonly Recx[], end: bigint): Recx | undefined {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle]?.idx ?? end) < end) low = middle + 1;
    else high = middle;
  }
  return sorted[low - 1];
}

function returnMap({ type, map, mapRecxs }: Descriptor, size: number, present: readonly Recx[]): void {
  const sorted = [...present].sort((a, b) => Number(a.idx - b.idx));
  const none = { idx: 0n, nr: 0n };
  new StructView(DAOS_OBJ.structs.daos_iom_t, map.bytes).set({
    iom_type: type,
    iom_size: size,
    iom_nr_out: type === IodType.ARRAY ? sorted.length : Number(size > 0),
    iom_recx_lo: recxBytes([sorted[0] ?? none]),
    iom_recx_hi: recxBytes([sorted.at(-1) ?? none]),
  });
  map.commit();
  mapRecxs.write(recxBytes(sorted).subarray(0, mapRecxs.capacity));
}

function bytesOf({ type, recxs }: Descriptor, size: number): number {
  return type === IodType.ARRAY ? size * recxs.reduce((records, { nr }) => records + Number(nr), 0) : size;
}

/** Callers leave `iod_flags` uninitialized unless they say that it counts. */
function ownFlags(iod: Descriptor, flags: number): number {
  return flags & Cond.PER_AKEY ? iod.flags : 0;
}
