import { FIRST_BOUND, NO_BOUND, decodeBound } from '../../bound.js';
import { LeaseLevel, type ShardAcquired, type ShardState } from '../../rpc.js';
import type { LeasePlace, ObjectLease, ObjectState } from './lease_session.js';
import type { SessionLink } from './link.js';
import type { LinkedGrant } from './linked_grants.js';

/** The replies of all targets for one lease. */
export class LeaseRequest {
  readonly links: SessionLink[] = [];
  /** The groups within it have been asked. */
  bound = 0n;
  private storedBound: bigint | undefined;
  /** It can bring neither a lease nor the state. */
  private hasFailed = false;
  private readonly asked = new Set<number>();
  private readonly states = new Map<number, ShardState>();

  constructor(
    readonly lease: ObjectLease,
    /** The lowest level that a target has granted or recalled to. */
    public level: LeaseLevel,
    private readonly grant?: LinkedGrant,
  ) {}

  get groups(): ObjectState['groups'] | undefined {
    return !this.hasFailed && this.states.size === this.asked.size ? this.states : undefined;
  }

  /** It has got a higher level than the lease has, or the same one on more groups. */
  get isImprovement(): boolean {
    const { level, lease } = this;
    return level > lease.level || (level > LeaseLevel.NONE && level === lease.level && this.bound > lease.heldBound);
  }

  /** The places to ask next, so that it covers `least` and the stored bound. If no shard could report that, it covers all groups. */
  extend(least: bigint, placesWithin: (bound: bigint) => readonly LeasePlace[]): readonly LeasePlace[] {
    const stored = this.bound === 0n ? 0n : (this.storedBound ?? NO_BOUND);
    const bound = stored > least ? stored : least;
    if (bound <= this.bound || this.hasFailed) return [];
    const all = this.level > LeaseLevel.NONE || this.groups ? placesWithin(bound) : [];
    if (all.length === 0) [this.hasFailed, this.level] = [true, LeaseLevel.NONE];
    this.bound = bound;
    const places = all.filter(({ group }) => !this.asked.has(group));
    for (const { group } of places) this.asked.add(group);
    // Without a lease, one replica of each group is enough.
    return this.level > LeaseLevel.NONE
      ? places
      : [...new Map(places.filter(({ isWhole }) => isWhole).map((one) => [one.group, one])).values()];
  }

  /** True if the place has replied already, by a grant. Only an array that ends in its first chunk gets one. */
  takeGrant({ target, shard }: LeasePlace, link: SessionLink | undefined): boolean {
    if (this.grant?.target !== target || this.grant.shard !== shard || !link || link.isFailing) return false;
    this.links.push(link);
    this.storedBound ??= FIRST_BOUND;
    return true;
  }

  answered({ group, isWhole, hasBound }: LeasePlace, link: SessionLink | undefined, reply: ShardAcquired | undefined): void {
    this.level = Math.min(this.level, reply?.level ?? LeaseLevel.NONE) as LeaseLevel;
    if (link) this.links.push(link);
    if (isWhole && reply?.state) this.states.set(group, reply.state);
    const stored = hasBound && reply?.state?.privateValue ? decodeBound(reply.state.privateValue) : 0n;
    if (stored > (this.storedBound ?? 0n)) this.storedBound = stored;
  }
}
