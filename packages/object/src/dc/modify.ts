import type { CallResult, RpcDef } from '@daos/cart';
import type { Epoch } from '@daos/common';
import type { Maybe } from '@daos/gurt';

import { ObjFlag, type ReplicatedRpc, type ObjAnswer, type ObjHead } from '../rpc.js';
import { MovingRoute, type ModifyRoute } from './replicas.js';
import type { DcObject } from './object.js';
import { callCompleting, type Completion, type ObjOptions, type ShardCall } from './retry.js';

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
export function callModifying<Req extends object, T>(
  modification: Modification<Req>,
  dkey: Uint8Array | undefined,
  completion: Completion<ObjAnswer, T>,
): Promise<T> {
  const { obj } = modification;
  const route = obj.isRedundant ? obj.leaderRoute(modification.group, dkey) : undefined;
  const call = new ModifyingCall(modification, completion, obj.cont.pool.map.version, route);
  return callCompleting(call, call);
}

/** For a modification that has no result. */
export const NO_RESULT: Completion<ObjAnswer, void> = { succeeded: () => undefined };

/** A class, because spreads would make objects that the runtime cannot tell to be alike: it would search each for every property. */
class ModifyingCall<Req, T> implements ShardCall<Req, ObjAnswer>, Completion<ObjAnswer, T> {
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
    private readonly completion: Completion<ObjAnswer, T>,
    /** Of the first attempt. Leases do not outlast it. */
    private readonly mapVersion: number,
    readonly route: ModifyRoute | undefined,
  ) {
    this.rpc = route ? modification.replicas.lead : modification.rpc;
    this.obj = modification.obj;
    this.group = modification.group;
    this.apiFlags = modification.apiFlags;
    this.data = modification.data;
    const { options, notAfter } = modification;
    this.flags =
      (notAfter === undefined ? 0 : ObjFlag.NOT_AFTER) | (options.inSession ? ObjFlag.IN_SESSION | (options.sessionFlags ?? 0) : 0);
    this.options = notAfter === undefined ? options : { signal: options.signal, timeoutMs: options.timeoutMs, epoch: notAfter };
  }

  /** A group that moves is written where it is and where it goes; that may begin between two attempts. */
  present(): ShardCall<Req, ObjAnswer> {
    if (this.route || !this.obj.isMoving(this.group)) return this;
    return new ModifyingCall(this.modification, this.completion, this.mapVersion, new MovingRoute(this.obj, this.group));
  }

  succeeded(result: CallResult<ObjAnswer>): Maybe<T> {
    if (this.route) this.obj.written();
    return this.completion.succeeded(result);
  }

  failed(error: unknown): Maybe<T> {
    if (!this.completion.failed) throw error;
    return this.completion.failed(error);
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
