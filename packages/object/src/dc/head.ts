import { uuidGenerate, type Epoch, type ObjectId, type Uuid } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { ObjFlag, type ObjHead } from '../rpc.js';

/** Who modifies: each attachment to a system, as each has a clock of its own, and two clocks may show the same. */
const clientIds = new WeakMap<DcCont['pool']['system'], Uuid>();

/** Ask once: requests shall not. */
export function clientIdOf({ pool: { system } }: DcCont): Uuid {
  let id = clientIds.get(system);
  if (!id) clientIds.set(system, (id = uuidGenerate()));
  return id;
}

/** What differs from request to request. */
export interface HeadParts {
  readonly shard: number;
  readonly flags: number;
  readonly apiFlags: number;
  /** Clock reading that names a modification; 0 for reads. */
  readonly dtiHlc: bigint;
  /** What an overloaded target gave the request to keep its place; 0 at first. */
  readonly enqueueId?: number | undefined;
  /** Reads as of this epoch; absent: the target chooses. */
  readonly epoch?: Epoch | undefined;
}

/** What every request to the object service begins with. `dtiClient`: see `clientIdOf`. */
export function requestHead(cont: DcCont, dtiClient: Uuid, oid: ObjectId, mapVersion: number, parts: HeadParts): ObjHead {
  return {
    pool: cont.pool.uuid,
    handle: cont.handle,
    container: cont.uuid,
    mapVersion,
    flags: cont.pool.map.novelty ? parts.flags | ObjFlag.KNOWS_LAYOUTS : parts.flags,
    dtiClient,
    dtiHlc: parts.dtiHlc,
    oid,
    shard: parts.shard,
    layoutVersion: cont.objectVersion,
    epoch: parts.epoch ?? 0n,
    apiFlags: parts.apiFlags,
    enqueueId: parts.enqueueId ?? 0,
  };
}
