import type { CallResult } from '@daos/cart';
import { DaosError, IodType, type Epoch, type Recx } from '@daos/common';

import {
  OBJ_AKEY_ENUMERATE,
  OBJ_DKEY_ENUMERATE,
  OBJ_KEY2ANCHOR,
  OBJ_RECX_ENUMERATE,
  ObjFlag,
  PAGE_ITEMS_MAX,
  type ObjKeyPage,
} from '../../rpc.js';
import type { ReplicaRoute } from '../replicas.js';
import { anchorAt, anchoredKeys, listBelow, listGroup, type AskPage } from '../ec/list.js';
import { listArray } from '../ec/list_array.js';
import { askKeyHolders } from '../ec/members.js';
import type { DcObject } from '../object.js';
import { callReading } from '../read.js';
import { callRetrying, type ObjOptions } from '../retry.js';
import { checkAkey, checkDkey } from '../validate.js';

/** A page of a listing; `next` undefined at the end. A page may be empty and yet have a next one. */
export interface ObjPage<T> {
  readonly items: readonly T[];
  readonly next: Uint8Array | undefined;
}

export interface ObjListOptions extends ObjOptions {
  readonly anchor?: Uint8Array | undefined;
  readonly limit?: number | undefined;
}

export interface ObjExtent {
  readonly recx: Recx;
  readonly epoch: Epoch;
  readonly recordSize: number;
}

const PAGE_ITEMS_DEFAULT = 512;
/** An anchor of a dkey listing begins with the group in progress. */
const GROUP_BYTES = 2;
/** What `daos_anchor_t` of the C API holds. A lexical dkey of 100 bytes with erasure coding needs 104. */
const ANCHOR_BYTES_MAX = 114;

function limitOf(options: ObjListOptions): number {
  const limit = options.limit ?? PAGE_ITEMS_DEFAULT;
  if (!Number.isInteger(limit) || limit < 1) throw new DaosError('INVAL', `invalid page size ${limit}`);
  return Math.min(limit, PAGE_ITEMS_MAX);
}

function anchorOf(options: ObjListOptions): Uint8Array | undefined {
  const { anchor } = options;
  if (anchor && anchor.length > ANCHOR_BYTES_MAX) throw new DaosError('INVAL', `invalid anchor of ${anchor.length} bytes`);
  return anchor;
}

function keysOf(page: ObjKeyPage, data: Uint8Array): Uint8Array[] {
  let at = 0;
  const keys = page.lengths.map((length) => data.subarray(at, (at += length)));
  if (at !== data.length) throw new DaosError('PROTO', 'the length of a page of keys does not match its keys');
  return keys;
}

/** Asks one shard for keys. */
type AskKeys = (
  route: ReplicaRoute | undefined,
  anchor: Uint8Array | undefined,
  limit: number,
  flags: number,
) => Promise<CallResult<ObjKeyPage>>;

function pageOf({ output, data }: CallResult<ObjKeyPage>): ObjPage<Uint8Array> {
  return { items: keysOf(output, data), next: output.next };
}

/** The same, with anchors by which pages can be merged. */
function anchoredPage(ask: AskKeys): AskPage {
  return async (route, anchor, limit) => {
    const { items, next } = pageOf(await ask(route, anchor, limit, ObjFlag.KEY_ANCHORS));
    return { keys: anchoredKeys(items), next };
  };
}

function groupAnchor(group: number, inner: Uint8Array | undefined): Uint8Array {
  const anchor = Buffer.alloc(GROUP_BYTES + (inner?.length ?? 0));
  anchor.writeUInt16LE(group);
  if (inner) anchor.set(inner, GROUP_BYTES);
  return anchor;
}

/** The group in which a listing of dkeys goes on. */
export function anchorGroup(anchor: Uint8Array): number {
  return (anchor[0] as number) | ((anchor[1] as number) << 8);
}

/** The same place among the dkeys of another group; without an anchor its beginning. */
export function anchorInGroup(anchor: Uint8Array | undefined, group: number): Uint8Array {
  return groupAnchor(group, anchor?.subarray(GROUP_BYTES));
}

/** One page of dkeys: group after group; ordered inside a group as the object's type orders keys. With `group`, of that one only. */
export async function dcObjListDkeys(
  obj: DcObject,
  options: ObjListOptions & { readonly group?: number | undefined } = {},
): Promise<ObjPage<Uint8Array>> {
  obj.check(false);
  const limit = limitOf(options);
  const outer = anchorOf(options);
  if (outer && outer.length < GROUP_BYTES) throw new DaosError('INVAL', 'invalid anchor for a dkey listing');
  const group = outer ? anchorGroup(outer) : (options.group ?? 0);
  if (options.group !== undefined && (group !== options.group || group >>> 0 !== group || group >= obj.groupCount)) {
    throw new DaosError(
      'INVAL',
      `invalid group ${options.group}: the object has ${obj.groupCount}, and an anchor must be of the same group`,
    );
  }
  const anchor = outer && outer.length > GROUP_BYTES ? outer.subarray(GROUP_BYTES) : undefined;
  const ask: AskKeys = (route, from, count, flags) =>
    callReading(
      {
        obj,
        group,
        write: false,
        route,
        rpc: OBJ_DKEY_ENUMERATE,
        flags,
        apiFlags: 0,
        options,
        make: (head) => ({ head, epochLo: 0n, limit: count, anchor: from }),
      },
      () => [{ obj, group }],
    );
  const { items, next } = obj.erasure
    ? await listGroup(obj, obj.erasure, group, { anchor, limit }, options, anchoredPage(ask))
    : pageOf(await ask(obj.readRoute(group), anchor, limit, 0));
  if (next) return { items, next: groupAnchor(group, next) };
  return { items, next: options.group === undefined && group + 1 < obj.groupCount ? groupAnchor(group + 1, undefined) : undefined };
}

/** One page of the akeys of a dkey. */
export async function dcObjListAkeys(obj: DcObject, dkey: Uint8Array, options: ObjListOptions = {}): Promise<ObjPage<Uint8Array>> {
  obj.check(false);
  checkDkey(obj, dkey);
  const limit = limitOf(options);
  const anchor = anchorOf(options);
  const group = obj.groupOf(dkey);
  const ask: AskKeys = (route, from, count, flags) =>
    callReading(
      {
        obj,
        group,
        write: false,
        route,
        rpc: OBJ_AKEY_ENUMERATE,
        flags,
        apiFlags: 0,
        options,
        make: (head) => ({ head, epochLo: 0n, limit: count, anchor: from, dkey }),
      },
      () => [{ obj, group, dkey }],
    );
  if (obj.erasure) return listBelow(obj, obj.erasure, dkey, { anchor, limit }, options, anchoredPage(ask));
  return pageOf(await ask(obj.readRoute(group, dkey), anchor, limit, 0));
}

/**
 * One page of the visible extents of an array akey, ascending or descending; a single value is the extent {0,1}.
 * DER_INVAL when the extents have different record sizes. `showsEmptyArray` is for an akey without a value: see `ObjFlag.EMPTY_ARRAY`.
 */
export async function dcObjListRecxs(
  obj: DcObject,
  dkey: Uint8Array,
  akey: Uint8Array,
  options: ObjListOptions & { readonly descending?: boolean | undefined; readonly showsEmptyArray?: boolean } = {},
): Promise<ObjPage<ObjExtent>> {
  obj.check(false);
  checkDkey(obj, dkey);
  checkAkey(obj, akey);
  const limit = limitOf(options);
  const anchor = anchorOf(options);
  const group = obj.groupOf(dkey);
  const all = [{ akey, type: IodType.ARRAY, recxs: [] }];
  const ask = async (route: ReplicaRoute | undefined): Promise<ObjPage<ObjExtent>> => {
    const { output } = await callReading(
      {
        obj,
        group,
        write: false,
        route,
        rpc: OBJ_RECX_ENUMERATE,
        apiFlags: 0,
        options,
        flags: (options.descending ? ObjFlag.DESCENDING_ORDER : 0) | (options.showsEmptyArray ? ObjFlag.EMPTY_ARRAY : 0),
        make: (head) => ({ head, epochLo: 0n, limit, anchor, dkey, akey }),
      },
      () => [{ obj, group, dkey, iods: all }],
    );
    return { items: extentsOf(output.extents, limit), next: output.next };
  };
  if (!obj.erasure) return ask(obj.readRoute(group, dkey));
  if (options.showsEmptyArray) {
    const pages = await askKeyHolders(obj, obj.erasure, dkey, options, ask);
    return { items: pages.flatMap(({ items }) => items).slice(0, 1), next: undefined };
  }
  const range = { anchor, limit, isDescending: options.descending === true };
  return listArray(obj, obj.erasure, dkey, akey, range, options, ask);
}

function extentsOf(flat: readonly bigint[], limit: number): ObjExtent[] {
  if (flat.length % 4 !== 0 || flat.length > limit * 4) throw new DaosError('PROTO', 'a page of extents is malformed');
  const extents: ObjExtent[] = [];
  for (let i = 0; i < flat.length; i += 4) {
    const [idx, nr, epoch, size] = flat.slice(i, i + 4) as [bigint, bigint, bigint, bigint];
    const recordSize = Number(size);
    if (extents[0] && extents[0].recordSize !== recordSize) throw new DaosError('INVAL', 'extents have different record sizes');
    extents.push({ recx: { idx, nr }, epoch, recordSize });
  }
  return extents;
}

/** Anchor from which a listing of dkeys (or, with an akey, of that dkey's akeys) begins at the given key. */
export async function dcObjKeyToAnchor(
  obj: DcObject,
  dkey: Uint8Array,
  akey: Uint8Array | undefined,
  options: ObjOptions = {},
): Promise<Uint8Array> {
  obj.check(false);
  checkDkey(obj, dkey);
  if (akey) checkAkey(obj, akey);
  const group = obj.groupOf(dkey);
  const ask = async (route: ReplicaRoute | undefined): Promise<Uint8Array> => {
    const { output } = await callRetrying({
      obj,
      group,
      write: false,
      route,
      rpc: OBJ_KEY2ANCHOR,
      flags: 0,
      apiFlags: 0,
      options,
      make: (head) => ({ head, dkey, akey }),
    });
    return output.anchor;
  };
  const anchor = obj.erasure
    ? anchorAt((await askKeyHolders(obj, obj.erasure, dkey, options, ask))[0])
    : await ask(obj.readRoute(group, dkey));
  return akey ? anchor : groupAnchor(group, anchor);
}
