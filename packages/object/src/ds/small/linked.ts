import type { RpcReply, RpcRequest } from '@daos/cart';
import { DaosError, IodType, ObjectType, QueryFlag, objectIdType } from '@daos/common';
import { andThen } from '@daos/gurt';

import { PARITY_INDEX } from '../../ec/stripes.js';
import { FIRST_DKEY } from '../../bound.js';
import { IODS_MAX } from '../../rpc.js';
import { SMALL_BYTES_MAX, type ObjArrayState, type ObjItemsOut, type ObjLinked, type ObjLinkedIn } from '../../rpc/small.js';
import { OID_BYTES, oidAt, soleGroupOf } from '../../sole_group.js';
import { serveAkeys } from '../enumerate.js';
import { checkKey, type ObjTarget } from '../target.js';
import { holdsAll, isSkipped, serveItems, type ItemReader } from './items.js';

const LAST_EXTENT = QueryFlag.MAX | QueryFlag.DKEY | QueryFlag.RECX;

/** Serves OBJ_FETCH_LINKED. */
export function serveLinked(target: ObjTarget, request: RpcRequest<ObjLinkedIn>): Promise<RpcReply<ObjItemsOut<ObjLinked>>> {
  const { input } = request;
  if (input.items.length * input.iods.length > IODS_MAX) throw new DaosError('INVAL', `a fetch can have at most ${IODS_MAX} values`);
  return serveItems(target, request, async (reader) => {
    const { dkey } = reader.item;
    if (!dkey) return { values: [], isOnlyAkey: false, array: await readArray(reader, input) };
    const values = await reader.fetch(dkey, input.iods);
    const akeys = input.findsOtherAkeys && (await serveAkeys(target, reader.request({ dkey, epochLo: 0n, limit: 2 }))).output;
    const array = await follow(reader, input).catch((error: unknown) => {
      if (!isSkipped(error)) throw error;
      return undefined;
    });
    return { values, isOnlyAkey: akeys && akeys.lengths.length === 1 && !akeys.next, array };
  });
}

/** A target computes no layouts, so it looks for each shard that the array's first group has. */
async function follow(reader: ItemReader, input: ObjLinkedIn): Promise<ObjArrayState | undefined> {
  const oid = oidAt(Buffer.concat(reader.data, Math.min(reader.bytes, input.idOffset + OID_BYTES)), input.idOffset);
  if (!oid || objectIdType(oid) !== ObjectType.ARRAY_BYTE) return undefined;
  const sole = soleGroupOf(input.head.container, oid);
  if (!sole) return undefined;
  for (const shard of sole.shards) {
    reader.head = { ...reader.head, oid, shard };
    const state = await readArray(reader, input);
    if (state.maxEpoch !== 0n || state.size !== 0n) return state;
  }
  return { oid, size: 0n, lastExtentStart: 0n, maxEpoch: 0n };
}

async function readArray(reader: ItemReader, { arrayAkey: akey, contentBytesMax }: ObjLinkedIn): Promise<ObjArrayState> {
  const { output } = await reader.target.read(reader.request({}), (admitted) => {
    const { unit: oid, flavours, epoch, handle, dtx } = admitted;
    checkKey(akey, flavours.akey, 'akey');
    const query = { oid, flavours, epoch, flags: LAST_EXTENT, akey, mayFindNothing: true };
    return andThen(holdsAll(admitted), (isAll) => ({ output: { epoch, last: isAll ? handle.container.queryKey(query, dtx) : undefined } }));
  });
  reader.keepEpoch(output.epoch);
  const { oid, shard } = reader.head;
  const { dkey = FIRST_DKEY, recx: { idx, nr } = { idx: 0n, nr: 0n }, maxWrite: maxEpoch = 0n } = output.last ?? {};
  // The copies in a parity shard are complete only as long as no stripe has parity.
  if (!output.last || !FIRST_DKEY.equals(dkey) || idx >= PARITY_INDEX) return { oid, shard, lastExtentStart: 0n, maxEpoch: 0n };
  const size = idx + nr;
  const [content] =
    size && size <= Math.min(contentBytesMax, SMALL_BYTES_MAX)
      ? await reader.fetch(FIRST_DKEY, [{ akey, type: IodType.ARRAY, size: 1, recxs: [0n, size + 1n], flags: 0 }])
      : [];
  return { oid, shard, size, lastExtentStart: idx, maxEpoch, content };
}
