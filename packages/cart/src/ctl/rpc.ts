import { defineRpc, type RpcSpec } from '../wire/define_rpc.js';
import { f, type MessageOf } from '../wire/field.js';
import type { RpcCallers, RpcDef } from '../types.js';

type Fields = Readonly<Record<string, unknown>>;

function ctl<Req extends Fields, Rep extends Fields>(
  spec: Pick<RpcSpec<Req, Rep>, 'name' | 'index' | 'request' | 'reply'>,
  callers: RpcCallers = 'anyone',
): RpcDef<MessageOf<Req>, MessageOf<Rep>> {
  return defineRpc({ module: 0xf3, version: 1, callers, ...spec });
}

/** The addresses that the process knows, by rank and tag. */
export const CTL_GET_URI_CACHE = ctl({
  name: 'CTL_GET_URI_CACHE',
  index: 0,
  request: {},
  reply: { entries: f.array(f.struct({ rank: f.u32, tag: f.u32, uri: f.str })) },
});

export const CTL_GET_HOSTNAME = ctl({ name: 'CTL_GET_HOSTNAME', index: 1, request: {}, reply: { hostname: f.str } });

export const CTL_GET_PID = ctl({ name: 'CTL_GET_PID', index: 2, request: {}, reply: { pid: f.u32 } });

/** The contexts of the process: tag and where it listens. */
export const CTL_LS = ctl({
  name: 'CTL_LS',
  index: 3,
  request: {},
  reply: { contexts: f.array(f.struct({ tag: f.u32, uri: f.str })) },
});

/** Sets the log mask of the whole process (`ERR,rpc=DEBUG`). */
export const CTL_SET_LOG = ctl({ name: 'CTL_SET_LOG', index: 4, request: { mask: f.str }, reply: {} }, 'servers');

/** Writes a line to the log, so that one finds a place in it again. */
export const CTL_ADD_LOG_MSG = ctl({ name: 'CTL_ADD_LOG_MSG', index: 5, request: { message: f.str }, reply: {} }, 'servers');

/** Adds an attribute to the faults of the whole process: see `CtlFault`. */
export const CTL_SET_FI_ATTR = ctl(
  {
    name: 'CTL_SET_FI_ATTR',
    index: 7,
    request: { id: f.u32, maxFaults: f.u32, probabilityPercent: f.u32, errorCode: f.int, argument: f.nullable(f.str) },
    reply: {},
  },
  'servers',
);

/** Lets the faults of the whole process fire, or not. */
export const CTL_FI_TOGGLE = ctl({ name: 'CTL_FI_TOGGLE', index: 8, request: { isEnabled: f.bool }, reply: {} }, 'servers');

/** Counters of the context that answers; they go to its log, too. */
export const CTL_DUMP_COUNTERS = ctl({
  name: 'CTL_DUMP_COUNTERS',
  index: 6,
  request: {},
  reply: { counters: f.array(f.struct({ name: f.str, value: f.int })) },
});
