import { TAG_SYSTEM, type RpcCaller, type RpcDef, type RpcHandler, type RpcRequest } from '@daos/cart';
import { DaosError, type Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';

import { raftMessageKind } from './raft/message.js';
import { raftParamsFromEnv } from './raft/params.js';
import { isSameReplica, replicaIdToText, type RdbReplicaId } from './replica_id.js';
import { RDB_APPENDENTRIES, RDB_INSTALLSNAPSHOT, RDB_REQUESTVOTE } from './rpc.js';

type RdbRpc = typeof RDB_APPENDENTRIES;
type RdbRequest = RdbRpc extends RpcDef<infer Req, unknown> ? Req : never;

/** How a replica gets its messages to the others. */
export interface RdbTransport {
  /** One-way: what does not arrive is lost. */
  send(uuid: Uuid, from: RdbReplicaId, to: RdbReplicaId, message: Uint8Array): void;
  attach(replica: RdbEndpoint): void;
  detach(replica: RdbEndpoint): void;
}

/** A replica as the router sees it. */
export interface RdbEndpoint {
  readonly uuid: Uuid;
  readonly self: RdbReplicaId;
  readonly isStopping: boolean;
  receive(from: RdbReplicaId, message: Uint8Array): void;
}

/** The network of an engine's system xstream, as far as RDB uses it. */
export interface RdbRouterOptions {
  readonly cart: RpcCaller;
  /** `xs.handle`, or `cart.handle`. */
  readonly handle: <Req, Rep>(rpc: RpcDef<Req, Rep>, handler: RpcHandler<Req, Rep>) => void;
}

const log = getLogger('rdb');

/** Carries the messages of all replicas of an engine. Make one per engine, before the network opens. */
export class RdbRouter implements RdbTransport {
  private readonly replicas = new Map<Uuid, RdbEndpoint>();
  /** A message that waits longer than this is sent again by the protocol. */
  private readonly timeoutMs = raftParamsFromEnv().heartbeatMs;

  constructor(private readonly options: RdbRouterOptions) {
    for (const rpc of [RDB_REQUESTVOTE, RDB_APPENDENTRIES, RDB_INSTALLSNAPSHOT]) {
      options.handle(rpc, (request) => this.serve(request));
    }
  }

  /** DER_EXIST when a replica of the database runs here already. */
  attach(replica: RdbEndpoint): void {
    if (this.replicas.has(replica.uuid)) throw new DaosError('EXIST', `a replica of RDB ${replica.uuid} is already running`);
    this.replicas.set(replica.uuid, replica);
  }

  detach(replica: RdbEndpoint): void {
    if (this.replicas.get(replica.uuid) === replica) this.replicas.delete(replica.uuid);
  }

  send(uuid: Uuid, from: RdbReplicaId, to: RdbReplicaId, message: Uint8Array): void {
    const options = { data: [message], timeoutMs: this.timeoutMs };
    this.options.cart
      .call({ rank: to.rank, tag: TAG_SYSTEM }, rpcOf(message), { uuid, from, to }, options)
      .catch((error: unknown) => log.debug(`RDB ${uuid}: cannot send a message to replica ${replicaIdToText(to)}: ${String(error)}`));
  }

  private async serve(request: RpcRequest<RdbRequest>): Promise<{ output: object }> {
    const { uuid, from, to } = request.input;
    if (request.srcRank !== from.rank) {
      throw new DaosError('PROTO', `rank ${request.srcRank} claims to be replica ${replicaIdToText(from)} of RDB ${uuid}`);
    }
    const message = await request.data();
    const replica = this.replicas.get(uuid);
    if (!replica) throw new DaosError('NONEXIST', `no replica of RDB ${uuid} is running on this rank`);
    if (replica.isStopping) throw new DaosError('CANCELED', `the replica of RDB ${uuid} is stopping`);
    if (!isSameReplica(replica.self, to)) {
      throw new DaosError('BAD_TARGET', `this is replica ${replicaIdToText(replica.self)} of RDB ${uuid}, not ${replicaIdToText(to)}`);
    }
    replica.receive(from, message);
    return { output: {} };
  }
}

function rpcOf(message: Uint8Array): RdbRpc {
  switch (raftMessageKind(message)) {
    case 'append':
    case 'appendReply':
      return RDB_APPENDENTRIES;
    case 'snapshot':
    case 'snapshotReply':
      return RDB_INSTALLSNAPSHOT;
    default:
      return RDB_REQUESTVOTE;
  }
}
