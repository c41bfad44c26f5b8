import { targetTag, type Endpoint } from '@daos/cart';
import { DaosError, Retry, isDaosError } from '@daos/common';
import type { ShardPlace } from '@daos/placement';

import type { Hedge } from './hedge/hedge.js';
import type { ShardAddress } from './retry.js';

/** Says which replica each attempt of an operation goes to. */
export interface ReplicaRoute {
  /** The targets that the last attempt modifies, as triples (rank, target, shard). */
  readonly participants?: readonly number[];
  address(): ShardAddress;
  /** After a failure: whether the next attempt goes to another replica, at once. */
  turnsFrom(error: unknown): boolean;
  /** Hedges the attempt that went to the last address, until the returned function is called. */
  watch?(cancel: (error: DaosError) => void): (() => void) | undefined;
}

/** The replicas of a group, as the present pool map places them. */
export interface ReplicaSource {
  /** For error messages. */
  readonly subject: string;
  readonly replicas: readonly ShardPlace[];
  /** Ranks that did not answer lately. */
  readonly silentRanks: SilentRanks;
  /** Without it, a read waits for a hung target until its RPC times out. */
  readonly hedge?: Hedge;
  /** Something was just written through this handle: the leader is the one that surely shows it. */
  readonly isFresh: boolean;
}

/** An object, for routes of modifications. */
interface Placed {
  readonly subject: string;
  placesOf(group: number): readonly ShardPlace[];
  watchLeader?(leader: Endpoint, cancel: (error: DaosError) => void): () => void;
}

/** A rank that did not answer is asked last for so long. */
const SILENT_MS = 5000;
const NO_PARTICIPANTS: readonly number[] = [];

/** Ranks that did not answer: readers try others first. */
export class SilentRanks {
  private readonly until = new Map<number, number>();

  add(rank: number): void {
    this.until.set(rank, performance.now() + SILENT_MS);
  }

  has(rank: number): boolean {
    const until = this.until.get(rank);
    if (until === undefined) return false;
    if (performance.now() < until) return true;
    this.until.delete(rank);
    return false;
  }
}

/** Whether a shard is in service: those that are being filled are written only. */
export function isReadable({ shard, rebuilding, reintegrating }: ShardPlace): boolean {
  return shard >= 0 && !rebuilding && !reintegrating;
}

/** The replica that leads modifications of a dkey: of those that have served longest, the hash chooses. Throws DER_IO without one. */
export function leaderOf({ replicas, subject }: Pick<ReplicaSource, 'replicas' | 'subject'>, hash: bigint): ShardPlace {
  const start = Number(hash % BigInt(replicas.length));
  let leader: ShardPlace | undefined;
  for (let i = 0; i < replicas.length; i++) {
    const replica = replicas[(start + i) % replicas.length] as ShardPlace;
    if (isReadable(replica) && (!leader || replica.failSeq < leader.failSeq)) leader = replica;
  }
  if (!leader) throw new DaosError('IO', `no replica of ${subject} is in service`);
  return leader;
}

export function addressOf({ shard, rank, target }: ShardPlace): ShardAddress {
  return { shard, endpoint: { rank, tag: targetTag(target) } };
}

export function isHung({ hedge }: ReplicaSource, place: ShardPlace): boolean {
  return hedge?.isHung(addressOf(place).endpoint) === true;
}

/** Hedges a read that went to `place`. */
export function watchRead(
  { hedge, replicas }: ReplicaSource,
  place: ShardPlace,
  hasAlternative: () => boolean,
  cancel: (error: DaosError) => void,
): (() => void) | undefined {
  const peers = (): Endpoint[] => replicas.filter(isReadable).map((replica) => addressOf(replica).endpoint);
  return hedge?.watch({ endpoint: addressOf(place).endpoint, peers, hasAlternative }, cancel);
}

/** A modification goes to the leader, who has the others make it, too. */
export interface ModifyRoute extends ReplicaRoute {
  /** Of the last attempt: all that hold a replica, as (rank, target, shard), the leader first. */
  readonly participants: readonly number[];
}

/** The leader, then all others that have a target. */
function participantsOf(leader: ShardPlace, places: readonly ShardPlace[]): number[] {
  const triples = [leader.rank, leader.target, leader.shard];
  for (const place of places) if (place !== leader && place.shard >= 0) triples.push(place.rank, place.target, place.shard);
  return triples;
}

/** Of a group without replicas that moves to another place: the one where it is leads. */
export class MovingRoute implements ModifyRoute {
  participants = NO_PARTICIPANTS;

  constructor(
    private readonly obj: Placed,
    private readonly group: number,
  ) {}

  address(): ShardAddress {
    const places = this.obj.placesOf(this.group);
    const leader = places.find(({ shard }) => shard >= 0) as ShardPlace;
    this.participants = participantsOf(leader, places);
    return addressOf(leader);
  }

  turnsFrom(): boolean {
    return false;
  }
}

/** Of a group with replicas: one of those in service leads. */
export class LeaderRoute implements ModifyRoute {
  participants = NO_PARTICIPANTS;
  private last: ShardAddress | undefined;

  constructor(
    private readonly obj: Placed,
    private readonly group: number,
    private readonly hash: bigint,
  ) {}

  address(): ShardAddress {
    const replicas = this.obj.placesOf(this.group);
    const leader = leaderOf({ replicas, subject: this.obj.subject }, this.hash);
    this.participants = participantsOf(leader, replicas);
    return (this.last = addressOf(leader));
  }

  watch(cancel: (error: DaosError) => void): (() => void) | undefined {
    return this.last && this.obj.watchLeader?.(this.last.endpoint, cancel);
  }

  turnsFrom(): boolean {
    return false;
  }
}

/** A read goes to any replica, and to another one when that fails; to the leader when a modification is not decided where it went. */
export class ReadRoute implements ReplicaRoute {
  private readonly start = Math.random();
  private readonly failed = new Set<number>();
  private toLeader = false;
  private last: ShardPlace | undefined;

  constructor(
    private readonly source: () => ReplicaSource,
    private readonly hash: bigint,
  ) {}

  address(): ShardAddress {
    const source = this.source();
    const asksLeader = this.toLeader || (source.isFresh && this.failed.size === 0 && !isHung(source, leaderOf(source, this.hash)));
    this.last = asksLeader ? leaderOf(source, this.hash) : (this.next(source) ?? leaderOf(source, this.hash));
    return addressOf(this.last);
  }

  watch(cancel: (error: DaosError) => void): (() => void) | undefined {
    // Only the leader knows the outcome of an undecided modification.
    if (!this.last || this.toLeader) return undefined;
    const source = this.source();
    return watchRead(source, this.last, () => this.untried(source).some((replica) => !isHung(source, replica)), cancel);
  }

  turnsFrom(error: unknown): boolean {
    const { last } = this;
    if (!last) return false;
    if (isDaosError(error, 'INPROGRESS')) {
      if (this.toLeader) return false;
      this.toLeader = true;
      return !this.failed.has(leaderOf(this.source(), this.hash).shard);
    }
    const isSilent = Retry.isSilent(error);
    if (!isSilent && !Retry.isDamaged(error)) return false;
    const source = this.source();
    if (isSilent) source.silentRanks.add(last.rank);
    this.toLeader = false;
    this.failed.add(last.shard);
    if (this.next(source)) return true;
    this.failed.clear();
    return false;
  }

  /** Where the last attempt went, for a message about it. */
  same(): ReplicaRoute {
    const address = this.last ? addressOf(this.last) : this.address();
    return { address: () => address, turnsFrom: () => false };
  }

  /** The next replica that has not failed; of those, one that answers. */
  private next(source: ReplicaSource): ShardPlace | undefined {
    const left = this.untried(source);
    const awake = left.filter((replica) => !isHung(source, replica));
    return awake.find(({ rank }) => !source.silentRanks.has(rank)) ?? awake[0] ?? left[0];
  }

  private untried({ replicas }: ReplicaSource): ShardPlace[] {
    const start = Math.floor(this.start * replicas.length);
    const turned = [...replicas.slice(start), ...replicas.slice(0, start)];
    return turned.filter((replica) => isReadable(replica) && !this.failed.has(replica.shard));
  }
}
