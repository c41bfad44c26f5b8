import { IodType, type Iod } from '@daos/common';

import type { DcObject } from '../object.js';
import { fetchSeen, type ObjFetched, type ObjFetchOptions } from '../shard_fetch.js';
import { requireKeys } from '../tx/exists.js';
import { dcTxRun } from '../tx/run.js';
import { checkFetch } from '../validate.js';
import type { Erasure } from './erasure.js';
import { gather, type CellPart } from './gather.js';
import { MemberLost, awaitingMembers } from './members.js';
import { CellReader } from './reader.js';
import { allEnded } from './scratch.js';
import { wholeValues } from './whole_values.js';

/**
 * Reads values of an object with erasure code, as `dcObjFetch`. Shards that cannot be read are made up for, if they are not more than those of
 * parity: DER_DATA_LOSS.
 */
export async function fetchCells(
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  into: readonly (Uint8Array | undefined)[],
  options: ObjFetchOptions,
): Promise<ObjFetched[]> {
  checkFetch(obj, dkey, iods, into, options.flags ?? 0);
  const { tx, epoch, timeoutMs, signal } = options;
  // the shards have to tell of one moment
  if (tx || epoch) return fetchAt(obj, dkey, iods, into, options);
  return dcTxRun(obj.cont, (own) => fetchAt(obj, dkey, iods, into, { ...options, tx: own }), { readOnly: true, timeoutMs, signal });
}

async function fetchAt(
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  into: readonly (Uint8Array | undefined)[],
  { flags = 0, ...options }: ObjFetchOptions,
): Promise<ObjFetched[]> {
  if (flags !== 0) await requireKeys(obj, dkey, iods, flags, options);
  const isSizeOnly = options.sizeOnly === true;
  const seen = fetchSeen({ obj, group: obj.groupOf(dkey), dkey }, iods, 0, { iods: [] });
  return awaitingMembers(obj, obj.erasure as Erasure, options, async (lost) => {
    const reader = new CellReader(obj, dkey, options, seen, lost);
    for (;;) {
      try {
        return gather(obj, iods, into, await readCells(reader, iods, isSizeOnly), isSizeOnly);
      } catch (error) {
        if (!(error instanceof MemberLost) || !reader.lose(error)) throw error;
      } finally {
        reader.release();
      }
    }
  });
}

/** Has each cell read that holds something of what is asked for. */
async function readCells(reader: CellReader, iods: readonly Iod[], isSizeOnly: boolean): Promise<CellPart[]> {
  const { stripes } = reader.erasure;
  const asked = new Map<number, CellPart['asked'][number][]>();
  const ask = (cell: number, part: CellPart['asked'][number]): void => {
    const parts = asked.get(cell);
    if (parts) parts.push(part);
    else asked.set(cell, [part]);
  };
  iods.forEach((iod, index) => {
    if (iod.type === IodType.SINGLE) {
      ask(reader.holderOfSingles(), { index, extents: [], iod });
      return;
    }
    for (const cell of reader.erasure.dataCells) {
      const held = iod.recxs.map((recx) => stripes.heldBy(cell, recx));
      const extents = held.flatMap((recx, extent) => (recx ? [extent] : []));
      if (extents.length > 0) ask(cell, { index, extents, iod: { ...iod, recxs: held.flatMap((recx) => recx ?? []) } });
    }
  });
  const reads = [...asked].map(async ([cell, parts]): Promise<CellPart> => {
    const own = parts.map(({ iod }) => iod);
    const found = await wholeValues(reader, cell, own, await reader.read(cell, own), isSizeOnly);
    return { cell, asked: parts, found };
  });
  return allEnded(reads);
}
