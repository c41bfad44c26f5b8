import type { RpcDef } from '../types.js';
import { defineRpc, type RpcSpec } from '../wire/define_rpc.js';
import { f, type MessageOf } from '../wire/field.js';

/** Fewer calls cost less than the additional hop. DAOS has the same threshold for its collective operations. */
export const RELAYED_CALLS_MIN = 5;
/** Calls of one request, and the body of each: together they fit a body. */
export const PARTS_MAX = 64;
export const PART_BYTES_MAX = 48 * 1024;

const part = { tag: f.u32, opcode: f.u32, body: f.bytes };
/** The sender of a request. */
const origin = { srcRank: f.nullable(f.u32), hlc: f.u64, peer: f.str };
/** The body of a reply, or with a status other than 0 the message of an error. */
const outcome = { status: f.int, body: f.bytes };

export type Part = MessageOf<typeof part>;
export type Origin = MessageOf<typeof origin>;
export type Outcome = MessageOf<typeof outcome>;

/** Carries calls for several targets of an engine to one of them, which forwards the others within its host. */
export interface Relay {
  readonly request: RpcDef<{ readonly parts: readonly Part[] }, { readonly outcomes: readonly Outcome[] }>;
  readonly forward: RpcDef<{ readonly part: Part; readonly origin: Origin }, Outcome>;
  readonly opcodes: readonly number[];
}

/** Declares a relay for `rpcs`, whose replies have no data. It takes `index` and the next one. */
export function defineRelay(
  spec: Pick<RpcSpec<never, never>, 'name' | 'module' | 'version' | 'index' | 'callers'>,
  rpcs: readonly { readonly opcode: number }[],
): Relay {
  return {
    request: defineRpc({
      ...spec,
      callers: spec.callers,
      request: { parts: f.array(f.struct(part)) },
      reply: { outcomes: f.array(f.struct(outcome)) },
    }),
    forward: defineRpc({
      ...spec,
      name: `${spec.name}_FORWARD`,
      index: spec.index + 1,
      callers: 'servers',
      request: { part: f.struct(part), origin: f.struct(origin) },
      reply: outcome,
    }),
    opcodes: rpcs.map(({ opcode }) => opcode),
  };
}
