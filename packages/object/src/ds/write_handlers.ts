import type { RpcDef, RpcReply } from '@daos/cart';
import { ReqFlag } from '@daos/engine';
import { checkServer } from '@daos/pool/ds';

import type { ReplicatedRpc, ObjAnswer } from '../rpc.js';
import { untilRefusalCounts } from './earlier_leaders.js';
import type { ObjTarget, Serving } from './target.js';
import { FollowerWrite, LeaderWrite, type ObjWrite, type WriteIn } from './write.js';

/** The RPCs of one kind of modification. */
interface WriteRpcs<Single, Req extends Single> {
  /** From a client to the only target that writes. */
  readonly single?: RpcDef<Single, ObjAnswer>;
  readonly replicas: ReplicatedRpc<Req>;
}

/**
 * Serves a kind of modification, from whomever it comes: a client has this target lead it, a leader has it take part. Only what clients
 * ask for is counted.
 */
export function serveWrites<Single extends WriteIn, Req extends Single>(
  target: ObjTarget,
  { single, replicas }: WriteRpcs<Single, Req>,
  serve: (target: ObjTarget, write: ObjWrite<NoInfer<Single>>) => RpcReply<ObjAnswer> | Promise<RpcReply<ObjAnswer>>,
  serving: Serving<NoInfer<Single>, ObjAnswer>,
): void {
  if (single) target.serve(single, (_, request) => serve(target, new LeaderWrite(target, request)), serving);
  target.serve(replicas.lead, (_, request) => serve(target, new LeaderWrite(target, request, replicas.tgt)), serving);
  target.serve(
    replicas.tgt,
    async (_, request) => {
      checkServer(replicas.tgt.name, request);
      try {
        return await serve(target, new FollowerWrite(target, request));
      } catch (error) {
        // The refusal stands, also if the pool has been closed here.
        await untilRefusalCounts(target, request).catch(() => undefined);
        throw error;
      }
    },
    // the leader has admitted it, and cannot come again later
    { requestClass: serving.requestClass && { ...serving.requestClass, flags: () => ReqFlag.NO_REJECT } },
  );
}
