import { DaosError } from '@daos/common';

import { TIMEOUT_DEFAULT_MS } from '../limits.js';
import type { CallOptions, CallResult, Endpoint, RpcCaller, RpcDef } from '../types.js';
import { PARTS_MAX, PART_BYTES_MAX, RELAYED_CALLS_MIN, type Outcome, type Relay } from './rpc.js';

/** Idempotent calls are then sent directly, so that a hung target does not hold up the others of its engine. */
const IDEMPOTENT_TIMEOUT_MS = 1000;
/** After a failure, calls to that rank are sent directly for this long. */
const DIRECT_MS = 60_000;
const NO_DATA = new Uint8Array(0);

interface Waiting {
  readonly to: Endpoint;
  readonly opcode: number;
  readonly timeoutMs: number;
  readonly encode: () => Uint8Array;
  /** Without an outcome, the call is sent directly. */
  readonly resolve: (outcome?: Outcome) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Sends the calls that are made in one microtask with one request per engine. Each keeps its own reply or error. A call can be cancelled
 * only while it is sent directly.
 */
export class RelayCaller implements RpcCaller {
  private waiting: Waiting[] = [];
  private readonly directUntilMs = new Map<number, number>();

  /** Unless they are idempotent, calls are sent again only if the engine has no relay; any other failure of it fails them. */
  constructor(
    private readonly cart: RpcCaller,
    private readonly relay: Relay,
    private readonly calls: { readonly areIdempotent: boolean },
  ) {}

  async call<Req, Rep>(to: Endpoint, rpc: RpcDef<Req, Rep>, input: Req, options: CallOptions = {}): Promise<CallResult<Rep>> {
    const { timeoutMs = TIMEOUT_DEFAULT_MS, data, signal } = options;
    const startMs = performance.now();
    if (data?.length || signal?.aborted || startMs < (this.directUntilMs.get(to.rank) ?? 0)) return this.cart.call(to, rpc, input, options);
    const outcome = await new Promise<Outcome | undefined>((resolve, reject) => {
      const call = { to, opcode: rpc.opcode, timeoutMs, encode: () => rpc.request.encode(input), resolve, reject };
      if (this.waiting.push(call) === 1) void Promise.resolve().then(() => this.flush());
    });
    if (outcome?.status === 0) return { output: rpc.reply.decode(outcome.body), data: NO_DATA };
    if (outcome) throw DaosError.fromStatus(outcome.status, Buffer.from(outcome.body).toString());
    return this.cart.call(to, rpc, input, { ...options, timeoutMs: Math.max(1, Math.ceil(startMs + timeoutMs - performance.now())) });
  }

  private flush(): void {
    const { waiting } = this;
    this.waiting = [];
    if (waiting.length < RELAYED_CALLS_MIN) return waiting.forEach(({ resolve }) => resolve());
    const byRank = new Map<number, Waiting[]>();
    for (const call of waiting) if (!byRank.get(call.to.rank)?.push(call)) byRank.set(call.to.rank, [call]);
    for (const calls of byRank.values()) while (calls.length > 0) void this.send(calls.splice(0, PARTS_MAX));
  }

  private async send(calls: readonly Waiting[]): Promise<void> {
    const { to } = calls[0] as Waiting;
    try {
      const outcomes = calls.some((call) => call.to.tag !== to.tag) ? await this.request(to, calls) : undefined;
      calls.forEach(({ resolve }, i) => resolve(outcomes?.[i]));
    } catch (error) {
      this.directUntilMs.set(to.rank, performance.now() + DIRECT_MS);
      calls.forEach(({ resolve, reject }) => (this.calls.areIdempotent ? resolve() : reject(error)));
    }
  }

  /** Undefined if the calls are too large. */
  private async request(to: Endpoint, calls: readonly Waiting[]): Promise<readonly Outcome[] | undefined> {
    const parts = calls.map(({ to: { tag }, opcode, encode }) => ({ tag, opcode, body: encode() }));
    if (parts.some(({ body }) => body.length > PART_BYTES_MAX)) return undefined;
    const timeoutMs = Math.min(this.calls.areIdempotent ? IDEMPOTENT_TIMEOUT_MS : Infinity, ...calls.map((call) => call.timeoutMs));
    const { outcomes } = (await this.cart.call(to, this.relay.request, { parts }, { timeoutMs })).output;
    if (outcomes.length !== parts.length)
      throw new DaosError('PROTO', `rank ${to.rank} returned ${outcomes.length} replies to ${parts.length} calls`);
    return outcomes;
  }
}
