import type { CallResult, RpcDef } from '@daos/cart';
import type { Epoch } from '@daos/common';

import { ObjFlag, type ReplicatedRpc, type ObjAnswer, type ObjHead } from '../rpc.js';
import { MovingRoute, type ModifyRoute } from './replicas.js';
import type { DcObject } from './object.js';
import { callRetrying, type ObjOptions, type ShardCall } from './retry.js';

/** A request that also names who makes the modification, where one target leads others. */
type Led<Req> = Req & { readonly participants: readonly number[] };

/** A modification of one group of an object. */
export interface Modification<Req> {
  readonly obj: DcObject;
  readonly group: number;
  /** To the only place of the group. */
  readonly rpc: RpcDef<Req, ObjAnswer>;
  /** To the leader of several. */
  readonly replicas: ReplicatedRpc<Led<Req>>;
  readonly apiFlags: number;
  readonly data?: readonly Uint8Array[];
  readonly options: ObjOptions;
  /** The last epoch that it may get. */
  readonly notAfter?: Epoch | undefined;
  readonly make: (head: ObjHead, participants: readonly number[]) => Led<Req>;
}

/**
 * Has a modification made: by the target that holds its group, or, led by one of them, by all that hold a replica. Without a dkey it is
 * of the whole group.
 */
export function callModifying<Req extends object>(modification: Modification<Req>, dkey?: Uint8Array): Promise<CallResult<ObjAnswer>> {
  const { obj, group, rpc, replicas } = modification;
  const mapVersion = obj.cont.pool.map.version;
  if (!obj.isRedundant) {
    const call = new ModifyingCall<Req>(modification, mapVersion, rpc);
    // one that moves is written where it is and where it goes; that may begin between two attempts
    const now = (): ModifyingCall<Req> =>
      obj.isMoving(group)
        ? new ModifyingCall<Req>(modification, mapVersion, replicas.lead, new MovingRoute(() => obj.placesOf(group)))
        : call;
    return callRetrying(call, now);
  }
  return callRetrying(new ModifyingCall<Req>(modification, mapVersion, replicas.lead, obj.leaderRoute(group, dkey))).then((result) => {
    obj.written();
    return result;
  });
}

/** A class, because spreads would make objects that the runtime cannot tell to be alike: it would search each for every property. */
class ModifyingCall<Req> implements ShardCall<Req, ObjAnswer> {
  readonly obj: DcObject;
  readonly group: number;
  readonly write = true;
  readonly flags: number;
  readonly apiFlags: number;
  readonly data: readonly Uint8Array[] | undefined;
  readonly options: ObjOptions;

  constructor(
    private readonly modification: Modification<Req>,
    /** Of the first attempt. Leases do not outlast it. */
    private readonly mapVersion: number,
    readonly rpc: RpcDef<Req, ObjAnswer>,
    readonly route?: ModifyRoute,
  ) {
    this.obj = modification.obj;
    this.group = modification.group;
    this.apiFlags = modification.apiFlags;
    this.data = modification.data;
    const { options, notAfter } = modification;
    this.flags =
      (notAfter === undefined ? 0 : ObjFlag.NOT_AFTER) | (options.inSession ? ObjFlag.IN_SESSION | (options.sessionFlags ?? 0) : 0);
    this.options = notAfter === undefined ? options : { signal: options.signal, timeoutMs: options.timeoutMs, epoch: notAfter };
  }

  make(head: ObjHead): Req {
    const isLeaseLost = (this.flags & ObjFlag.LEASED) !== 0 && head.mapVersion !== this.mapVersion;
    // where nobody leads, the message has no field for them
    return this.modification.make(
      isLeaseLost ? { ...head, flags: head.flags | ObjFlag.LEASE_LOST } : head,
      this.route?.participants as readonly number[],
    );
  }
}
