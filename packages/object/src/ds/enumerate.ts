import type { RpcReply } from '@daos/cart';
import { DaosError, type EpochRange, type ObjectId, type Uuid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import { vosShardObjects, type VosListParams, type VosPage } from '@daos/vos';
import { vosChanges } from '@daos/vos/internal';

import { BOUND_DKEY, isBounded } from '../bound.js';
import { ObjFlag, PAGE_BYTES_MAX, PAGE_ITEMS_MAX, PRIVATE_DKEY, type ObjEnumerateIn, type ObjKeyPage, type ObjAnswer } from '../rpc.js';
import { answerOf, checkKey, type AdmittedRead, type ObjTarget, type ReadRequest } from './target.js';

/** VOS is asked for so many keys at once: long keys must not fill the memory before the page's limit is noticed. */
const BATCH = 256;

type Incoming<Keys = unknown> = ReadRequest & { readonly input: ObjEnumerateIn & Keys };

function rangeOf(input: ObjEnumerateIn, admitted: AdmittedRead): EpochRange {
  return { lo: input.epochLo, hi: admitted.epoch };
}

function limitOf(input: ObjEnumerateIn): number {
  if (input.limit === 0) throw new DaosError('INVAL', 'a listing must request at least one entry');
  return Math.min(input.limit, PAGE_ITEMS_MAX);
}

function listParams(input: ObjEnumerateIn, admitted: AdmittedRead): Omit<VosListParams, 'anchor' | 'limit'> {
  return { oid: admitted.unit, flavours: admitted.flavours, epr: rangeOf(input, admitted) };
}

/** Collects a page of keys that stays below the page's limits; `anchorAt` gives the anchor of a key not included. */
function keyPage(
  input: ObjEnumerateIn,
  admitted: AdmittedRead,
  list: (params: VosListParams) => VosPage<Uint8Array>,
  anchorAt: (key: Uint8Array) => Uint8Array,
): RpcReply<ObjKeyPage> {
  const limit = limitOf(input);
  const withAnchors = (input.head.flags & ObjFlag.KEY_ANCHORS) !== 0;
  const data: Uint8Array[] = [];
  let count = 0;
  const lengths: number[] = [];
  let bytes = 0;
  let next = input.anchor;
  do {
    const anchor = next;
    const wanted = Math.min(BATCH, limit - count);
    const page = list({ limit: wanted, ...(anchor && { anchor }), ...listParams(input, admitted) });
    for (const key of page.items) {
      if (count > 0 && bytes + key.length > PAGE_BYTES_MAX) {
        return { output: { lengths, next: anchorAt(key), ...answerOf(admitted, admitted.epoch) }, data };
      }
      for (const bytesOfKey of withAnchors ? [key, anchorAt(key)] : [key]) {
        data.push(bytesOfKey);
        lengths.push(bytesOfKey.length);
      }
      count++;
      bytes += key.length;
    }
    next = page.next;
    // the target has looked at as much as it does in one go
    if (page.items.length < wanted) break;
  } while (next && count < limit);
  return { output: { lengths, next, ...answerOf(admitted, admitted.epoch) }, data };
}

function hiddenDkeyOf(container: Uuid, oid: ObjectId): Buffer {
  return isBounded(container, oid) ? BOUND_DKEY : PRIVATE_DKEY;
}

function withoutPrivate(page: VosPage<Uint8Array>, hidden: Buffer): VosPage<Uint8Array> {
  const isPrivate = (dkey: Uint8Array): boolean => dkey.length === hidden.length && hidden.equals(dkey);
  return page.items.some(isPrivate) ? { ...page, items: page.items.filter((dkey) => !isPrivate(dkey)) } : page;
}

export function serveDkeys(target: ObjTarget, request: Incoming): RpcReply<ObjKeyPage> | Promise<RpcReply<ObjKeyPage>> {
  const { input } = request;
  const hidden = hiddenDkeyOf(input.head.container, input.head.oid);
  return target.read(request, (admitted) => {
    const { container } = admitted.handle;
    return keyPage(
      input,
      admitted,
      (params) => withoutPrivate(container.listDkeys(params, admitted.dtx), hidden),
      (dkey) => container.keyToAnchor({ oid: admitted.unit, flavours: admitted.flavours, dkey }),
    );
  });
}

export function serveAkeys(
  target: ObjTarget,
  request: Incoming<{ readonly dkey: Uint8Array }>,
): RpcReply<ObjKeyPage> | Promise<RpcReply<ObjKeyPage>> {
  const { input } = request;
  return target.read(request, (admitted) => {
    const { container } = admitted.handle;
    const { dkey } = input;
    checkKey(dkey, admitted.flavours.dkey, 'dkey');
    return keyPage(
      input,
      admitted,
      (params) => container.listAkeys({ dkey, ...params }, admitted.dtx),
      (akey) => container.keyToAnchor({ oid: admitted.unit, flavours: admitted.flavours, dkey, akey }),
    );
  });
}

interface RecxPage extends ObjAnswer {
  readonly extents: readonly bigint[];
  readonly next?: Uint8Array | undefined;
}

export function serveRecxs(
  target: ObjTarget,
  request: Incoming<{ readonly dkey: Uint8Array; readonly akey: Uint8Array }>,
): RpcReply<RecxPage> | Promise<RpcReply<RecxPage>> {
  const { input } = request;
  return target.read(request, (admitted) => {
    checkKey(input.dkey, admitted.flavours.dkey, 'dkey');
    checkKey(input.akey, admitted.flavours.akey, 'akey');
    const page = admitted.handle.container.listRecxs(
      {
        ...listParams(input, admitted),
        limit: limitOf(input),
        ...(input.anchor && { anchor: input.anchor }),
        dkey: input.dkey,
        akey: input.akey,
        descending: (input.head.flags & ObjFlag.DESCENDING_ORDER) !== 0,
      },
      admitted.dtx,
    );
    const extents: bigint[] = [];
    for (const { recx, epoch, recordSize } of page.items) extents.push(recx.idx, recx.nr, epoch, BigInt(recordSize));
    if (extents.length === 0 && input.head.flags & ObjFlag.EMPTY_ARRAY) {
      const key = { oid: admitted.unit, flavours: admitted.flavours, dkey: input.dkey, akey: input.akey };
      if (admitted.handle.container.isArrayAkey?.(key)) extents.push(0n, 0n, 0n, 0n);
    }
    return { output: { extents, next: page.next, ...answerOf(admitted, admitted.epoch) } };
  });
}

interface OidPage extends ObjAnswer {
  readonly oids: readonly { readonly hi: bigint; readonly lo: bigint }[];
  readonly next?: Uint8Array | undefined;
}

export function serveOids(target: ObjTarget, request: Incoming): RpcReply<OidPage> | Promise<RpcReply<OidPage>> {
  const { input } = request;
  return target.read(request, (admitted) => {
    const { container } = admitted.handle;
    if (input.head.flags & ObjFlag.ALL_STORED)
      return dsContShard(target.xs, input.head.pool, input.head.container, (vos) => {
        const { items, next } = vosShardObjects(vos, limitOf(input), input.anchor);
        return { output: { oids: items.map(({ oid }) => oid.oid), next, ...answerOf(admitted, admitted.epoch) } };
      });
    const page = container.listObjects(rangeOf(input, admitted), limitOf(input), input.anchor, admitted.dtx);
    const reply = { output: { oids: page.items.map((unit) => unit.oid), next: page.next, ...answerOf(admitted, admitted.epoch) } };
    const durable = admitted.handle.container.readIsDurable();
    return durable ? durable.then(() => reply) : reply;
  });
}

interface ChangePage extends ObjAnswer {
  readonly changes: readonly { readonly oid: ObjectId; readonly dkeyBytes: number }[];
  readonly next?: Uint8Array | undefined;
}

export function serveChanges(target: ObjTarget, request: Incoming): RpcReply<ChangePage> | Promise<RpcReply<ChangePage>> {
  const { head, epochLo: since, anchor } = request.input;
  return target.read(request, (admitted) => {
    const limit = Math.min(BATCH, limitOf(request.input));
    const { items, next } = vosChanges(admitted.handle.container, {
      since,
      until: admitted.epoch > since ? admitted.epoch : since + 1n,
      limit,
      anchor,
    });
    const shown = items.filter(({ oid: { oid }, dkey }) => !dkey || !hiddenDkeyOf(head.container, oid).equals(dkey));
    const changes = shown.map(({ oid: { oid }, dkey }) => ({ oid, dkeyBytes: dkey?.length ?? 0 }));
    return { output: { changes, next, ...answerOf(admitted, admitted.epoch) }, data: shown.flatMap(({ dkey }) => (dkey ? [dkey] : [])) };
  });
}
