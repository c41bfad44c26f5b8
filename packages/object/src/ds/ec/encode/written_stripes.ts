import { objectIdIsErasureCoded, type Epoch, type EpochRange, type UnitOid } from '@daos/common';
import type { KeyFlavours, VosContainer, VosPage } from '@daos/vos';
import { vosChanges, type VosChange } from '@daos/vos/internal';

import type { Erasure } from '../../../dc/ec/erasure.js';
import { PARITY_INDEX, type Stripes } from '../../../ec/stripes.js';
import type { ArrayPlace } from './read_cells.js';

/** Entries that are looked at in one go, and pages after which the work rests. */
const PAGE = 256;
const PAGES_PER_REST = 16;
/** Dkeys that are remembered as listed. Beyond that, some are listed again. */
const LISTED_MAX = 65_536;

/** Lets others work; may end all with an error. */
export type Rest = () => Promise<void>;

export async function* objectsIn(container: VosContainer, epr: EpochRange, rest: Rest): AsyncGenerator<UnitOid> {
  yield* eachOf((anchor) => container.listObjects(epr, PAGE, anchor), rest);
}

/** The dkeys of erasure-coded objects that the change log has for a range. */
export async function* codedDkeysIn(container: VosContainer, { lo, hi }: EpochRange, rest: Rest): AsyncGenerator<VosChange> {
  const params = { since: lo - 1n, until: hi, limit: PAGE, includes: ({ oid }: UnitOid) => objectIdIsErasureCoded(oid) };
  const listed = new Set<string>();
  for await (const { oid, dkey } of eachOf((anchor) => vosChanges(container, { ...params, anchor }), rest)) {
    const name = dkey && `${oid.oid.hi}.${oid.oid.lo}.${oid.shard}.${oid.layoutVersion}.${Buffer.from(dkey).toString('latin1')}`;
    if (name === undefined || listed.has(name)) continue;
    if (listed.size >= LISTED_MAX) listed.clear();
    listed.add(name);
    yield { oid, dkey };
  }
}

/** Arrays of a shard whose dkeys have a certain cell here, and something that was written in the range; of one dkey, if given. */
export async function* arraysIn(
  container: VosContainer,
  { oid, flavours, dkey: only }: VosChange & { readonly flavours: KeyFlavours },
  epr: EpochRange,
  isOwn: (dkey: Uint8Array) => boolean,
  rest: Rest,
): AsyncGenerator<ArrayPlace> {
  const where = { oid, flavours, epr, limit: PAGE };
  for await (const dkey of only ? [only] : eachOf((anchor) => container.listDkeys({ ...where, ...anchored(anchor) }), rest)) {
    if (!isOwn(dkey)) continue;
    for await (const akey of eachOf((anchor) => container.listAkeys({ ...where, dkey, ...anchored(anchor) }), rest)) {
      yield { oid, flavours, dkey, akey };
    }
  }
}

/** A stripe that has copies. */
export interface WrittenStripe {
  readonly first: bigint;
  /** Bytes of a record. */
  readonly recordSize: number;
  /** Of one of the copies. */
  readonly epoch: Epoch;
}

/** The stripes that copies of the range belong to, in ascending order, each once. */
export async function* stripesIn(
  container: VosContainer,
  stripes: Stripes,
  array: ArrayPlace,
  epr: EpochRange,
  rest: Rest,
): AsyncGenerator<WrittenStripe> {
  let next = 0n;
  const pages = eachOf((anchor) => container.listRecxs({ ...array, epr, limit: PAGE, ...anchored(anchor) }), rest);
  for await (const { recx, recordSize, epoch } of pages) {
    // behind the copies is parity
    if (recx.idx >= PARITY_INDEX) return;
    if (recordSize === 0) continue;
    const { idx, nr } = stripes.stripesOf(recx);
    for (let first = idx > next ? idx : next; first < idx + nr; first += stripes.stripeRecords) {
      yield { first, recordSize, epoch };
      next = first + stripes.stripeRecords;
    }
  }
}

async function* eachOf<T>(page: (anchor: Uint8Array | undefined) => VosPage<T>, rest: Rest): AsyncGenerator<T> {
  let anchor: Uint8Array | undefined;
  for (let pages = 1; ; pages++) {
    const { items, next } = page(anchor);
    yield* items;
    if (!next) return;
    anchor = next;
    if (pages % PAGES_PER_REST === 0) await rest();
    else await new Promise((resolve) => setImmediate(resolve));
  }
}

function anchored(anchor: Uint8Array | undefined): { anchor?: Uint8Array } {
  return anchor ? { anchor } : {};
}

/** Whether a shard has the last cell of parity of a dkey: its target encodes the dkey's stripes. */
export function leadsIn(erasure: Erasure, member: number): (dkey: Uint8Array) => boolean {
  const last = erasure.parityCells.at(-1) as number;
  return (dkey) => erasure.memberOf(dkey, last) === member;
}
