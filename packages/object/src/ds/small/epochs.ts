import type { RpcReply } from '@daos/cart';
import { andThen } from '@daos/gurt';

import type { ObjItemsOut, ObjShardEpoch } from '../../rpc/small.js';
import { readPatiently } from '../read_patience.js';
import type { ObjTarget } from '../target.js';
import { holdsAll, serveItems, type ItemReader, type ItemsRequest } from './items.js';

/** Serves OBJ_MAX_EPOCHS. */
export function serveMaxEpochs(target: ObjTarget, request: ItemsRequest): Promise<RpcReply<ObjItemsOut<ObjShardEpoch>>> {
  // Callers have often just written these objects, in commits whose outcome this target has yet to learn.
  return serveItems(target, request, async (reader) => readPatiently(() => readShardEpoch(reader)));
}

export async function readShardEpoch(reader: ItemReader): Promise<ObjShardEpoch> {
  const { output } = await reader.target.read(reader.request({}), (admitted) => {
    const { unit: oid, flavours, epoch, handle, dtx } = admitted;
    const { maxWrite: maxEpoch } = handle.container.queryKey({ oid, flavours, epoch, flags: 0, mayFindNothing: true }, dtx);
    reader.keepEpoch(epoch);
    return andThen(holdsAll(admitted), (isAll) => ({ output: { maxEpoch, isAll } }));
  });
  return output;
}
