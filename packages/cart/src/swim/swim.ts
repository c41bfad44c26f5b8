import { DaosError } from '@daos/common';
import { assertNever, type Random } from '@daos/gurt';

import { Beliefs, type Suspicion, type SwimMember } from './beliefs.js';
import { Deadlines } from './deadlines.js';
import {
  SwimStatus,
  type SwimMessage,
  type SwimOutput,
  type SwimReply,
  type SwimRequest,
  type SwimSend,
  type SwimState,
} from './message.js';
import { Outbox } from './outbox.js';
import { QUIET_PERIODS, RECONNECT_PERIODS, type SwimParameters } from './parameters.js';
import { Requests, type Outstanding } from './requests.js';
import { SwimTiming } from './timing.js';

export interface SwimOptions {
  /** Undefined while the engine has no rank: it then only answers. */
  readonly self: number | undefined;
  readonly parameters: SwimParameters;
  readonly random: Random;
  /** A value larger than all before, of all members: the HLC. */
  readonly newIncarnation: () => bigint;
  /** Monotonic time, as in all later calls. */
  readonly nowMs: number;
}

/** Pings on behalf of others that wait for the answer. */
interface Relay {
  readonly token: number;
  readonly waiting: { readonly to: number; readonly token: number }[];
}

type Phase = 'select' | 'begin' | 'pinged' | 'ipinged';

/** The source of hearsay is asked so often until it answers. */
const CHECKS_MAX = 5;
/** Members that wait for a ping of the same target. */
const RELAY_WAITING_MAX = 1024;
/** Errors that only a living process answers. */
const LIVING_ERRORS: ReadonlySet<number> = new Set([DaosError.codeOf('UNINIT'), DaosError.codeOf('NONEXIST')]);

/**
 * SWIM (Das, Gupta, Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership Protocol", 2002)
 * in DAOS's form, as a pure state machine: it has neither timers nor sockets. After every call, do what `take` returns and
 * call `tick` at `wakeAtMs`.
 *
 * A period: select → begin (ping) → pinged → (no answer) ipinged, others are asked to ping → (no answer) suspect → select.
 * A suspect that does not raise its incarnation in time is dead.
 */
export class Swim {
  readonly timing: SwimTiming;
  private readonly beliefs: Beliefs;
  private readonly relays = new Deadlines<Relay>();
  private readonly requests = new Requests();
  private phase: Phase = 'select';
  /** Who is pinged in this period. */
  private target: number | undefined;
  private deadlineMs = 0;
  private nextPingMs: number;
  /** Infinity while no member is dead. */
  private reconnectMs = Infinity;
  private lastHeardMs: number;
  private isExcluded = false;
  /** Deadlines have got back the time up to here: lost time is given back once, whatever number of messages tell of it. */
  private excusedUntilMs = -Infinity;
  /** The same for single members, because messages to them were late. */
  private readonly excusedMembers = new Map<number, number>();
  /** When this process last came late. Messages sent before were late because of it. */
  private wokeMs = -Infinity;
  private groupVersion = 0;
  private groupVersionMin = 0;
  private wakeMs: number;
  private readonly sends = new Outbox<SwimSend>();

  constructor(private readonly options: SwimOptions) {
    this.timing = new SwimTiming(options.parameters);
    this.beliefs = new Beliefs(options.self, options.random, this.timing, options.newIncarnation);
    this.nextPingMs = options.nowMs + QUIET_PERIODS * this.timing.periodMs;
    this.lastHeardMs = options.nowMs;
    this.wakeMs = this.nextPingMs;
  }

  /** This member's incarnation. */
  get incarnation(): bigint {
    return this.beliefs.incarnation;
  }

  /** When `tick` is to be called next. */
  get wakeAtMs(): number {
    return this.wakeMs;
  }

  /** What this member believes of another; undefined for one that is none, and for itself. */
  stateOf(rank: number): SwimState | undefined {
    return this.beliefs.stateOf(rank);
  }

  /** Takes what is to be sent and told. */
  take(): SwimOutput {
    return { sends: this.sends.take(), events: this.beliefs.events.take() };
  }

  /** The rank is known now: the member begins to ping. */
  setRank(nowMs: number, rank: number): void {
    this.beliefs.become(rank);
    this.nextPingMs = nowMs + QUIET_PERIODS * this.timing.periodMs;
    this.lastHeardMs = nowMs;
    this.progress(nowMs);
  }

  /** Version of the group, and the oldest that can know this member: a newer group without it has excluded it. */
  setGroupVersion(version: number, min: number): void {
    this.groupVersion = version;
    this.groupVersionMin = min;
  }

  /** Adds a member. Throws DER_ALREADY when it is one. */
  add(nowMs: number, member: SwimMember): void {
    if (member.rank === this.beliefs.self || this.beliefs.members.get(member.rank)) {
      throw new DaosError('ALREADY', `rank ${member.rank} is already a member`);
    }
    this.catchUp(nowMs);
    this.beliefs.addAll([member]);
    this.progress(nowMs);
  }

  /** Removes a member. Throws DER_NONEXIST when it is none. */
  remove(nowMs: number, rank: number): void {
    if (!this.beliefs.members.get(rank)) throw new DaosError('NONEXIST', `rank ${rank} is not a member`);
    this.catchUp(nowMs);
    this.beliefs.drop(rank);
    this.progress(nowMs);
  }

  /** Replaces the members; itself may be among them. Ranks that stay are checked as `check` does. */
  setMembers(nowMs: number, members: readonly SwimMember[]): void {
    this.catchUp(nowMs);
    const wanted = new Map(members.map((member) => [member.rank, member]));
    for (const rank of [...this.beliefs.members.ranks()]) if (!wanted.has(rank)) this.beliefs.drop(rank);
    if (this.beliefs.self !== undefined) wanted.delete(this.beliefs.self);
    for (const { rank, incarnation } of wanted.values()) this.beliefs.refresh(rank, incarnation);
    const added = [...wanted.values()].filter(({ rank }) => !this.beliefs.members.get(rank));
    if (added.length > 0) this.beliefs.addAll(added);
    this.progress(nowMs);
  }

  /**
   * Somebody has heard of a member at an incarnation: if that is newer, it is ALIVE and no suspect. Throws DER_NONEXIST when
   * it is no member.
   */
  check(nowMs: number, rank: number, incarnation: bigint): void {
    if (rank !== this.beliefs.self && !this.beliefs.members.get(rank)) {
      throw new DaosError('NONEXIST', `rank ${rank} is not a member`);
    }
    this.catchUp(nowMs);
    this.beliefs.refresh(rank, incarnation);
    this.progress(nowMs);
  }

  /** Time has come. */
  tick(nowMs: number): void {
    this.catchUp(nowMs);
    this.progress(nowMs);
  }

  /**
   * A message came. `from` is undefined when the sender has no rank. `delayMs` is how long it was on its way, when that can
   * be told (by the sender's HLC); replies are measured by their round trip.
   */
  receive(nowMs: number, from: number | undefined, message: SwimMessage, delayMs = 0): void {
    this.catchUp(nowMs);
    this.lastHeardMs = nowMs;
    switch (message.kind) {
      case 'ping':
      case 'ireq':
        this.receiveRequest(nowMs, from, message, delayMs);
        break;
      case 'pingReply':
      case 'ireqReply':
        this.receiveReply(nowMs, from, message);
        break;
      default:
        assertNever(message);
    }
    this.progress(nowMs);
  }

  /** A request could not be sent, or was answered with an error (a DER status, negative or positive). */
  sendFailed(nowMs: number, token: number, status: number): void {
    this.catchUp(nowMs);
    const request = this.requests.take(token);
    if (request && LIVING_ERRORS.has(Math.abs(status))) {
      this.lastHeardMs = nowMs;
      this.foundAlive(request.target);
    } else if (request && this.phase === 'pinged' && this.target === request.target) {
      this.deadlineMs = nowMs;
    }
    if (request) this.answerRelay(request.target, token, LIVING_ERRORS.has(Math.abs(status)) ? 0 : -Math.abs(status));
    this.progress(nowMs);
  }

  // -- what comes in

  private receiveRequest(nowMs: number, from: number | undefined, message: SwimRequest, delayMs: number): void {
    if (from === undefined) return;
    if (this.beliefs.self === undefined) return this.answerShort(from, message);
    this.measureInbound(nowMs, delayMs);
    const outdated = this.beliefs.applyAll(nowMs, from, message.updates);
    if (message.kind === 'ping') {
      this.reply(from, { kind: 'pingReply', token: message.token, rc: 0 }, outdated, delayMs);
    } else {
      this.relay(nowMs, from, message.token, message.target);
    }
  }

  private receiveReply(nowMs: number, from: number | undefined, message: SwimReply): void {
    const request = this.requests.take(message.token);
    if (from !== undefined) {
      if (request && message.kind === 'pingReply') this.measureRoundTrip(nowMs, from, request, message);
      this.beliefs.applyAll(nowMs, from, message.updates);
    }
    this.noticeExclusion(message.excludedAt);
    if (!request) return;
    const isAlive = message.rc === 0 || LIVING_ERRORS.has(-message.rc);
    if (isAlive) this.foundAlive(request.target);
    const suspicion = request.about === undefined ? undefined : this.beliefs.suspicions.get(request.about);
    if (suspicion) suspicion.isChecked = true;
    if (message.kind === 'pingReply') this.answerRelay(request.target, message.token, isAlive ? 0 : message.rc);
  }

  private foundAlive(rank: number): void {
    this.beliefs.isGlitching = false;
    if (this.target === rank && (this.phase === 'pinged' || this.phase === 'ipinged')) this.phase = 'select';
  }

  private noticeExclusion(excludedAt: number): void {
    if (excludedAt <= this.groupVersionMin || this.isExcluded || this.beliefs.self === undefined) return;
    this.isExcluded = true;
    this.beliefs.tell({ rank: this.beliefs.self, incarnation: this.incarnation }, 'DEAD', 'GRPMOD');
  }

  /** Without a rank: whoever the sender takes this process for is alive. */
  private answerShort(to: number, message: SwimRequest): void {
    const token = message.token;
    const [about] = message.updates;
    if (message.kind === 'ireq' || !about) {
      const kind = message.kind === 'ireq' ? 'ireqReply' : 'pingReply';
      this.sends.add({ to, message: { kind, token, rc: -DaosError.codeOf('UNINIT'), excludedAt: 0, updates: [] } });
      return;
    }
    this.beliefs.applyAboutMe(about.state);
    const updates = [{ rank: about.rank, state: this.beliefs.ownState(0) }];
    this.sends.add({ to, message: { kind: 'pingReply', token, rc: 0, excludedAt: 0, updates } });
  }

  // -- pings for others

  private relay(nowMs: number, from: number, token: number, target: number): void {
    const known = this.relays.get(target);
    if (target === this.beliefs.self || (!known && !this.beliefs.members.get(target))) {
      const rc = target === this.beliefs.self ? 0 : -DaosError.codeOf('OOG');
      return this.reply(from, { kind: 'ireqReply', token, rc }, [], 0);
    }
    if (known && known.waiting.length >= RELAY_WAITING_MAX) {
      return this.reply(from, { kind: 'ireqReply', token, rc: -DaosError.codeOf('BUSY') }, [], 0);
    }
    if (known) {
      known.waiting.push({ to: from, token });
      return;
    }
    const relay = { token: this.ping(nowMs, target, target), waiting: [{ to: from, token }] };
    this.relays.set(target, nowMs + this.timing.pingTimeoutMs, relay);
  }

  private answerRelay(target: number, token: number | undefined, rc: number): void {
    const relay = this.relays.get(target);
    if (!relay || (token !== undefined && relay.token !== token)) return;
    this.relays.delete(target);
    for (const { to, token: theirs } of relay.waiting) {
      this.reply(to, { kind: 'ireqReply', token: theirs, rc }, [target], 0);
    }
  }

  // -- what goes out

  private ping(nowMs: number, to: number, subject: number, updates = this.beliefs.compose(subject, [], 0)): number {
    const token = this.requests.add(nowMs, to, subject === to ? undefined : subject);
    this.sends.add({ to, message: { kind: 'ping', token, updates } });
    return token;
  }

  private reply(to: number, head: Pick<SwimReply, 'kind' | 'token' | 'rc'>, subjects: readonly number[], delayMs: number): void {
    const excludedAt = this.beliefs.members.get(to) ? 0 : this.groupVersion;
    const { kind, token, rc } = head;
    this.sends.add({ to, message: { kind, token, rc, excludedAt, updates: this.beliefs.compose(to, subjects, delayMs) } });
  }

  // -- time

  /** Moves on as far as `nowMs` allows. */
  private progress(nowMs: number): void {
    this.endSuspicions(nowMs);
    this.endRelays(nowMs);
    if (this.beliefs.self !== undefined) {
      this.probe(nowMs);
      this.reconnect(nowMs);
    }
    this.wakeMs = this.nextWake();
  }

  private probe(nowMs: number): void {
    if (this.target !== undefined && !this.beliefs.members.get(this.target)) this.phase = 'select';
    if (this.phase === 'pinged' && nowMs >= this.deadlineMs) this.pingTimedOut(nowMs);
    if (this.phase === 'ipinged' && nowMs >= this.deadlineMs) {
      if (this.target !== undefined && this.beliefs.self !== undefined) this.beliefs.suspect(nowMs, this.target, this.beliefs.self);
      this.phase = 'select';
    }
    if (this.phase === 'begin' && this.statusOf(this.target) === SwimStatus.DEAD) this.phase = 'select';
    if (this.phase === 'select') {
      this.target = this.beliefs.members.nextTarget();
      if (this.target !== undefined) this.phase = 'begin';
    }
    if (this.phase === 'begin' && nowMs >= this.nextPingMs && this.target !== undefined) this.begin(nowMs, this.target);
  }

  /** The two sides of a partition take each other for dead. Without this, neither would learn that it has ended, or that it was excluded. */
  private reconnect(nowMs: number): void {
    const { members } = this.beliefs;
    const dead = members.deadCount > 0 && nowMs >= this.reconnectMs ? members.anyDead() : undefined;
    if (dead !== undefined) this.ping(nowMs, dead, dead, this.beliefs.composeWithoutNews(dead, 0));
    if (members.deadCount === 0) this.reconnectMs = Infinity;
    else if (dead !== undefined || this.reconnectMs === Infinity) this.reconnectMs = nowMs + RECONNECT_PERIODS * this.timing.periodMs;
  }

  private begin(nowMs: number, target: number): void {
    this.ping(nowMs, target, target);
    this.askSuspect(nowMs);
    this.deadlineMs = nowMs + this.pingDelay(target);
    this.nextPingMs = nowMs + this.timing.periodMs;
    this.phase = 'pinged';
  }

  /**
   * A suspect that has not objected for half of its time may not have heard of the suspicion, or was not heard: where messages get
   * lost, that comes to some member every few seconds. One suspect is asked itself per period: the one not asked for longest.
   */
  private askSuspect(nowMs: number): void {
    let longest: readonly [number, Suspicion] | undefined;
    for (const entry of this.beliefs.suspicions.ended(nowMs + this.timing.suspectTimeoutMs / 2)) {
      if (!longest || entry[1].askedMs < longest[1].askedMs) longest = entry;
    }
    if (!longest) return;
    longest[1].askedMs = nowMs;
    this.ping(nowMs, longest[0], longest[0]);
  }

  private pingTimedOut(nowMs: number): void {
    const { target } = this;
    const status = this.statusOf(target);
    if (target === undefined || status === SwimStatus.INACTIVE || status === SwimStatus.DEAD) {
      this.phase = 'select';
      return;
    }
    for (const rank of this.beliefs.members.helpers(this.options.parameters.subgroupSize, target)) {
      const token = this.requests.add(nowMs, target);
      const updates = this.beliefs.compose(rank, [target], 0);
      this.sends.add({ to: rank, message: { kind: 'ireq', token, target, updates } });
    }
    this.deadlineMs = nowMs + 2 * this.pingDelay(target);
    this.phase = 'ipinged';
  }

  private statusOf(rank: number | undefined): SwimStatus | undefined {
    return rank === undefined ? undefined : this.beliefs.members.get(rank)?.status;
  }

  private pingDelay(rank: number): number {
    return this.timing.pingDelay(this.beliefs.members.delayMs(rank));
  }

  private endSuspicions(nowMs: number): void {
    const ended = this.beliefs.suspicions.ended(nowMs);
    if (ended.length === 0) return;
    if (this.isOutage(nowMs)) return this.endOutage(nowMs);
    const { self } = this.beliefs;
    for (const [rank, suspicion] of ended) {
      const { from, checks, isChecked } = suspicion;
      const isOwn = from === self || self === undefined;
      if (isOwn || isChecked || checks >= CHECKS_MAX || (checks > 0 && !this.beliefs.isTrusted(from))) this.beliefs.giveUp(rank);
      else this.askSource(nowMs, rank, suspicion);
    }
  }

  /** Hearsay is checked before it kills: the source would know when the suspect has objected. */
  private askSource(nowMs: number, rank: number, suspicion: Suspicion): void {
    const { from, checks } = suspicion;
    this.beliefs.suspicions.set(rank, nowMs + this.timing.pingTimeoutMs, { ...suspicion, checks: checks + 1 });
    if (this.beliefs.isTrusted(from)) this.ping(nowMs, from, rank);
  }

  private endRelays(nowMs: number): void {
    for (const [rank] of this.relays.ended(nowMs)) this.answerRelay(rank, undefined, -DaosError.codeOf('TIMEDOUT'));
  }

  private nextWake(): number {
    let wake = Infinity;
    if (this.beliefs.self !== undefined && this.phase !== 'select') wake = this.phase === 'begin' ? this.nextPingMs : this.deadlineMs;
    return this.relays.earliest(this.beliefs.suspicions.earliest(Math.min(wake, this.reconnectMs)));
  }

  // -- glitches: when this member or its network stood still, the others are not to blame

  /** This process was late: everything that it waited for gets that time back. */
  private catchUp(nowMs: number): void {
    const latenessMs = nowMs - this.wakeMs;
    if (latenessMs <= this.timing.glitchMs / 2) return;
    this.excuseAll(nowMs, latenessMs);
    this.lastHeardMs += latenessMs;
    this.wokeMs = nowMs;
  }

  /** Nobody was heard for long, with suspicions about to end. */
  private isOutage(nowMs: number): boolean {
    return nowMs - this.lastHeardMs > this.timing.outageMs && this.beliefs.members.countLive() + 1 > 2;
  }

  /** Nobody is evicted, but pinging goes on: members that took this one for dead never ping it again by themselves. */
  private endOutage(nowMs: number): void {
    this.beliefs.isGlitching = true;
    this.beliefs.suspicions.shift(nowMs - this.lastHeardMs);
    this.relays.shift(nowMs - this.lastHeardMs);
    this.lastHeardMs = nowMs;
  }

  /** The last `lostMs` do not count for any deadline. */
  private excuseAll(nowMs: number, lostMs: number): void {
    const ms = Math.min(lostMs, nowMs - this.excusedUntilMs);
    this.excusedUntilMs = nowMs;
    this.beliefs.isGlitching = true;
    this.deadlineMs += ms;
    this.beliefs.suspicions.shift(ms);
    this.relays.shift(ms);
  }

  /** Same, for the deadlines of one member. */
  private excuse(nowMs: number, rank: number, lostMs: number): void {
    const ms = Math.min(lostMs, nowMs - (this.excusedMembers.get(rank) ?? -Infinity));
    this.excusedMembers.set(rank, nowMs);
    this.beliefs.suspicions.shift(ms, rank);
    this.relays.shift(ms, rank);
    if (this.target === rank) this.deadlineMs += ms;
  }

  private measureInbound(nowMs: number, delayMs: number): void {
    if (delayMs <= this.timing.glitchMs) {
      if (this.timing.good()) this.timing.follow(this.beliefs.members.averageDelayMs());
    } else if (nowMs - delayMs >= this.wokeMs) {
      this.timing.glitch();
      this.excuseAll(nowMs, delayMs);
    }
  }

  private measureRoundTrip(nowMs: number, from: number, { sentMs }: Outstanding, { updates }: SwimReply): void {
    const roundTripMs = nowMs - sentMs;
    const told = updates.find(({ rank }) => rank === from)?.state.delayMs ?? roundTripMs / 2;
    const outboundMs = Math.min(told, roundTripMs);
    this.measureInbound(nowMs, roundTripMs - outboundMs);
    const { members } = this.beliefs;
    if (!members.get(from)) return;
    const delayMs = members.delayMs(from);
    members.measured(from, delayMs > 0 ? (delayMs + outboundMs) / 2 : outboundMs);
    if (outboundMs <= this.timing.glitchMs) return;
    this.timing.glitch();
    this.excuse(nowMs, from, outboundMs);
  }
}
