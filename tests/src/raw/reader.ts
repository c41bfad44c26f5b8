import type { Container, DaosObject, FetchIod, OpOptions, Tx } from '@daos/client';
import type { ObjectId } from '@daos/common';
import type { DcObject } from '@daos/object/dc';

import type { View } from './model.js';
import { ARRAY_BYTES, isArray, type Shape } from './modification.js';
import { stampsOf } from './stamps.js';

/** Positions in each redundancy group. */
export type Shards = readonly number[];

/** Each set of shards that a class can do without, the empty one first. */
export function toleratedLosses(className: string): Shards[] {
  const [, replicas, dataCells, parityCells] = /^(?:RP_(\d)|EC_(\d)P(\d))G/.exec(className) ?? [];
  const [size, needed] = replicas ? [Number(replicas), 1] : [Number(dataCells) + Number(parityCells), Number(dataCells)];
  const all = Array.from({ length: size }, (_, shard) => shard);
  const subsets = Array.from({ length: 2 ** size }, (_, bits) => all.filter((shard) => (bits >> shard) & 1));
  return subsets.filter(({ length }) => length <= size - needed);
}

/** A handle to which these shards are out of service. A group that already lacks a shard hides none. */
export function openWithout(container: Container, oid: ObjectId, hidden: Shards): DaosObject {
  const object = container.objOpen(oid, { mode: 'ro' });
  const { dc } = object as DaosObject & { readonly dc: DcObject };
  const placesOf = dc.placesOf.bind(dc);
  dc.placesOf = (group) => {
    const places = placesOf(group);
    const readable = places.filter(({ shard, rebuilding, reintegrating }) => shard >= 0 && !rebuilding && !reintegrating);
    return readable.length < dc.objectClass.groupSize ? places : places.filter((place) => !hidden.includes(readable.indexOf(place)));
  };
  return object;
}

/** Lists all keys, and fetches all values, whether they are listed or not. */
export async function readView(object: DaosObject, { dkeys, akeys }: Shape, tx: Tx | undefined, options: OpOptions): Promise<View> {
  const [values, listed] = [new Map<string, Int32Array>(), new Array<string>()];
  const recxs = [{ idx: 0n, nr: BigInt(ARRAY_BYTES) }];
  const iods = akeys.map((akey): FetchIod => (isArray(akey) ? { akey, type: 'array', recordSize: 1, recxs } : { akey, type: 'single' }));
  for await (const dkey of object.dkeys(tx, options)) listed.push(Buffer.from(dkey).toString());
  for (const dkey of dkeys) {
    for await (const akey of object.akeys(dkey, tx, options)) listed.push(`${dkey}/${Buffer.from(akey).toString()}`);
    for (const [i, { size, data, present }] of (await object.fetch(tx, dkey, iods, options)).entries()) {
      const akey = akeys[i] ?? '';
      values.set(`${dkey}/${akey}`, stampsOf(data, isArray(akey) ? present : [{ idx: 0n, nr: BigInt(size) }]));
    }
  }
  return { values, listed };
}
