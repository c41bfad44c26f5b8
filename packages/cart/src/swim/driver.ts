import { DaosError, hlcToMs, isDaosError, type Hlc } from '@daos/common';
import { assert, assertNever, getLogger, systemClock, systemRandom, type Clock, type Random, type Timer } from '@daos/gurt';

import type { CartContext } from '../context.js';
import { swimMetrics } from '../net_metrics.js';
import { TAG_SWIM } from '../types.js';
import type { SwimMember } from './beliefs.js';
import type { SwimEvent, SwimReply, SwimRequest, SwimSend, SwimState } from './message.js';
import { swimParametersOf, type SwimParameters } from './parameters.js';
import { replyFromWire, replyToWire, SWIM_IREQ, SWIM_PING, updatesFromWire, updatesToWire, type WireReply } from './rpc.js';
import { Swim } from './swim.js';

const log = getLogger('swim');
/** Deadline of a ping beyond the ping time-out; an indirect one has twice as long. */
const RPC_EXTRA_MS = 3000;

export interface SwimDriverOptions {
  readonly context: CartContext;
  readonly hlc: Hlc;
  /** Undefined while the engine has no rank; see `setRank`. */
  readonly rank: number | undefined;
  /** Told about members that came to life or died. */
  readonly onEvent: (event: SwimEvent) => void;
  /** Default: what the environment says (`swimParametersOf`). */
  readonly parameters?: SwimParameters;
  /** Tag of the contexts that run SWIM; default 1. */
  readonly tag?: number;
  readonly clock?: Clock;
  readonly random?: Random;
}

/**
 * Runs `Swim` on a context: its timer, its RPCs, its events. Life cycle: construct → `setRank` when the rank is known →
 * `setMembers` at each change of the group → `close`.
 */
export class SwimDriver {
  private readonly swim: Swim;
  private readonly clock: Clock;
  private readonly aborter = new AbortController();
  /** Requests of others that wait for their answer, by the token they were given here. */
  private readonly answers = new Map<number, (reply: SwimReply) => void>();
  private nextAnswer = 1;
  private timer: Timer | undefined;
  private readonly metrics: ReturnType<typeof swimMetrics>;

  /** Throws DER_EXIST when the context serves SWIM already, DER_INVAL for parameters in the environment that are none. */
  constructor(private readonly options: SwimDriverOptions) {
    this.clock = options.clock ?? systemClock;
    this.metrics = swimMetrics(options.tag ?? TAG_SWIM);
    this.swim = new Swim({
      self: options.rank,
      parameters: options.parameters ?? swimParametersOf(process.env),
      random: options.random ?? systemRandom,
      newIncarnation: () => options.hlc.get(),
      nowMs: this.now(),
    });
    options.context.handle(SWIM_PING, ({ input, srcRank, hlc }) =>
      this.serve(srcRank, hlc, { kind: 'ping', token: this.nextAnswer++, updates: updatesFromWire(input.updates) }),
    );
    options.context.handle(SWIM_IREQ, ({ input, srcRank, hlc }) =>
      this.serve(srcRank, hlc, {
        kind: 'ireq',
        token: this.nextAnswer++,
        target: Number(input.target),
        updates: updatesFromWire(input.updates),
      }),
    );
    this.carryOut();
  }

  /** This member's incarnation. */
  get incarnation(): bigint {
    return this.swim.incarnation;
  }

  /** What this member believes of another; undefined for one that is none. */
  stateOf(rank: number): SwimState | undefined {
    return this.swim.stateOf(rank);
  }

  setRank(rank: number): void {
    this.step(() => this.swim.setRank(this.now(), rank));
  }

  /** Version of the group, and the oldest version that can know this member. */
  setGroupVersion(version: number, min: number): void {
    this.swim.setGroupVersion(version, min);
  }

  /** Replaces the members of the group. The context has to know their URIs (`setGroup`). */
  setMembers(members: readonly SwimMember[]): void {
    this.step(() => this.swim.setMembers(this.now(), members));
  }

  /** A member was heard of at an incarnation: a newer one ends a suspicion. Throws DER_NONEXIST when it is no member. */
  check(rank: number, incarnation: bigint): void {
    this.step(() => this.swim.check(this.now(), rank, incarnation));
  }

  /** Sends nothing more and answers DER_UNINIT. The context stays open. */
  close(): void {
    if (this.aborter.signal.aborted) return;
    this.aborter.abort();
    this.timer?.cancel();
    for (const [token, answer] of this.answers) {
      answer({ kind: 'pingReply', token, rc: -DaosError.codeOf('UNINIT'), excludedAt: 0, updates: [] });
    }
    this.answers.clear();
  }

  private now(): number {
    return this.clock.monotonicMs();
  }

  /** One input to the core, then what follows from it. */
  private step(input: () => void): void {
    if (this.aborter.signal.aborted) return;
    input();
    this.carryOut();
  }

  private carryOut(): void {
    const { sends, events } = this.swim.take();
    for (const send of sends) this.send(send);
    for (const event of events) {
      log.info(`rank ${event.rank} (incarnation ${event.incarnation}) is ${event.type} (${event.source})`);
      this.options.onEvent(event);
    }
    this.metrics.glitches.increment(this.swim.timing.takeGlitches());
    this.timer?.cancel();
    const { wakeAtMs } = this.swim;
    if (wakeAtMs === Infinity || this.aborter.signal.aborted) return;
    this.timer = this.clock.setTimer(Math.max(0, wakeAtMs - this.now()), () => this.step(() => this.swim.tick(this.now())));
  }

  private send({ to, message }: SwimSend): void {
    switch (message.kind) {
      case 'ping':
      case 'ireq':
        void this.request(to, message);
        return;
      case 'pingReply':
      case 'ireqReply':
        this.answers.get(message.token)?.(message);
        this.answers.delete(message.token);
        return;
      default:
        assertNever(message);
    }
  }

  /** Never rejects: a failure is told to the core. */
  private async request(to: number, request: SwimRequest): Promise<void> {
    const { token } = request;
    const endpoint = { rank: to, tag: this.options.tag ?? TAG_SWIM };
    const timeoutMs = RPC_EXTRA_MS + this.swim.timing.pingTimeoutMs;
    const { signal } = this.aborter;
    const updates = updatesToWire(request.updates);
    try {
      if (request.kind === 'ping') {
        const { output } = await this.options.context.call(endpoint, SWIM_PING, { updates }, { timeoutMs, signal });
        this.hear(to, { kind: 'pingReply', token, ...replyFromWire(output) });
      } else {
        const input = { target: BigInt(request.target), updates };
        const { output } = await this.options.context.call(endpoint, SWIM_IREQ, input, { timeoutMs: 2 * timeoutMs, signal });
        this.hear(to, { kind: 'ireqReply', token, ...replyFromWire(output) });
      }
    } catch (error) {
      assert(isDaosError(error), `SWIM: ${String(error)}`);
      this.step(() => this.swim.sendFailed(this.now(), token, error.status));
    }
  }

  private hear(from: number, reply: SwimReply): void {
    this.step(() => this.swim.receive(this.now(), from, reply));
  }

  /** Resolves when the core answers. Throws DER_INVAL for a sender without a rank, DER_UNINIT after `close`. */
  private async serve(from: number | undefined, hlc: bigint, request: SwimRequest): Promise<{ output: WireReply }> {
    if (from === undefined) throw new DaosError('INVAL', 'SWIM: the sender has no rank');
    if (this.aborter.signal.aborted) throw new DaosError('UNINIT', 'SWIM has stopped on this rank');
    const nowHlc = this.options.hlc.get();
    // The sender's clock may be ahead: its messages are let in whatever it says.
    const delayMs = hlc === 0n || hlc > nowHlc ? 0 : hlcToMs(nowHlc - hlc);
    if (hlc !== 0n) this.metrics.delayMs.set(delayMs);
    return new Promise((resolve) => {
      this.answers.set(request.token, (reply) => resolve({ output: replyToWire(reply) }));
      this.step(() => this.swim.receive(this.now(), from, request, delayMs));
    });
  }
}
