import type { RpcReply } from '@daos/cart';
import { IodType } from '@daos/common';

import { PARITY_INDEX } from '../../ec/stripes.js';
import type { ObjKeyPage } from '../../rpc.js';
import { SMALL_BYTES_MAX, SMALL_KEY_BYTES_MAX, type ObjDumped, type ObjItemsOut } from '../../rpc/small.js';
import { serveAkeys, serveDkeys, serveRecxs } from '../enumerate.js';
import type { ObjTarget } from '../target.js';
import { readShardEpoch } from './epochs.js';
import { serveItems, type ItemReader, type ItemsRequest } from './items.js';

/** These keep a reply's body below 3 MiB, and the work of a request short. */
const VALUES_MAX = 16;
const EXTENTS_MAX = 16;
const CHECKSUM_BYTES_MAX = 256;
/** A listing has four numbers per extent: first record, count, epoch and record size. */
const EXTENT_FIELDS = 4;

/** Serves OBJ_DUMP. It skips an item that is large in any respect, or has an empty value. */
export function serveDump(target: ObjTarget, request: ItemsRequest): Promise<RpcReply<ObjItemsOut<ObjDumped[]>>> {
  return serveItems(target, request, async (reader) => {
    const dkeys = reader.item.dkey ? [reader.item.dkey] : await allDkeys(reader);
    const values: ObjDumped[] = [];
    for (const dkey of dkeys ?? []) {
      const akeys = keysOf(await serveAkeys(target, reader.request({ dkey, epochLo: 0n, limit: VALUES_MAX })));
      if (!akeys || values.length + akeys.length > VALUES_MAX) return undefined;
      for (const akey of akeys) {
        const dumped = Math.max(dkey.length, akey.length) <= SMALL_KEY_BYTES_MAX && (await dumpValue(reader, dkey, akey));
        if (!dumped || (dumped.value.checksums?.length ?? 0) > CHECKSUM_BYTES_MAX) return undefined;
        values.push(dumped);
      }
    }
    return dkeys && values;
  });
}

async function allDkeys(reader: ItemReader): Promise<readonly Uint8Array[] | undefined> {
  const { isAll } = await readShardEpoch(reader);
  return isAll ? keysOf(await serveDkeys(reader.target, reader.request({ epochLo: 0n, limit: VALUES_MAX }))) : undefined;
}

function keysOf({ output, data = [] }: RpcReply<ObjKeyPage>): readonly Uint8Array[] | undefined {
  return output.next ? undefined : data;
}

async function dumpValue(reader: ItemReader, dkey: Uint8Array, akey: Uint8Array): Promise<ObjDumped | undefined> {
  const { extents, next } = (await serveRecxs(reader.target, reader.request({ dkey, akey, epochLo: 0n, limit: EXTENTS_MAX }))).output;
  const size = Number(extents[EXTENT_FIELDS - 1] ?? 0n);
  const recxs = extents.filter((_, i) => i % EXTENT_FIELDS < 2);
  const records = recxs.reduce((sum, number, i) => (i % 2 === 1 ? sum + Number(number) : sum), 0);
  if (next || size === 0 || recxs.some((idx) => idx >= PARITY_INDEX) || reader.bytes + records * size > SMALL_BYTES_MAX) return undefined;
  const array = { akey, type: IodType.ARRAY, size, recxs, flags: 0 };
  // A single value is listed as the extent {0,1}, and an akey reads as empty when it is fetched as the other kind.
  for (const iod of records === 1 && recxs[0] === 0n ? [{ ...array, type: IodType.SINGLE, recxs: [] }, array] : [array]) {
    const [value] = await reader.fetch(dkey, [iod]);
    if (value?.size) return value.present ? undefined : { dkey, iod, value };
  }
  return undefined;
}
