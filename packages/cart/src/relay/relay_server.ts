import { DaosError, isDaosError } from '@daos/common';
import { errorMessage } from '@daos/gurt';

import type { HandlerTable } from '../call/handler_table.js';
import type { CartContext } from '../context.js';
import { ERROR_TEXT_MAX } from '../limits.js';
import { targetTag, type RpcHandler, type RpcRequest } from '../types.js';
import { PARTS_MAX, type Origin, type Outcome, type Part, type Relay } from './rpc.js';

const NO_DATA = new Uint8Array(0);

/** Serves a relay in the context of a target. A handler sees the rank, clock and deadline of the original sender. */
export function serveRelay(cart: CartContext, handlers: HandlerTable, relay: Relay, targetCount: number): void {
  const run = async ({ tag, opcode, body }: Part, { srcRank, hlc, peer }: Origin, carrier: RpcRequest<unknown>): Promise<Outcome> => {
    try {
      const registration = relay.opcodes.includes(opcode) ? handlers.find(opcode) : undefined;
      if (!registration) throw new DaosError('UNREG', `${relay.request.name} does not carry opcode 0x${opcode.toString(16)}`);
      const { rpc, handler } = registration;
      if (srcRank === undefined && rpc.callers === 'servers') {
        throw new DaosError('NO_PERM', `${rpc.name} is restricted to servers, but was sent by ${peer}`);
      }
      const timeLeftMs = (): number => carrier.timeLeftMs();
      const request = { input: rpc.request.decode(body), dataLength: 0, data: () => NO_DATA, timeLeftMs, hlc, srcRank, tag, peer };
      const { output } = await (handler as RpcHandler<unknown, unknown>)(request);
      return { status: 0, body: rpc.reply.encode(output) };
    } catch (error) {
      if (!isDaosError(error)) throw error;
      return { status: error.status, body: Buffer.from(error.detail.slice(0, ERROR_TEXT_MAX)) };
    }
  };

  const forward = async (part: Part, origin: Origin, timeoutMs: number): Promise<Outcome> => {
    const to = { rank: cart.group.selfRankOnWire, tag: part.tag };
    try {
      return (await cart.call(to, relay.forward, { part, origin }, { timeoutMs })).output;
    } catch (error) {
      // As after a lost connection, the calls may have executed.
      throw new DaosError('HG', `rank ${to.rank} cannot relay to its tag ${to.tag}: ${errorMessage(error)}`, { cause: error });
    }
  };

  cart.handle(relay.forward, async (request) => ({ output: await run(request.input.part, request.input.origin, request) }));
  cart.handle(relay.request, async (request) => {
    const { input, srcRank, hlc, peer } = request;
    if (input.parts.length > PARTS_MAX) throw new DaosError('INVAL', `${relay.request.name} carries at most ${PARTS_MAX} calls`);
    const stray = input.parts.find(({ tag }) => tag < targetTag(0) || tag >= targetTag(targetCount));
    if (stray) throw new DaosError('BAD_TARGET', `tag ${stray.tag} is not one of the ${targetCount} targets of this engine`);
    const origin = { srcRank, hlc, peer };
    const outcomes = input.parts.map((part) =>
      part.tag === request.tag ? run(part, origin, request) : forward(part, origin, request.timeLeftMs()),
    );
    // What the sender does after a failure must not overtake the other calls.
    await Promise.allSettled(outcomes);
    return { output: { outcomes: await Promise.all(outcomes) } };
  });
}
