import type { RpcDef } from '@daos/cart';
import { IodType, ObjectType, objectIdClass, objectIdEquals, objectIdType, type Epoch, type Iod, type ObjectId } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import type { ShardPlace } from '@daos/placement';

import {
  OBJ_FETCH_LEASED,
  OBJ_FETCH_LINKED,
  SMALL_BYTES_MAX,
  type ObjArrayState,
  type ObjItemsOut,
  type ObjLinked,
  type ObjLinkedIn,
} from '../../rpc/small.js';
import { oidAt, soleGroupOf, type SoleGroup } from '../../sole_group.js';
import { forEachBounded } from '../bounded.js';
import { dcObjFetch } from '../fetch.js';
import { computeGroup } from '../layout.js';
import { DcObject } from '../object.js';
import { isReadable } from '../replicas.js';
import type { ObjOptions } from '../retry.js';
import type { LinkedGrant, LinkedGrants } from '../session/linked_grants.js';
import { sessionTargetOf } from '../session/transport.js';
import type { ObjFetched } from '../shard_fetch.js';
import type { TxRead } from '../tx/read_set.js';
import { checkFetch } from '../validate.js';
import { wireIods } from '../wire_iod.js';
import { readItems, valuesOf, type Item } from './items.js';

const NO_BYTES = Buffer.alloc(0);

/** How values lead to a byte array, and what is wanted of it. */
export interface ArrayLink {
  /** Where the first value holds the array's ID, as `lo` and `hi` in little-endian order. */
  readonly idOffset: number;
  /** The content of an array of up to this size is read too; at most 64 KiB. */
  readonly contentBytesMax: number;
  /** Asks for `isOnlyAkey`. */
  readonly findsOtherAkeys?: boolean;
  /** Asks for shared leases on the arrays. Content then comes only with a lease. */
  readonly grants?: LinkedGrants | undefined;
}

/** A byte array that ends in its first chunk. */
export interface SmallArray {
  readonly size: bigint;
  readonly maxEpoch: Epoch;
  /** It is known to have no holes. */
  readonly isWhole: boolean;
  /** Undefined when it is too large, or has holes. */
  readonly content: Buffer | undefined;
  readonly grant?: LinkedGrant | undefined;
}

export interface LinkedValues {
  readonly values: ObjFetched[];
  /** The dkey is known to have no akey besides those that were fetched. */
  readonly isOnlyAkey: boolean;
  /** Undefined when the caller has to ask the array itself. */
  readonly array: SmallArray | undefined;
}

type Link = ArrayLink & { readonly arrayAkey: Uint8Array };

interface ObjectDkey {
  readonly obj: DcObject;
  readonly dkey: Uint8Array;
}

interface Found extends LinkedValues {
  /** A target of the array has described it, if only as large. */
  readonly isDescribed: boolean;
}

/**
 * Fetches values of dkeys with the small byte arrays that they name. An array on the dkey's leader costs no further request. When content
 * is wanted, the others cost one per target. Outside a transaction, each dkey and each array is read at a moment of its own.
 */
export function dcObjFetchLinked(
  obj: DcObject,
  dkeys: readonly Uint8Array[],
  iods: readonly Iod[],
  link: Link,
  options: ObjOptions = {},
): Promise<LinkedValues[]> {
  const entries = dkeys.map((dkey) => ({ obj, dkey }));
  return dcObjFetchLinkedAcross(entries, iods, link, options);
}

/** As `dcObjFetchLinked`, for dkeys of any objects of one container. */
export async function dcObjFetchLinkedAcross(
  entries: readonly ObjectDkey[],
  iods: readonly Iod[],
  link: Link,
  options: ObjOptions,
): Promise<LinkedValues[]> {
  for (const { obj, dkey } of entries) checkFetch(obj, dkey, iods, [], 0);
  const found = await readLinked(entries, iods, link, options);
  if (found.includes(undefined)) {
    await forEachBounded(found.length, async (i) => {
      if (found[i]) return;
      const { obj, dkey } = entries[i] as ObjectDkey;
      const values = await dcObjFetch(obj, dkey, iods, [], options);
      found[i] = { values, isOnlyAkey: false, array: undefined, isDescribed: false };
    });
  }
  const all = found as Found[];
  if (link.contentBytesMax === 0) return all;
  const apart = all.flatMap(({ values, isDescribed }, index) => {
    const { obj } = entries[index] as ObjectDkey;
    const oid = isDescribed ? undefined : linkedId(obj.cont, values, link.idOffset);
    return oid && mayGetContent(obj.cont, oid, link) ? [{ obj: new DcObject(obj.cont, oid, false), index }] : [];
  });
  const arrays = apart.length === 0 ? [] : await readLinked(apart, [], link, options);
  for (const [i, { index }] of apart.entries()) all[index] = { ...(all[index] as Found), array: arrays[i]?.array };
  return all;
}

/** The content of small byte arrays, with one request per target. Undefined for one that has to be read on its own. */
export async function dcObjFetchSmall(
  arrays: readonly DcObject[],
  arrayAkey: Uint8Array,
  options: ObjOptions,
): Promise<(Buffer | undefined)[]> {
  const items = arrays.map((obj) => ({ obj }));
  const found = await readLinked(items, [], { arrayAkey, idOffset: 0, contentBytesMax: SMALL_BYTES_MAX }, options);
  return found.map((one) => one?.array?.content);
}

function readLinked(wanted: readonly Item[], iods: readonly Iod[], link: Link, options: ObjOptions): Promise<(Found | undefined)[]> {
  const { idOffset, arrayAkey, contentBytesMax, findsOtherAkeys = false, grants } = link;
  return readItems<ObjLinkedIn, ObjLinked, Found>(wanted, {
    rpc: (grants ? OBJ_FETCH_LEASED : OBJ_FETCH_LINKED) as RpcDef<ObjLinkedIn, ObjItemsOut<ObjLinked>>,
    make(head, items, place) {
      const instance = grants?.instanceAt(sessionTargetOf(place));
      return { head, items, iods: wireIods(iods, undefined), idOffset, arrayAkey, contentBytesMax, findsOtherAkeys, instance };
    },
    decode: (holder, reply, data, place) => decode(holder, iods, link, reply, data, place),
    seen: ({ obj, group, dkey }, { array }) => [
      ...(dkey ? [{ obj, group, dkey, ...(!findsOtherAkeys && { iods }) }] : []),
      ...arraySeen(obj.cont, array),
    ],
    options,
  });
}

/** An array cannot grow beyond its first group without a change of the bound there. */
function arraySeen(cont: DcCont, state: ObjArrayState | undefined): TxRead[] {
  if (state?.size === undefined || !isLinkable(cont, state.oid)) return [];
  return [{ obj: new DcObject(cont, state.oid, false), group: (soleGroupOf(cont.uuid, state.oid) as SoleGroup).group }];
}

function decode(
  obj: DcObject,
  iods: readonly Iod[],
  { idOffset, arrayAkey: akey }: Link,
  { values: found, isOnlyAkey, array: state, isLeased }: ObjLinked,
  data: Uint8Array,
  place: ShardPlace,
): Found {
  const contentIod = { akey, type: IodType.ARRAY, size: 1, recxs: [{ idx: 0n, nr: (state?.size ?? 0n) + 1n }] };
  const values = state?.content ? valuesOf(obj, [...iods, contentIod], [...found, state.content], data) : valuesOf(obj, iods, found, data);
  const content = state?.content && values.pop();
  const isDescribed = state !== undefined && (iods.length === 0 || speaksFor(obj.cont, linkedId(obj.cont, values, idOffset), state, place));
  const grant = isLeased && state?.shard !== undefined ? { oid: state.oid, target: sessionTargetOf(place), shard: state.shard } : undefined;
  return { values, isOnlyAkey, array: isDescribed ? smallArrayOf(state, content, grant) : undefined, isDescribed };
}

function linkedId(cont: DcCont, [first]: readonly ObjFetched[], idOffset: number): ObjectId | undefined {
  const oid = first && oidAt(first.data, idOffset);
  return oid && isLinkable(cont, oid) ? oid : undefined;
}

function isLinkable(cont: DcCont, oid: ObjectId): boolean {
  if (objectIdType(oid) !== ObjectType.ARRAY_BYTE || soleGroupOf(cont.uuid, oid) === undefined) return false;
  return objectIdClass(oid).allowedFailures >= cont.redundancyFactor;
}

/** Content under a lease needs a session on the array's target. The caller opens that when it asks the array itself. */
function mayGetContent(cont: DcCont, oid: ObjectId, { grants }: Link): boolean {
  if (!grants) return true;
  const { group, shards } = soleGroupOf(cont.uuid, oid) as SoleGroup;
  const places = computeGroup(cont, oid, group)?.filter((place) => isReadable(place) && shards.includes(place.shard)) ?? [];
  return places.every((place) => grants.instanceAt(sessionTargetOf(place)));
}

/** A target may lack the array, or keep a stale shard of it from an earlier pool map. */
function speaksFor(cont: DcCont, oid: ObjectId | undefined, state: ObjArrayState, { targetId }: ShardPlace): boolean {
  if (!oid || !objectIdEquals(oid, state.oid)) return false;
  const { group, shards } = soleGroupOf(cont.uuid, oid) as SoleGroup;
  const own = computeGroup(cont, oid, group)?.filter((place) => place.targetId === targetId && isReadable(place)) ?? [];
  return own.some(({ shard }) => shards.includes(shard) && shard === (state.shard ?? shard));
}

function smallArrayOf(
  { size, lastExtentStart, maxEpoch }: ObjArrayState,
  fetched: ObjFetched | undefined,
  grant: LinkedGrant | undefined,
): SmallArray | undefined {
  if (size === undefined) return undefined;
  const { present: [first] = [], data = NO_BYTES } = fetched ?? {};
  // The extra byte shows whether the array has grown between the two reads.
  const isComplete = size === 0n || (first?.idx === 0n && first.nr === size);
  const content = isComplete ? Buffer.from(data.buffer, data.byteOffset, Number(size)) : undefined;
  return { size, maxEpoch, isWhole: lastExtentStart === 0n, content, grant };
}
