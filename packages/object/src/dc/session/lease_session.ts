import { isDaosError, objectIdToKey, type Epoch, type ObjectId, type Uuid } from '@daos/common';
import { assert, type Clock } from '@daos/gurt';

import { FIRST_BOUND, NO_BOUND } from '../../bound.js';
import {
  BATCH_ITEMS_MAX,
  CONTENDED_MS,
  LeaseLevel,
  type SessionAcquire,
  type SessionPoll,
  type SessionPolled,
  type ShardAcquired,
  type ShardState,
} from '../../rpc.js';
import { LeaseRequest } from './lease_request.js';
import { SessionLink, type LinkOwner, type Recall } from './link.js';
import { LinkedGrants, type LinkedGrant } from './linked_grants.js';
import { SpaceGrants } from './space_grants.js';

/** Leases are renewed without a gap for this long after their last use, which outlasts what a kernel caches of them. */
const ACTIVE_MS = 10_000;
/** No lease is granted during a rollback or restore, so after such a refusal nobody should wait for one this long. */
const WITHHELD_MS = 100;

/** A shard of an object. */
export interface LeasePlace {
  /** Unique in the pool. */
  readonly target: number;
  readonly shard: number;
  readonly group: number;
  /** Its state is that of its whole group: it is neither being rebuilt nor a cell of an erasure code. */
  readonly isWhole: boolean;
  /** It stores the bound of a bounded array. */
  readonly hasBound?: boolean;
}

/** How a session reaches its targets. */
export interface SessionTransport {
  /** By the pool map that the client has now. */
  isExcluded?(target: number): boolean;
  readonly mapVersion: number;
  /** The container handle, which a reconnection replaces. */
  readonly handle?: Uuid;
  /** The ID by which targets know this client. */
  readonly client?: Uuid;
  /** The clock that names this client's modifications. */
  now(): Epoch;
  /** Every shard that an access to the object, or to its dkey, can touch; with a bound, an access to the chunks within it. */
  placesOf(oid: ObjectId, dkey: Uint8Array | undefined, bound?: bigint): readonly LeasePlace[];
  /** The bound that covers a chunk of a bounded array, and the highest one for any other object. */
  boundFor?(oid: ObjectId, chunk: bigint): bigint;
  poll(target: number, since: Epoch, request: SessionPoll): Promise<SessionPolled>;
  acquire(target: number, request: Omit<SessionAcquire, 'akey'>, insists?: boolean): Promise<readonly ShardAcquired[]>;
  grant?(target: number, wantedBytes: number, owedBytes: number): Promise<number>;
  hasEnded?(target: number, client: Uuid): Promise<boolean>;
}

/** Whoever caches under a lease. */
export interface LeaseHolder {
  /**
   * The lease has dropped to `level`. The target's next access proceeds when the result resolves, so buffered changes must be stored by
   * then. It must not reject. `isLost`: no target is waiting, and other clients may have got past the lease already.
   */
  recalled(level: LeaseLevel, isLost: boolean): Promise<void> | undefined;
}

export interface ObjectState {
  /** One state per redundancy group, by group number. Those beyond the bound of an array are left out. */
  readonly groups: ReadonlyMap<number, ShardState>;
  /** The `heldSince` of the lease under which the states were read; Infinity without one. */
  readonly heldSince: number;
}

/** A client's lease on an object or a dkey, over its whole life: it starts at level `NONE`, rises with `acquire` and drops by recalls. */
export class ObjectLease {
  level: LeaseLevel = LeaseLevel.NONE;
  /** The session's tick since which the lease has been at least shared. What was read after that is current. */
  heldSince = Infinity;
  /** @internal */
  links: readonly SessionLink[] = [];
  /** @internal The bound within which it is held. */
  heldBound = 0n;
  /** @internal The highest chunk that this client has set out to write. */
  reachedChunk = FIRST_BOUND;
  /** @internal The highest level that the requests in flight can still bring, by request. */
  limits: { level: LeaseLevel }[] = [];
  /** @internal */
  refusedLevel: LeaseLevel = LeaseLevel.NONE;
  /** @internal */
  refusedUntilMs = 0;

  constructor(
    readonly name: bigint | string,
    readonly oid: ObjectId,
    readonly dkey: Uint8Array | undefined,
    readonly holder: LeaseHolder,
  ) {}
}

/**
 * The client half of object leases. A lease is held on every target that stores a shard of the object, so that no access by another
 * client can miss it. Of a bounded array these are the shards within the bound: another client passes the first group to get beyond it, and
 * this one calls `reach`. It does no I/O of its own.
 */
export class LeaseSession {
  /** @deprecated Every supported server has sessions. */
  readonly isSupported: boolean = true;
  /** Counts the events that have cost leases without a recall. A commit that was planned before one must be planned again. */
  losses = 0;
  readonly space: SpaceGrants;
  /** Targets that have left the pool. One that returns still fences this client, until it has a new session there. */
  private readonly departed = new Set<number>();
  private readonly links = new Map<number, SessionLink>();
  private readonly leases = new Map<bigint | string, ObjectLease>();
  private readonly owner: LinkOwner;
  private readonly linkedGrants: LinkedGrants[] = [];
  private ticks = 0;
  private usedMs = -Infinity;
  private withheldUntilMs = -Infinity;
  private mapVersion: number;
  private handle: Uuid | undefined;
  private ownLo: bigint | undefined;
  private isClosed = false;

  constructor(
    private readonly clock: Clock,
    private readonly transport: SessionTransport,
  ) {
    this.mapVersion = transport.mapVersion;
    this.handle = transport.handle;
    this.space = new SpaceGrants(clock, async (...request) => (await transport.grant?.(...request)) ?? 0);
    const isActive = (): boolean => clock.monotonicMs() < this.usedMs + ACTIVE_MS;
    const ownLo = (): bigint | undefined => this.ownLo;
    this.owner = {
      clock,
      get isActive() {
        return isActive();
      },
      get ownLo() {
        return ownLo();
      },
      send: ({ target, since }, request) => transport.poll(target, since, request).finally(() => this.followMap()),
      recalled: (recall) => this.recalled(recall),
      lost: (link) => this.drop(link),
      silent: (link, error, isFirst) => this.silent(link, error, isFirst),
    };
  }

  /** False while requests for leases are likely to fail. */
  get isHealthy(): boolean {
    if (this.clock.monotonicMs() < this.withheldUntilMs) return false;
    return ![...this.links.values()].some(({ isFailing }) => isFailing);
  }

  /** By which other clients can ask `hasEnded` about this one. */
  get client(): Uuid | undefined {
    return this.transport.client;
  }

  /** True when a target of the dkey knows that another client's process has ended. False also when that is unknown. */
  async hasEnded(client: Uuid, oid: ObjectId, dkey: Uint8Array): Promise<boolean> {
    const asked = this.targetsOf(oid, dkey).map(async (target) => this.transport.hasEnded?.(target, client).catch(() => false));
    return (await Promise.all(asked)).includes(true);
  }

  /** The level at which this session has leased a key. */
  levelOf(oid: ObjectId, dkey: Uint8Array | undefined): LeaseLevel {
    return this.leases.get(nameOf(oid, dkey))?.level ?? LeaseLevel.NONE;
  }

  /** Whether leases were lost since `losses` had this value. */
  hasLostSince(losses: number): boolean {
    this.followMap();
    return this.losses !== losses;
  }

  /** A logical clock that orders grants with the holder's reads. */
  tick(): number {
    return ++this.ticks;
  }

  /** The targets that store an object, or one of its dkeys, as numbers that are unique in the pool. */
  targetsOf(oid: ObjectId, dkey?: Uint8Array): number[] {
    return this.transport.placesOf(oid, dkey).map(({ target }) => target);
  }

  /** Registers a lease at level `NONE`. There is one per key. */
  lease(oid: ObjectId, dkey: Uint8Array | undefined, holder: LeaseHolder): ObjectLease {
    const lease = new ObjectLease(nameOf(oid, dkey), oid, dkey, holder);
    assert(!this.leases.has(lease.name), 'a key has one lease');
    this.leases.set(lease.name, lease);
    return lease;
  }

  /** Sends nothing: a later recall of the key is completed at once. */
  forget(lease: ObjectLease): void {
    for (const grants of this.linkedGrants) grants.end(lease.name);
    lease.level = LeaseLevel.NONE;
    for (const limit of lease.limits) limit.level = LeaseLevel.NONE;
    if (this.leases.get(lease.name) === lease) this.leases.delete(lease.name);
  }

  /** Whether the lease can be trusted now. */
  holds(lease: ObjectLease, level: LeaseLevel): boolean {
    return this.heldForMs(lease, level) > 0;
  }

  /** For how much longer the lease can be trusted unless it is renewed or recalled; 0 if not now. */
  heldForMs(lease: ObjectLease, level: LeaseLevel): number {
    this.followMap();
    if (lease.level < level) return 0;
    const nowMs = (this.usedMs = this.clock.monotonicMs());
    const wallMs = this.clock.wallMs();
    let leftMs = Infinity;
    for (const link of lease.links) leftMs = Math.min(leftMs, link.trustedForMs(nowMs, wallMs));
    return Math.max(0, leftMs);
  }

  /** For how much longer what was read after the tick `at` is certain to be current, unless the lease is recalled; 0 if not now. */
  coversForMs(lease: ObjectLease, at: number): number {
    return at > lease.heldSince ? this.heldForMs(lease, LeaseLevel.SHARED) : 0;
  }

  /** False when asking for the level is known to be futile for now. */
  mayGet(lease: ObjectLease, level: LeaseLevel): boolean {
    return level <= lease.refusedLevel || this.clock.monotonicMs() >= lease.refusedUntilMs;
  }

  /** Another client has modified the object again. A lease that was just recalled or refused would only be recalled once more. */
  stillContended(lease: ObjectLease): void {
    if (!this.mayGet(lease, LeaseLevel.SHARED)) lease.refusedUntilMs = this.clock.monotonicMs() + CONTENDED_MS;
  }

  /**
   * Takes the exclusive lease of an object whose ID the caller has just allocated, without an RPC: the session has registered the ID's low
   * word on its targets. Returns false if one of them does not know that yet.
   */
  claimNew(lease: ObjectLease): boolean {
    this.followMap();
    this.ownLo ??= lease.oid.lo;
    const bound = this.boundOf(lease);
    const links = this.transport.placesOf(lease.oid, undefined, bound).map(({ target }) => this.links.get(target));
    if (links.length === 0 || !links.every((link): link is SessionLink => link?.ownLo === lease.oid.lo)) return false;
    this.granted(lease, LeaseLevel.EXCLUSIVE, links, bound);
    return true;
  }

  /** The bound that an array has at least once a chunk of it is written. It is the same for all chunks of an unbounded one. */
  boundFor(oid: ObjectId, chunk: bigint): bigint {
    return this.transport.boundFor?.(oid, chunk) ?? NO_BOUND;
  }

  /** Before this client writes a chunk: extends its lease on the array to the new bound, or gives it up. Undefined if neither is needed. */
  reach(oid: ObjectId, chunk: bigint): Promise<void> | undefined {
    const lease = chunk > FIRST_BOUND ? this.leases.get(nameOf(oid, undefined)) : undefined;
    if (!lease) return undefined;
    if (chunk > lease.reachedChunk) lease.reachedChunk = chunk;
    const isShort = (): boolean => lease.level > LeaseLevel.NONE && lease.heldBound < chunk;
    if (!isShort()) return undefined;
    return this.acquire([lease], lease.level).then(() => {
      // The holder may have to wait for the caller's write, so this does not wait for the holder.
      if (isShort()) void this.lower(lease, LeaseLevel.NONE, false);
    });
  }

  /** Renews the sessions of a lease that has lapsed while the client was idle. Undefined when that would not make it hold. */
  renew(lease: ObjectLease, level: LeaseLevel): Promise<unknown> | undefined {
    if (lease.level < level || lease.links.some(({ isFailing }) => isFailing)) return undefined;
    return Promise.all(lease.links.map((link) => link.renew()));
  }

  /**
   * Requests leases, with one RPC per target, and returns the state of each object where the targets could tell. Arrays that turn out to have
   * a higher bound take a second round. With level `NONE` it only reads the states. It never rejects: a lease that could not be had
   * stays as it was. `insists`: see `ObjFlag.INSISTS`.
   */
  acquire(leases: readonly ObjectLease[], level: LeaseLevel, insists = false): Promise<(ObjectState | undefined)[]> {
    const requests = leases.map((lease) => new LeaseRequest(lease, level));
    return this.request(requests, level, insists);
  }

  /** Runs linked fetches that ask for leases. Their grants can be adopted until `use` has ended. */
  async withGrants<T>(use: (grants: LinkedGrants) => Promise<T>): Promise<T> {
    this.followMap();
    const { losses, linkedGrants } = this;
    const grants: LinkedGrants = new LinkedGrants(this.links, () => this.hasLostSince(losses) || !linkedGrants.includes(grants));
    linkedGrants.push(grants);
    try {
      return await use(grants);
    } finally {
      linkedGrants.splice(linkedGrants.indexOf(grants), 1);
    }
  }

  /** Makes shared leases of the grants that still stand. Only the other shards of their groups are asked. It never rejects. */
  async adopt(granted: readonly (readonly [ObjectLease, LinkedGrant])[], grants: LinkedGrants): Promise<void> {
    const requests = granted.flatMap(([lease, grant]) => {
      assert(lease.name === nameOf(grant.oid, undefined), 'a grant is adopted by the lease of its array');
      return grants.stands(grant) ? new LeaseRequest(lease, LeaseLevel.SHARED, grant) : [];
    });
    await this.request(requests, LeaseLevel.SHARED, false);
  }

  private async request(requests: readonly LeaseRequest[], level: LeaseLevel, insists: boolean): Promise<(ObjectState | undefined)[]> {
    this.followMap();
    if (this.isClosed) return requests.map(() => undefined);
    const { mapVersion } = this;
    for (const request of requests) request.lease.limits.push(request);
    for (let round = this.nextRound(requests); round.size > 0; round = this.nextRound(requests)) {
      await Promise.all([...round].map(([target, items]) => this.acquireAt(target, items, level, insists)));
    }
    this.followMap();
    return requests.map((request) => {
      const { lease, links } = request;
      lease.limits = lease.limits.filter((limit) => limit !== request);
      const isCurrent =
        mapVersion === this.mapVersion &&
        links.length > 0 &&
        !links.some(({ isClosed }) => isClosed) &&
        this.leases.get(lease.name) === lease;
      if (isCurrent && request.isImprovement) this.granted(lease, request.level, links, request.bound);
      if (level > LeaseLevel.NONE && !this.holds(lease, level)) {
        [lease.refusedLevel, lease.refusedUntilMs] = [
          Math.min(lease.level, level - 1) as LeaseLevel,
          this.clock.monotonicMs() + CONTENDED_MS,
        ];
      }
      const { groups } = request;
      return groups && { groups, heldSince: isCurrent && request.level > LeaseLevel.NONE ? lease.heldSince : Infinity };
    });
  }

  /** Reads the states of objects with one RPC per target, and leases nothing. Undefined for an object whose targets did not all reply. */
  statesOf(oids: readonly ObjectId[]): Promise<(ObjectState | undefined)[]> {
    const holder = { recalled: () => undefined };
    return this.acquire(
      oids.map((oid) => new ObjectLease('', oid, undefined, holder)),
      LeaseLevel.NONE,
    );
  }

  /** After a target has fenced a modification: finds out which sessions have ended, and opens new ones in their place. */
  async verify(): Promise<void> {
    for (const target of this.departed) {
      if (this.isClosed || this.transport.isExcluded?.(target)) continue;
      this.departed.delete(target);
      this.linkTo(target);
    }
    await Promise.all([...this.links.values()].map((link) => link.poll(0)));
    await Promise.all([...this.links.values()].filter(({ instance }) => instance === 0n).map((link) => link.renew()));
  }

  /** Gives up all leases and opens new sessions, which fences the modifications whose outcome is unknown. */
  async reopen(): Promise<void> {
    for (const link of [...this.links.values()]) this.drop(link);
    await this.verify();
  }

  /** Returns all leases. Nothing may be buffered under them. */
  async close(): Promise<void> {
    this.isClosed = true;
    for (const lease of this.leases.values()) lease.level = LeaseLevel.NONE;
    await Promise.all([...this.links.values()].map((link) => link.close(true)));
    this.links.clear();
  }

  /** The lowest bound that a request for the lease has to cover. */
  private boundOf({ oid, dkey, level, heldBound, reachedChunk }: ObjectLease): bigint {
    if (dkey) return NO_BOUND;
    return level > LeaseLevel.NONE && heldBound >= reachedChunk ? heldBound : this.boundFor(oid, reachedChunk);
  }

  /** The shards that have yet to be asked, by target. */
  private nextRound(requests: readonly LeaseRequest[]): Map<number, Item[]> {
    const byTarget = new Map<number, Item[]>();
    for (const request of requests) {
      const { lease } = request;
      for (const place of request.extend(this.boundOf(lease), (bound) => this.transport.placesOf(lease.oid, lease.dkey, bound))) {
        const items = byTarget.get(place.target) ?? [];
        byTarget.set(place.target, items);
        items.push({ request, place });
      }
    }
    return byTarget;
  }

  private async acquireAt(target: number, items: readonly Item[], level: LeaseLevel, insists: boolean): Promise<void> {
    const link = level === LeaseLevel.NONE ? undefined : this.linkTo(target);
    if (link && (link.ownLo !== this.ownLo || link.trustedForMs(this.clock.monotonicMs(), this.clock.wallMs()) <= 0)) await link.renew();
    const unanswered = items.filter(({ request, place }) => !request.takeGrant(place, link));
    for (let from = 0; from < unanswered.length; from += BATCH_ITEMS_MAX) {
      const batch = unanswered.slice(from, from + BATCH_ITEMS_MAX);
      const objects = batch.map(({ request: { lease }, place }) => ({ oid: lease.oid, dkey: lease.dkey, shard: place.shard }));
      const replies = this.links.get(target)?.isFailing
        ? []
        : await this.transport.acquire(target, { instance: link?.instance ?? 0n, level, objects }, insists).catch((error: unknown) => {
            if (isDaosError(error, 'BUSY')) this.withheldUntilMs = this.clock.monotonicMs() + WITHHELD_MS;
            return [];
          });
      batch.forEach(({ request, place }, i) => request.answered(place, link, replies[i]));
    }
  }

  private granted(lease: ObjectLease, level: LeaseLevel, links: readonly SessionLink[], bound: bigint): void {
    assert(links.length > 0 && !links.some(({ isClosed }) => isClosed), 'a lease is held in open sessions only');
    if (lease.level === LeaseLevel.NONE) lease.heldSince = this.tick();
    lease.level = level;
    lease.heldBound = bound;
    lease.links = [...new Set(links)];
  }

  private linkTo(target: number): SessionLink {
    let link = this.links.get(target);
    if (!link) this.links.set(target, (link = new SessionLink(this.owner, target, this.transport.now())));
    return link;
  }

  private recalled({ oid, dkey, level }: Recall): Promise<void> | undefined {
    for (const grants of this.linkedGrants) grants.end(nameOf(oid, dkey));
    const lease = this.leases.get(nameOf(oid, dkey));
    if (!lease) return undefined;
    [lease.refusedLevel, lease.refusedUntilMs] = [level as LeaseLevel, this.clock.monotonicMs() + CONTENDED_MS];
    return this.lower(lease, level as LeaseLevel, false);
  }

  private lower(lease: ObjectLease, level: LeaseLevel, isLost: boolean): Promise<void> | undefined {
    for (const limit of lease.limits) if (limit.level > level) limit.level = level;
    if (lease.level > level) lease.level = level;
    if (level === LeaseLevel.NONE) lease.heldSince = Infinity;
    return lease.holder.recalled(level, isLost);
  }

  /** Replaces a session. The new one also ends the fence that the target keeps for an expired one. */
  private drop(link: SessionLink): void {
    void link.close(false);
    this.links.delete(link.target);
    const lost = [...this.leases.values()].filter((lease) => lease.links.includes(link));
    if (!this.isClosed) void this.linkTo(link.target).renew();
    this.lose(lost);
  }

  /** What the holders have handed on, such as a kernel's page cache, must not outlive the leases of a target that cannot recall them. */
  private silent(link: SessionLink, error: unknown, isFirst: boolean): void {
    if (isDaosError(error, 'EXCLUDED')) {
      void link.close(false);
      this.links.delete(link.target);
      this.departed.add(link.target);
    }
    if (isFirst) this.lose([...this.leases.values()].filter(({ links }) => links.includes(link)));
  }

  /** With another pool map, shards may be on targets that know nothing of the leases. */
  private followMap(): void {
    this.followHandle();
    if (this.transport.mapVersion === this.mapVersion) return;
    this.mapVersion = this.transport.mapVersion;
    this.lose([...this.leases.values()]);
  }

  /** Nothing that was granted under an earlier handle counts: the system may have been restored to a time before that. */
  private followHandle(): void {
    if (this.transport.handle === this.handle) return;
    this.handle = this.transport.handle;
    this.ownLo = undefined;
    this.space.revoke();
    this.lose([...this.leases.values()]);
    for (const link of [...this.links.values()]) this.drop(link);
  }

  /** Also of leases at level `NONE`, whose holders may still be storing what a recall has asked for. */
  private lose(leases: readonly ObjectLease[]): void {
    this.losses++;
    for (const lease of leases) lease.level = LeaseLevel.NONE;
    for (const lease of leases) void this.lower(lease, LeaseLevel.NONE, true);
  }
}

interface Item {
  readonly request: LeaseRequest;
  readonly place: LeasePlace;
}

function nameOf(oid: ObjectId, dkey: Uint8Array | undefined): bigint | string {
  return dkey ? `${objectIdToKey(oid)}/${Buffer.from(dkey).toString('latin1')}` : objectIdToKey(oid);
}
