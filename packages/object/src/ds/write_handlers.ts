import type { RpcDef, RpcHandler, RpcReply } from '@daos/cart';
import { ReqFlag, type RequestClass } from '@daos/engine';
import { checkServer } from '@daos/pool/ds';

import type { ReplicatedRpc, ObjAnswer } from '../rpc.js';
import type { ObjTarget } from './target.js';
import { FollowerWrite, LeaderWrite, type ObjWrite, type WriteIn } from './write.js';

/** The RPCs of one kind of modification. */
interface WriteRpcs<Single, Req extends Single> {
  /** From a client to the only target that writes. */
  readonly single?: RpcDef<Single, ObjAnswer>;
  readonly replicas: ReplicatedRpc<Req>;
}

type Counted<In> = <Req extends In>(handler: RpcHandler<Req, ObjAnswer>) => RpcHandler<Req, ObjAnswer>;

/**
 * Serves a kind of modification, from whomever it comes: a client has this target lead it, a leader has it take part. Only what clients
 * ask for is counted.
 */
export function serveWrites<Single extends WriteIn, Req extends Single>(
  target: ObjTarget,
  { single, replicas }: WriteRpcs<Single, Req>,
  counted: Counted<NoInfer<Single>>,
  serve: (target: ObjTarget, write: ObjWrite<NoInfer<Single>>) => RpcReply<ObjAnswer> | Promise<RpcReply<ObjAnswer>>,
  requestClass?: RequestClass<NoInfer<Single>, ObjAnswer>,
): void {
  if (single)
    target.serve(
      single,
      counted((request) => serve(target, new LeaderWrite(target, request))),
      requestClass,
    );
  target.serve(
    replicas.lead,
    counted((request) => serve(target, new LeaderWrite(target, request, replicas.tgt))),
    requestClass,
  );
  target.serve(
    replicas.tgt,
    (request) => {
      checkServer(replicas.tgt.name, request);
      return serve(target, new FollowerWrite(target, request));
      // the leader has admitted it, and cannot come again later
    },
    requestClass && { ...requestClass, flags: () => ReqFlag.NO_REJECT },
  );
}
