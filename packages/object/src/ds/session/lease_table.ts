import { objectIdToKey, type ObjectId, type Uuid } from '@daos/common';
import { COSTLY_ASSERTS, assert, type Clock, type Timer } from '@daos/gurt';

import {
  BATCH_ITEMS_MAX,
  CONTENDED_MS,
  LeaseLevel,
  POLL_WAIT_MS_MAX,
  SESSION_EXPIRY_MS,
  SESSION_VALID_MS,
  SessionStatus,
  type ObjHead,
  type SessionPoll,
  type SessionPolled,
} from '../../rpc.js';

/** Leases of one container on one target. Beyond that the oldest are recalled, and beyond twice as many none is granted. */
export const GRANTS_MAX = 1 << 17;
/** Objects of its own range that a session is known to have given up. Forgetting one costs a needless recall. */
const CLAIMED_MAX = 1 << 16;
const SWEEP_MS = 500;
/** A request that waits for a recall calls `blockers` again well within this time. */
const AWAITED_MS = 100;
/** An expired session stays fenced for this long, which is far longer than a request can be in flight. */
const EXPIRED_KEPT_MS = 3_600_000;
const NOT_LEASED: readonly Leased[] = [];

/** The sender of a request. For a poll, `dtiHlc` is when it opened the session; for a modification, when it began that. */
export type Caller = Pick<ObjHead, 'handle' | 'dtiClient' | 'dtiHlc'>;

/** An object, or one of its dkeys. */
export interface LeaseKey {
  readonly oid: ObjectId;
  readonly dkey?: Uint8Array | undefined;
}

export class Session {
  readonly grants = new Set<Grant>();
  /** In the order of their numbers, until they are completed. */
  readonly recalls = new Map<number, { readonly grant: Grant; readonly level: LeaseLevel }>();
  readonly claimed = new Set<bigint>();
  lastRecall = 0;
  ownLo: bigint | undefined;
  isExpired = false;
  /** When its container handle was found closed. */
  evictedMs: number | undefined;
  /** When its last poll arrived, and the pool map version of that. */
  heardMs = 0;
  mapVersion = 0;
  /** Answers the poll that is being held. */
  wake: (() => void) | undefined;

  constructor(
    readonly caller: Caller,
    readonly instance: bigint,
    /** It replaces an earlier session of the same client, whose modifications are fenced. */
    readonly hasPredecessor: boolean,
  ) {}

  is({ handle, dtiClient }: Caller): boolean {
    return this.caller.handle === handle && this.caller.dtiClient === dtiClient;
  }
}

interface Grant {
  readonly session: Session;
  readonly leased: Leased;
  level: LeaseLevel;
  /** The lowest level that an incomplete recall demands; `EXCLUSIVE` without one. */
  limit: LeaseLevel;
}

class Leased {
  readonly grants = new Map<Session, Grant>();
  /** The highest level that is granted until `contendedUntilMs`. */
  ceiling: LeaseLevel = LeaseLevel.EXCLUSIVE;
  contendedUntilMs = 0;
  /** Until then, a request is waiting for its recall. */
  awaitedUntilMs = 0;
  /** Until then, an exclusive lease counts as recently returned. */
  returnedUntilMs = 0;

  constructor(
    readonly key: LeaseKey,
    readonly name: string,
  ) {}
}

/**
 * The sessions and leases of one container on one target. It does no I/O.
 *
 * 1. A client opens a session and keeps one poll pending, by which it receives recalls.
 * 2. Every access calls `blockers`, which recalls the conflicting leases, and waits while it returns any.
 * 3. A shared lease stops blocking once the client no longer trusts it, `SESSION_VALID_MS` after its last poll. An exclusive lease may
 *    cover buffered changes, so it blocks until the recall is completed or the session expires.
 */
export class LeaseTable {
  private readonly sessions = new Map<string, Session>();
  private readonly objects = new Map<bigint, Map<string, Leased>>();
  /** Those of them of which a dkey was leased exclusively. A read of any other object need not look at the leases of its dkeys. */
  private readonly withExclusiveDkeys = new Set<bigint>();
  private readonly ranges = new Map<bigint, Session>();
  /** Oldest first; without those that were recalled to make space. */
  private readonly evictable = new Set<Grant>();
  private readonly unheld = new Set<Leased>();
  private grantCount = 0;
  private waiters: (() => void)[] = [];
  private sweeper: Timer | undefined;

  constructor(
    private readonly clock: Clock,
    /** Returns a number that this target has never returned, across restarts. */
    private readonly newInstance: () => bigint,
    private readonly onEmpty: () => void = () => undefined,
    private readonly grantsMax = GRANTS_MAX,
  ) {}

  /** Resolves when there is a recall, or after `waitMs`. */
  async poll(caller: Caller, mapVersion: number, request: SessionPoll): Promise<SessionPolled> {
    const session = request.instance === 0n ? this.open(caller) : this.find(caller, request.instance);
    if (session && !session.isExpired) {
      session.wake?.();
      session.heardMs = this.clock.monotonicMs();
      session.mapVersion = mapVersion;
      if (request.ownLo !== undefined && session.ownLo === undefined) this.ranges.set((session.ownLo = request.ownLo), session);
      for (const number of request.completed) this.complete(session, number);
      if (request.isClosing) this.close(session);
      else if (request.waitMs > 0 && session.lastRecall <= request.received) await this.hold(session, request.waitMs);
    }
    const status = session?.isExpired ? SessionStatus.EXPIRED : SessionStatus.UNKNOWN;
    if (!session || session.isExpired || !this.find(caller, session.instance))
      return { status, instance: 0n, isComplete: false, recalls: [] };
    const recalls: SessionPolled['recalls'][number][] = [];
    for (const [number, { grant, level }] of session.recalls) {
      if (number > request.received && recalls.push({ number, level, ...grant.leased.key }) === BATCH_ITEMS_MAX) break;
    }
    return { status: SessionStatus.OPEN, instance: session.instance, isComplete: recalls.length < BATCH_ITEMS_MAX, recalls };
  }

  find(caller: Caller, instance: bigint): Session | undefined {
    const session = this.sessions.get(nameOf(caller));
    return session?.instance === instance ? session : undefined;
  }

  /** Recalls what other sessions hold of `key` above `keep`, and returns those that the caller has to wait for. */
  blockers(caller: Caller, key: LeaseKey, keep: LeaseLevel): Session[] | undefined {
    const owner = this.ranges.get(key.oid.lo);
    if (owner && !owner.is(caller)) this.claim(owner, key.oid);
    let blockers: Session[] | undefined;
    for (const leased of this.overlapping(key, keep !== LeaseLevel.NONE)) {
      if (keep === LeaseLevel.NONE) leased.awaitedUntilMs = 0;
      for (const grant of leased.grants.values()) {
        if (grant.level <= keep || grant.session.is(caller)) continue;
        const nowMs = this.clock.monotonicMs();
        leased.ceiling = nowMs < leased.contendedUntilMs ? lower(leased.ceiling, keep) : keep;
        leased.contendedUntilMs = nowMs + CONTENDED_MS;
        if (keep === LeaseLevel.NONE) leased.awaitedUntilMs = nowMs + AWAITED_MS;
        this.recall(grant, keep);
        if (this.isTrusted(grant)) (blockers ??= []).push(grant.session);
      }
    }
    return blockers;
  }

  /**
   * The highest level that may be requested now. It keeps a holder from taking a lease back before the waiting access is through, and
   * then for `CONTENDED_MS`, except for a shared lease of a client that `insists`.
   */
  ceiling(key: LeaseKey, insists = false): LeaseLevel {
    const nowMs = this.clock.monotonicMs();
    return this.overlapping(key).reduce<LeaseLevel>((level, { ceiling, contendedUntilMs, awaitedUntilMs }) => {
      if (nowMs >= contendedUntilMs) return level;
      return lower(level, insists && nowMs >= awaitedUntilMs ? LeaseLevel.SHARED : ceiling);
    }, LeaseLevel.EXCLUSIVE);
  }

  /** Grants a lease for which `blockers` has just returned none. Returns the level that the session may rely on. */
  grant(session: Session, key: LeaseKey, level: LeaseLevel): LeaseLevel {
    if (level === LeaseLevel.NONE || !this.find(session.caller, session.instance) || session.isExpired) return LeaseLevel.NONE;
    if (this.grantCount >= 2 * this.grantsMax) return LeaseLevel.NONE;
    for (const { grants } of this.overlapping(key)) {
      for (const other of grants.values()) {
        const isCompatible = other.session === session || (other.level === LeaseLevel.SHARED && level === LeaseLevel.SHARED);
        assert(isCompatible || !this.isTrusted(other), 'an exclusive lease has no other holder beside it');
      }
    }
    if (this.ranges.get(key.oid.lo) === session) this.claim(session, key.oid);
    const grant = this.grantOf(session, key);
    const granted = lower(level, grant.limit);
    if (granted > grant.level) grant.level = granted;
    if (key.dkey && granted === LeaseLevel.EXCLUSIVE) this.withExclusiveDkeys.add(objectIdToKey(key.oid));
    return granted;
  }

  /** True shortly after an exclusive lease on the key has ended: changes that were buffered under it may have recent epochs. */
  wasJustReturned(key: LeaseKey): boolean {
    for (const { returnedUntilMs } of this.overlapping(key, true)) if (this.clock.monotonicMs() < returnedUntilMs) return true;
    return false;
  }

  /** Whether a modification was begun in a session that has ended. `isLeased`: it needs a session here; else none is as good. */
  isFenced(caller: Caller, isLeased: boolean): boolean {
    const session = this.sessions.get(nameOf(caller));
    if (!session) return isLeased;
    return session.isExpired || (caller.dtiHlc < session.caller.dtiHlc && (isLeased || session.hasPredecessor));
  }

  /** How long clients may still trust leases that they hold under a pool map older than `mapVersion`. */
  staleTrustMs(mapVersion: number): number {
    let untilMs = 0;
    for (const session of this.sessions.values()) {
      if (session.mapVersion < mapVersion && !session.isExpired) untilMs = Math.max(untilMs, session.heardMs + SESSION_VALID_MS);
    }
    return Math.max(0, untilMs - this.clock.monotonicMs());
  }

  /** Resolves when a lease has been returned, or after `timeoutMs`. */
  changed(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.clock.setTimer(timeoutMs, resolve);
      this.waiters.push(() => resolve(timer.cancel()));
    });
  }

  /** Leases of single dkeys stay shared: one of them keeps a client's locks valid while it cannot write. Returns the sessions to wait for. */
  recallAll(): Session[] {
    for (const { grants } of this.sessions.values()) {
      for (const grant of grants) {
        const keep = grant.leased.key.dkey ? LeaseLevel.SHARED : LeaseLevel.NONE;
        if (grant.level > keep) this.recall(grant, keep);
      }
    }
    return [...this.sessions.values()].filter(({ recalls }) => recalls.size > 0);
  }

  sessionsOf(client: Uuid): Session[] {
    return [...this.sessions.values()].filter(({ caller }) => caller.dtiClient === client);
  }

  /** Expires a session whose container handle is closed. Returns when that was first noticed. */
  evict(session: Session): number {
    if (!session.isExpired) this.expire(session);
    return (session.evictedMs ??= this.clock.monotonicMs());
  }

  /** The container is gone. This answers the pending polls, so that clients stop trusting their leases at once. */
  evictAll(): void {
    for (const session of this.sessions.values()) this.evict(session);
  }

  private expire(session: Session): void {
    session.isExpired = true;
    this.revoke(session);
  }

  private close(session: Session): void {
    this.revoke(session);
    if (this.find(session.caller, session.instance)) this.sessions.delete(nameOf(session.caller));
  }

  private open(caller: Caller): Session | undefined {
    const earlier = this.sessions.get(nameOf(caller));
    if (earlier && earlier.caller.dtiHlc >= caller.dtiHlc) return earlier.caller.dtiHlc === caller.dtiHlc ? earlier : undefined;
    if (earlier) this.close(earlier);
    const { handle, dtiClient, dtiHlc } = caller;
    const session = new Session({ handle, dtiClient, dtiHlc }, this.newInstance(), earlier !== undefined);
    this.sessions.set(nameOf(caller), session);
    if (!this.sweeper) this.sweepLater();
    return session;
  }

  private hold(session: Session, waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.clock.setTimer(Math.min(waitMs, POLL_WAIT_MS_MAX), () => session.wake?.());
      session.wake = () => {
        session.wake = undefined;
        resolve(timer.cancel());
      };
    });
  }

  /** Whether its holder may still act on a grant. One that polls again learns of the recall before it trusts anything. */
  private isTrusted({ level, session }: Grant): boolean {
    return level === LeaseLevel.EXCLUSIVE || (level === LeaseLevel.SHARED && this.clock.monotonicMs() < session.heardMs + SESSION_VALID_MS);
  }

  /** Turns the lease that a session has by its range into an ordinary one. */
  private claim(owner: Session, oid: ObjectId): void {
    const { claimed } = owner;
    if (claimed.has(oid.hi)) return;
    if (claimed.add(oid.hi).size > CLAIMED_MAX) claimed.delete(claimed.values().next().value as bigint);
    const grant = this.grantOf(owner, { oid });
    grant.level = grant.limit;
  }

  private grantOf(session: Session, { oid, dkey }: LeaseKey): Grant {
    assert(!session.isExpired, 'an expired session gets no lease');
    const [number, name] = [objectIdToKey(oid), textOf(dkey)];
    let keys = this.objects.get(number);
    if (!keys) this.objects.set(number, (keys = new Map<string, Leased>()));
    let leased = keys.get(name);
    if (!leased) keys.set(name, (leased = new Leased({ oid, dkey: dkey && Buffer.from(dkey) }, name)));
    let grant = leased.grants.get(session);
    if (grant) return grant;
    grant = { session, leased, level: LeaseLevel.NONE, limit: LeaseLevel.EXCLUSIVE };
    leased.grants.set(session, grant);
    session.grants.add(grant);
    this.unheld.delete(leased);
    this.grantCount++;
    if (this.evictable.add(grant).size > this.grantsMax) {
      const oldest = this.evictable.values().next().value as Grant;
      this.evictable.delete(oldest);
      this.recall(oldest, LeaseLevel.NONE);
    }
    return grant;
  }

  /** `isRead`: keys that have only had shared leases may be left out. */
  private overlapping({ oid, dkey }: LeaseKey, isRead = false): readonly Leased[] {
    const number = objectIdToKey(oid);
    const keys = this.objects.get(number);
    if (!keys) return NOT_LEASED;
    if (!dkey && (!isRead || this.withExclusiveDkeys.has(number))) return Array.from(keys.values());
    const whole = keys.get('');
    const own = dkey && keys.size > (whole ? 1 : 0) ? keys.get(textOf(dkey)) : undefined;
    if (whole) return own ? [whole, own] : [whole];
    return own ? [own] : NOT_LEASED;
  }

  private recall(grant: Grant, level: LeaseLevel): void {
    if (grant.limit <= level) return;
    grant.limit = level;
    const { session } = grant;
    session.recalls.set(++session.lastRecall, { grant, level });
    session.wake?.();
  }

  private complete(session: Session, number: number): void {
    const recall = session.recalls.get(number);
    if (!recall) return;
    session.recalls.delete(number);
    const { grant, level } = recall;
    if (grant.limit === level) grant.limit = LeaseLevel.EXCLUSIVE;
    this.demote(grant, level);
  }

  private demote(grant: Grant, level: LeaseLevel): void {
    const { leased, session } = grant;
    if (grant.level === LeaseLevel.EXCLUSIVE) leased.returnedUntilMs = this.clock.monotonicMs() + CONTENDED_MS;
    grant.level = lower(grant.level, level);
    if (level === LeaseLevel.NONE && session.grants.delete(grant)) {
      leased.grants.delete(session);
      this.evictable.delete(grant);
      this.grantCount--;
      if (leased.grants.size === 0) this.unheld.add(leased);
    }
    for (const wake of this.waiters.splice(0)) wake();
  }

  private revoke(session: Session): void {
    for (const grant of session.grants) this.demote(grant, LeaseLevel.NONE);
    assert(session.grants.size === 0, 'a session that has ended holds no lease');
    if (session.ownLo !== undefined && this.ranges.get(session.ownLo) === session) this.ranges.delete(session.ownLo);
    session.recalls.clear();
    session.claimed.clear();
    session.wake?.();
  }

  private sweepLater(): void {
    const dueMs = this.clock.monotonicMs() + SWEEP_MS;
    this.sweeper = this.clock.setTimer(SWEEP_MS, () => this.sweep(this.clock.monotonicMs() - dueMs));
  }

  /** `lateMs`: for so long this target itself was stalled, which is not the silence of a client. */
  private sweep(lateMs: number): void {
    const nowMs = this.clock.monotonicMs();
    for (const session of this.sessions.values()) {
      if (lateMs > SWEEP_MS) session.heardMs = Math.min(nowMs, session.heardMs + lateMs);
      const silentMs = nowMs - session.heardMs;
      if (silentMs > EXPIRED_KEPT_MS) this.close(session);
      else if (silentMs > SESSION_EXPIRY_MS && !session.isExpired) this.expire(session);
    }
    for (const leased of this.unheld) {
      if (nowMs < Math.max(leased.contendedUntilMs, leased.returnedUntilMs)) continue;
      assert(leased.grants.size === 0, 'a key is forgotten only when nobody holds it');
      this.unheld.delete(leased);
      const number = objectIdToKey(leased.key.oid);
      const keys = this.objects.get(number);
      if (!keys?.delete(leased.name) || keys.size > 0) continue;
      this.objects.delete(number);
      this.withExclusiveDkeys.delete(number);
    }
    if (COSTLY_ASSERTS) this.checkGrants();
    this.waiters = [];
    this.sweeper = undefined;
    if (this.sessions.size > 0 || this.unheld.size > 0) this.sweepLater();
    else {
      assert(this.grantCount === 0 && this.objects.size === 0, 'no lease outlives the sessions');
      this.onEmpty();
    }
  }

  private checkGrants(): void {
    let count = 0;
    for (const session of this.sessions.values()) {
      assert(!session.isExpired || session.grants.size === 0, 'an expired session holds no lease');
      const recalled = new Set([...session.recalls.values()].map(({ grant }) => grant));
      for (const grant of session.grants) {
        assert(this.overlapping(grant.leased.key).includes(grant.leased), 'every access finds the leases on its key');
        assert(grant.limit === LeaseLevel.EXCLUSIVE || recalled.has(grant), 'a lease is limited only while its recall is pending');
      }
      count += session.grants.size;
    }
    assert(count === this.grantCount, 'every lease belongs to a session');
  }
}

function nameOf({ handle, dtiClient }: Caller): string {
  return handle + dtiClient;
}

/** A dkey is never empty. */
function textOf(dkey: Uint8Array | undefined): string {
  return dkey ? Buffer.from(dkey.buffer, dkey.byteOffset, dkey.length).toString('latin1') : '';
}

function lower(a: LeaseLevel, b: LeaseLevel): LeaseLevel {
  return a < b ? a : b;
}
