import type { KeyFlavour, UnitOid } from '@daos/common';

import { stateOf } from '../container.js';
import { IndexKey } from '../layout/index_key.js';
import { appendSortKey } from '../layout/sort_key.js';
import { Space } from '../layout/spaces.js';
import type { KeyFlavours, VosContainer } from '../types.js';
import { placeEncode } from './place.js';

/** A position among the keys of an object that is the same on all of its shards. Both parts are results of `vosKeyOrder`, or empty. */
export interface VosKeyPosition {
  readonly dkey: Uint8Array;
  /** Empty: before the first akey. */
  readonly akey: Uint8Array;
}

const scratch = new IndexKey();

/** Bytes that sort as the key does in the index. Long keys with the same hash have the same. */
export function vosKeyOrder(key: Uint8Array, flavour: KeyFlavour): Uint8Array {
  appendSortKey(scratch.space(Space.DKEY), key, flavour, 0);
  return scratch.bytes.slice(1, scratch.length);
}

export function vosPositionCompare(a: VosKeyPosition, b: VosKeyPosition): number {
  return Buffer.compare(a.dkey, b.dkey) || Buffer.compare(a.akey, b.akey);
}

/** The anchor with which `vosShardExport` begins at a position. `dkey` names the dkey there, among those with the same hash. */
export function vosShardAnchor(
  container: VosContainer,
  { oid, flavours }: { readonly oid: UnitOid; readonly flavours: KeyFlavours },
  position: VosKeyPosition,
  dkey?: Uint8Array,
): Uint8Array | undefined {
  const { heads, no } = stateOf(container);
  const object = heads.findObject(no, oid);
  if (!object || position.dkey.length === 0) return undefined;
  const first = scratch.space(Space.DKEY).u48(object.no).raw(position.dkey).copy();
  if (position.akey.length === 0) return placeEncode({ dkey: first });
  const head = dkey ? heads.findDkey(object.no, dkey, flavours.dkey) : heads.at(first);
  if (!head) return placeEncode({ dkey: first });
  return placeEncode({ dkey: head.indexKey, akey: scratch.space(Space.AKEY).u48(head.no).raw(position.akey).copy() });
}
