import type { RpcRequest } from '@daos/cart';
import { dsPoolChildLookup } from '@daos/pool/ds';

import type { HeadIn } from '../rpc.js';
import type { ObjTarget } from './target.js';

/**
 * Delays the refusal of a write by a target that was still being filled in the leader's pool map, until the leader has a newer one.
 * If its abort fails, a leader of 0.7.0 polls only the targets in service, and would commit the write without this one.
 */
export async function untilRefusalCounts({ xs, dtx }: ObjTarget, request: RpcRequest<HeadIn>): Promise<void> {
  const { pool, container, mapVersion } = request.input.head;
  const { lease, mapVersion: known } = dsPoolChildLookup(xs, pool);
  if (known <= mapVersion) return;
  const since = await dtx.inServiceSince({ pool, container });
  if (since !== undefined && since > mapVersion) await lease.untilWritable(since, request.timeLeftMs());
}
