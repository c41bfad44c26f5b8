import { protoQuery, type Endpoint, type RpcCaller } from '@daos/cart';

import { OBJ_FETCH } from '../../rpc.js';
import { PROBE_TIMEOUT_MS } from './hedge.js';

const MODULE = OBJ_FETCH.opcode >>> 24;
const VERSION = (OBJ_FETCH.opcode >>> 16) & 0xff;

/** A protocol query: every release replies to it on the target's own thread, without touching storage. */
export function pingTarget(cart: RpcCaller, endpoint: Endpoint): Promise<unknown> {
  return protoQuery(cart, endpoint, MODULE, [VERSION], { timeoutMs: PROBE_TIMEOUT_MS });
}
