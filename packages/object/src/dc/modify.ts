import type { RpcDef } from '@daos/cart';
import type { Epoch } from '@daos/common';

import { ObjFlag, type ReplicatedRpc, type ObjAnswer, type ObjHead } from '../rpc.js';
import { BoundGuard } from './bound/guard.js';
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
 * of the whole group. Returns its epoch.
 */
export async function callModifying<Req extends object>(modification: Modification<Req>, dkey?: Uint8Array): Promise<Epoch> {
  const { obj } = modification;
  const route = obj.isRedundant ? obj.leaderRoute(modification.group, dkey) : undefined;
  const { output } = await callRetrying(new ModifyingCall(modification, obj.cont.pool.map.version, route, BoundGuard.of(obj, dkey)));
  if (route) obj.written();
  return output.epoch;
}

/** A class, because spreads would make objects that the runtime cannot tell to be alike: it would search each for every property. */
class ModifyingCall<Req> implements ShardCall<Req, ObjAnswer> {
  readonly rpc: RpcDef<Req, ObjAnswer>;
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
    readonly route: ModifyRoute | undefined,
    readonly guard: BoundGuard | undefined,
  ) {
    this.rpc = route ? modification.replicas.lead : modification.rpc;
    this.obj = modification.obj;
    this.group = modification.group;
    this.apiFlags = modification.apiFlags;
    this.data = modification.data;
    const { options, notAfter } = modification;
    this.flags =
      (this.obj.isBounded ? ObjFlag.KEEPS_BOUNDS : 0) |
      (notAfter === undefined ? 0 : ObjFlag.NOT_AFTER) |
      (options.inSession ? ObjFlag.IN_SESSION | (options.sessionFlags ?? 0) : 0);
    this.options = notAfter === undefined ? options : { signal: options.signal, timeoutMs: options.timeoutMs, epoch: notAfter };
  }

  /** A group that moves is written where it is and where it goes; that may begin between two attempts. */
  present(): ShardCall<Req, ObjAnswer> {
    if (this.route || !this.obj.isMoving(this.group)) return this;
    return new ModifyingCall(this.modification, this.mapVersion, new MovingRoute(this.obj, this.group), this.guard);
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
