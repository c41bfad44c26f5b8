import { Hlc } from '@daos/common';
import type { Timer } from '@daos/gurt';
import type { Simulation, SimProcess, SimulationOptions } from '@daos/simulation';

import type { SwimEvent, SwimMessage, SwimSend } from '../../src/swim/message.js';
import { SWIM_DEFAULTS, type SwimParameters } from '../../src/swim/parameters.js';
import { Swim } from '../../src/swim/swim.js';

/** A message of the simulated network: what CaRT's header adds is the sender's clock. */
export interface Packet {
  readonly sentMs: number;
  readonly message: SwimMessage;
}

export interface Seen extends SwimEvent {
  readonly by: number;
  readonly atMs: number;
}

/** Incarnation of every member when the group is made. */
const FIRST = 1n;

/** Options of the simulation: messages of the core never change, so they are not copied. */
export const SWIM_SIMULATION: Omit<SimulationOptions<Packet>, 'seed' | 'faults'> = { copyMessage: (packet) => packet };

/**
 * A group of `Swim`s, rank i in the process "n<i>". A process that crashes comes back as a new incarnation, as a restarted
 * engine does.
 */
export class SwimSystem {
  /** Deaths that members were told of by the protocol, and whose life after their death. */
  readonly events: Seen[] = [];
  /** Sees every message that a member sends. */
  onSend: ((send: SwimSend) => void) | undefined;
  private readonly died = new Set<number>();
  private readonly swims: Swim[] = [];
  /** Incarnations with which the group was last changed, by rank. */
  private readonly incarnations: bigint[];

  constructor(
    readonly simulation: Simulation<Packet>,
    readonly size: number,
    readonly parameters: SwimParameters = SWIM_DEFAULTS,
  ) {
    this.incarnations = Array.from({ length: size }, () => FIRST);
    for (let rank = 0; rank < size; rank++) simulation.process(`n${rank}`, (process) => this.boot(process));
  }

  swim(rank: number): Swim {
    const swim = this.swims[rank];
    if (!swim) throw new Error(`no member ${rank}`);
    return swim;
  }

  /** Deaths that the protocol has told of, without a rank's view of itself. */
  deaths(): Seen[] {
    return this.events.filter(({ type }) => type === 'DEAD');
  }

  /** Who believes that a rank is dead, in order of time. */
  deathsOf(rank: number): Seen[] {
    return this.deaths().filter((event) => event.rank === rank);
  }

  /** An hour of a large group has millions of suspicions that are refuted: they are left out. */
  private note(by: number, event: SwimEvent): void {
    if (event.source !== 'SWIM') return;
    if (event.type === 'DEAD') this.died.add(event.rank);
    else if (!this.died.has(event.rank)) return;
    this.events.push({ ...event, by, atMs: this.simulation.nowMs });
  }

  private boot(process: SimProcess<Packet>): void {
    const hlc = new Hlc(() => process.clock.wallMs());
    const isFirst = process.incarnation === 1;
    const swim = new Swim({
      self: process.id,
      parameters: this.parameters,
      random: process.random,
      newIncarnation: () => (isFirst && hlc.get() > 0n && !this.swims[process.id] ? FIRST : hlc.get()),
      nowMs: process.clock.monotonicMs(),
    });
    this.swims[process.id] = swim;
    this.incarnations[process.id] = swim.incarnation;
    swim.setMembers(
      process.clock.monotonicMs(),
      this.incarnations.map((incarnation, rank) => ({ rank, incarnation })),
    );
    new Host(
      process,
      swim,
      (event) => this.note(process.id, event),
      (send) => this.onSend?.(send),
      (rank) => this.simulation.processes[rank],
    ).start();
  }
}

/** What `SwimDriver` is to a context: the core's timer, messages and events in a simulated process. */
class Host {
  private timer: Timer | undefined;
  private timerAtMs = NaN;

  constructor(
    private readonly process: SimProcess<Packet>,
    private readonly swim: Swim,
    private readonly onEvent: (event: SwimEvent) => void,
    private readonly onSend: (send: SwimSend) => void,
    private readonly peer: (rank: number) => SimProcess<Packet> | undefined,
  ) {}

  start(): void {
    this.process.onMessage = (from, { sentMs, message }) => {
      const delayMs = Math.max(0, Math.floor(this.process.clock.wallMs() - sentMs));
      const nowMs = this.process.clock.monotonicMs();
      this.swim.receive(nowMs, from.id, message, delayMs);
      this.carryOut(nowMs);
    };
    this.carryOut(this.process.clock.monotonicMs());
  }

  private carryOut(nowMs: number): void {
    const { sends, events } = this.swim.take();
    for (const { to, message } of sends) {
      const peer = this.peer(to);
      if (peer) this.process.send(peer, { sentMs: this.process.clock.wallMs(), message });
    }
    sends.forEach(this.onSend);
    events.forEach(this.onEvent);
    if (this.swim.wakeAtMs === this.timerAtMs) return;
    this.timer?.cancel();
    this.timerAtMs = this.swim.wakeAtMs;
    if (this.timerAtMs === Infinity) return;
    this.timer = this.process.clock.setTimer(Math.max(0, this.timerAtMs - nowMs), this.onTimer);
  }

  private readonly onTimer = (): void => {
    this.timerAtMs = NaN;
    const nowMs = this.process.clock.monotonicMs();
    this.swim.tick(nowMs);
    this.carryOut(nowMs);
  };
}

/**
 * How long it takes at most until all others know that a member is dead, in ms; see src/swim/README.md. `patience` is how
 * many periods may pass until the first of them pings it: more are needed with a chance of e^-patience.
 */
export function detectionBoundMs(size: number, { periodMs, suspectTimeoutMs, pingTimeoutMs }: SwimParameters, patience = 20): number {
  const suspicion = 3 * pingTimeoutMs;
  const firstPing = Math.min(size - 1, patience) * Math.max(periodMs, suspicion) + periodMs;
  const spreading = 4 * Math.ceil(Math.log2(size)) * periodMs;
  return firstPing + suspicion + spreading + suspectTimeoutMs + 5 * pingTimeoutMs;
}
