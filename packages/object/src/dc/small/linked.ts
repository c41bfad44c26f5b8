import { IodType, ObjectType, objectIdClass, objectIdEquals, objectIdType, type Epoch, type Iod, type ObjectId } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import type { ShardPlace } from '@daos/placement';

import { OBJ_FETCH_LINKED, type ObjArrayState, type ObjLinked } from '../../rpc/small.js';
import { oidAt, soleGroupOf, type SoleGroup } from '../../sole_group.js';
import { forEachBounded } from '../bounded.js';
import { dcObjFetch } from '../fetch.js';
import { computeGroup } from '../layout.js';
import { DcObject } from '../object.js';
import { isReadable } from '../replicas.js';
import type { ObjOptions } from '../retry.js';
import type { ObjFetched } from '../shard_fetch.js';
import { checkFetch } from '../validate.js';
import { wireIods } from '../wire_iod.js';
import { readItems, valuesOf, type Item } from './items.js';

/** How values lead to a byte array, and what is wanted of it. */
export interface ArrayLink {
  /** Where the first value holds the array's ID, as `lo` and `hi` in little-endian order. */
  readonly idOffset: number;
  /** The content of an array of up to this size is read too; at most 64 KiB. */
  readonly contentBytesMax: number;
  /** Asks for `isOnlyAkey`. */
  readonly findsOtherAkeys?: boolean;
}

/** A byte array that ends in its first chunk. */
export interface SmallArray {
  readonly size: bigint;
  readonly maxEpoch: Epoch;
  /** It is known to have no holes. */
  readonly isWhole: boolean;
  /** Undefined when it is too large, or has holes. */
  readonly content: Buffer | undefined;
}

export interface LinkedValues {
  readonly values: ObjFetched[];
  /** The dkey is known to have only one akey. */
  readonly isOnlyAkey: boolean;
  /** Undefined when the caller has to ask the array itself. */
  readonly array: SmallArray | undefined;
}

interface Found extends LinkedValues {
  /** A target of the array has described it, if only as large. */
  readonly isDescribed: boolean;
}

/**
 * Fetches values of dkeys with the small byte arrays that they name. An array on the dkey's leader costs no further request. When content
 * is wanted, the others cost one per target. Outside a transaction, each dkey and each array is read at a moment of its own.
 */
export async function dcObjFetchLinked(
  obj: DcObject,
  dkeys: readonly Uint8Array[],
  iods: readonly Iod[],
  link: ArrayLink & { readonly arrayAkey: Uint8Array },
  options: ObjOptions = {},
): Promise<LinkedValues[]> {
  const { idOffset, arrayAkey, contentBytesMax, findsOtherAkeys = false } = link;
  for (const dkey of dkeys) checkFetch(obj, dkey, iods, [], 0);
  const read = (wanted: readonly Item[], asked: readonly Iod[]): Promise<(Found | undefined)[]> =>
    readItems(wanted, {
      rpc: OBJ_FETCH_LINKED,
      make: (head, items) => ({ head, items, iods: wireIods(asked, undefined), idOffset, arrayAkey, contentBytesMax, findsOtherAkeys }),
      decode: (holder, reply, data, place) => decode(holder, asked, link, reply, data, place),
      options,
    });
  const entries = dkeys.map((dkey) => ({ obj, dkey }));
  const found = await read(entries, iods);
  const skipped = [...found.keys()].filter((index) => !found[index]);
  await forEachBounded(skipped.length, async (i) => {
    const index = skipped[i] as number;
    const values = await dcObjFetch(obj, dkeys[index] as Uint8Array, iods, [], options);
    found[index] = { values, isOnlyAkey: false, array: undefined, isDescribed: false };
  });
  const all = found as Found[];
  const apart = all.flatMap(({ values, isDescribed }, index) => {
    const oid = contentBytesMax === 0 || isDescribed ? undefined : linkedId(obj.cont, values, idOffset);
    return oid ? [{ obj: new DcObject(obj.cont, oid, false), index }] : [];
  });
  const arrays = await read(apart, []);
  for (const [i, { index }] of apart.entries()) all[index] = { ...(all[index] as Found), array: arrays[i]?.array };
  return all;
}

function decode(
  obj: DcObject,
  iods: readonly Iod[],
  { idOffset, arrayAkey: akey }: ArrayLink & { readonly arrayAkey: Uint8Array },
  { values: found, isOnlyAkey, array: state }: ObjLinked,
  data: Uint8Array,
  place: ShardPlace,
): Found {
  const contentIod = { akey, type: IodType.ARRAY, size: 1, recxs: [{ idx: 0n, nr: (state?.size ?? 0n) + 1n }] };
  const values = state?.content ? valuesOf(obj, [...iods, contentIod], [...found, state.content], data) : valuesOf(obj, iods, found, data);
  const content = state?.content && values.pop();
  const isDescribed = state !== undefined && (iods.length === 0 || speaksFor(obj.cont, linkedId(obj.cont, values, idOffset), state, place));
  return { values, isOnlyAkey, array: isDescribed ? smallArrayOf(state, content) : undefined, isDescribed };
}

function linkedId(cont: DcCont, [first]: readonly ObjFetched[], idOffset: number): ObjectId | undefined {
  const oid = first && oidAt(first.data, idOffset);
  if (!oid || objectIdType(oid) !== ObjectType.ARRAY_BYTE || soleGroupOf(cont.uuid, oid) === undefined) return undefined;
  return objectIdClass(oid).allowedFailures >= cont.redundancyFactor ? oid : undefined;
}

/** A target may lack the array, or keep a stale shard of it from an earlier pool map. */
function speaksFor(cont: DcCont, oid: ObjectId | undefined, state: ObjArrayState, { targetId }: ShardPlace): boolean {
  if (!oid || !objectIdEquals(oid, state.oid)) return false;
  const { group, shards } = soleGroupOf(cont.uuid, oid) as SoleGroup;
  const own = computeGroup(cont, oid, group)?.filter((place) => place.targetId === targetId && isReadable(place)) ?? [];
  return own.some(({ shard }) => shards.includes(shard) && shard === (state.shard ?? shard));
}

function smallArrayOf({ size, lastExtentStart, maxEpoch }: ObjArrayState, fetched: ObjFetched | undefined): SmallArray | undefined {
  if (size === undefined) return undefined;
  const { present: [first] = [], data = Buffer.alloc(0) } = fetched ?? {};
  // The extra byte shows whether the array has grown between the two reads.
  const isComplete = size === 0n || (first?.idx === 0n && first.nr === size);
  const content = isComplete ? Buffer.from(data.buffer, data.byteOffset, Number(size)) : undefined;
  return { size, maxEpoch, isWhole: lastExtentStart === 0n, content };
}
