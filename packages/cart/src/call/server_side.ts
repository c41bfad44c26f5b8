import type { RateLimit } from '@daos/gurt';
import type { BufferPool } from '@daos/gurt/internal';

import type { Judge } from '../connection/caller_identity.js';
import type { ConnectionSide } from '../connection/connection.js';
import type { DeadlineTimer } from './deadline_timer.js';
import type { FaultHook } from '../fault.js';
import type { PrimaryGroup } from '../group/primary_group.js';
import type { HandlerTable } from './handler_table.js';
import type { InboundRequest } from './inbound_request.js';
import type { RequestMemory } from './request_memory.js';
import type { ServerConnection } from '../connection/server_connection.js';
import type { Impostor, RpcDef, RpcReply } from '../types.js';

/** What a handler of any RPC answers; undefined is right for a one-way RPC only. */
export type Answer = RpcReply<unknown> | undefined;

export interface Registration {
  readonly rpc: RpcDef<unknown, unknown>;
  readonly handler: (request: InboundRequest) => Answer | Promise<Answer>;
}

/** What a connection needs to know of its context. */
export interface ServerSide extends ConnectionSide, Judge {
  readonly timer: DeadlineTimer;
  /** What requests hold, by who has sent them. */
  readonly memory: { readonly clients: RequestMemory; readonly engines: RequestMemory };
  readonly pool: BufferPool;
  /** Limits the log lines that one peer can cause. */
  readonly complaints: RateLimit;
  readonly handlers: HandlerTable;
  /** Knows this context's rank. */
  readonly group: PrimaryGroup;
  readonly tag: number;
  /** `closed`: requests wait unread. `draining`: they are refused, those being served go on. */
  admission: 'closed' | 'open' | 'draining';
  /** See `CartContext.declineUnregistered`. */
  declineReason: string | undefined;
  /** Strikes replies. */
  faultHook: FaultHook | undefined;
  /** See `CartListenOptions`. */
  readonly onInternalError: ((error: unknown) => void) | undefined;
  /** See `CartListenOptions`. */
  readonly onImpostor: ((impostor: Impostor) => void) | undefined;
  closed(connection: ServerConnection): void;
}
