import type { RpcReply, RpcRequest } from '@daos/cart';
import { DaosError, IodType, ObjectType, QueryFlag, objectIdType } from '@daos/common';
import { andThen } from '@daos/gurt';

import { PARITY_INDEX } from '../../ec/stripes.js';
import { FIRST_DKEY } from '../../bound.js';
import { IODS_MAX, LeaseLevel } from '../../rpc.js';
import { SMALL_BYTES_MAX, type ObjArrayState, type ObjItemsOut, type ObjLinked, type ObjLinkedIn } from '../../rpc/small.js';
import { OID_BYTES, oidAt, soleGroupOf } from '../../sole_group.js';
import { serveAkeys } from '../enumerate.js';
import { acquire } from '../session/admission.js';
import { checkKey, type ObjTarget } from '../target.js';
import { holdsAll, isSkipped, serveItems, type ItemReader } from './items.js';

const LAST_EXTENT = QueryFlag.MAX | QueryFlag.DKEY | QueryFlag.RECX;
/** Each is compared with all that were fetched. */
const LISTED_AKEYS_MAX = 16;

type Served = ObjLinked & { readonly isLeased: boolean };

/** Serves OBJ_FETCH_LINKED and OBJ_FETCH_LEASED. */
export function serveLinked(target: ObjTarget, request: RpcRequest<ObjLinkedIn>): Promise<RpcReply<ObjItemsOut<Served>>> {
  const { input } = request;
  if (input.items.length * input.iods.length > IODS_MAX) throw new DaosError('INVAL', `a fetch can have at most ${IODS_MAX} values`);
  const { instance, arrayAkey, contentBytesMax } = input;
  if (instance !== undefined && (input.head.dtiHlc !== 0n || input.head.epoch !== 0n)) {
    throw new DaosError('INVAL', 'a fetch in a transaction or snapshot cannot take leases');
  }
  return serveItems(target, request, async (reader) => {
    const { dkey } = reader.item;
    const values = dkey ? await reader.fetch(dkey, input.iods) : [];
    const isOnlyAkey = dkey && input.findsOtherAkeys ? await hasOnlyFetchedAkeys(reader, dkey, input) : false;
    try {
      let array = await (dkey ? follow(reader, input) : readArray(reader, arrayAkey));
      // Only the first read shows whether the array is here, and only one after the grant is covered by it.
      const isLeased = instance !== undefined && array?.shard !== undefined && array.size !== undefined && (await lease(reader, instance));
      if (isLeased) array = await readArray(reader, arrayAkey);
      if (array?.size && array.size <= Math.min(contentBytesMax, SMALL_BYTES_MAX) && (isLeased || instance === undefined)) {
        const iod = { akey: arrayAkey, type: IodType.ARRAY, size: 1, recxs: [0n, array.size + 1n], flags: 0 };
        array = { content: (await reader.fetch(FIRST_DKEY, [iod]))[0], ...array };
      }
      return { values, isOnlyAkey, array, isLeased };
    } catch (error) {
      if (!dkey || !isSkipped(error)) throw error;
      return { values, isOnlyAkey, array: undefined, isLeased: false };
    }
  });
}

async function hasOnlyFetchedAkeys(reader: ItemReader, dkey: Uint8Array, { iods }: ObjLinkedIn): Promise<boolean> {
  const limit = Math.min(iods.length + 1, LISTED_AKEYS_MAX);
  const { output, data: akeys = [] } = await serveAkeys(reader.target, reader.request({ dkey, epochLo: 0n, limit }));
  return !output.next && akeys.length > 0 && akeys.every((akey) => iods.some((iod) => Buffer.compare(iod.akey, akey) === 0));
}

async function lease({ target, head }: ItemReader, instance: bigint): Promise<boolean> {
  const { frozenBy } = await target.handleOf(head);
  const sessions = target.sessions.find(head.container);
  const session = sessions?.table.find(head, instance);
  if (frozenBy || !sessions || !session) return false;
  const [level] = await acquire(sessions, sessions.table, head, session, [{ oid: head.oid }], LeaseLevel.SHARED);
  return level === LeaseLevel.SHARED;
}

/** A target computes no layouts, so it looks for each shard that the array's first group has. */
async function follow(reader: ItemReader, input: ObjLinkedIn): Promise<ObjArrayState | undefined> {
  const oid = oidAt(Buffer.concat(reader.data, Math.min(reader.bytes, input.idOffset + OID_BYTES)), input.idOffset);
  if (!oid || objectIdType(oid) !== ObjectType.ARRAY_BYTE) return undefined;
  const sole = soleGroupOf(input.head.container, oid);
  if (!sole) return undefined;
  for (const shard of sole.shards) {
    reader.head.oid = oid;
    reader.head.shard = shard;
    const state = await readArray(reader, input.arrayAkey);
    if (state.maxEpoch !== 0n || state.size !== 0n) return state;
  }
  return { oid, size: 0n, lastExtentStart: 0n, maxEpoch: 0n };
}

async function readArray(reader: ItemReader, akey: Uint8Array): Promise<ObjArrayState> {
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
  return { oid, shard, size: idx + nr, lastExtentStart: idx, maxEpoch };
}
