import { dkeyToGroup, objectIdClass, objectIdType, type ObjectId } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import type { ShardPlace } from '@daos/placement';

import { FIRST_DKEY } from '../bound.js';
import { soleGroupOf } from '../sole_group.js';
import { Headroom } from './headroom.js';
import { computeGroup } from './layout.js';
import { DcObject } from './object.js';
import { isReadable } from './replicas.js';

/** Searches are paid for in shards placed. Each new array earns this many, which bounds its average CPU time in any pool. */
const CREDIT_PER_ARRAY = 384;
const CREDIT_MAX = 1 << 17;
/** What an attempt costs besides its shards. */
const ATTEMPT_COST = 3;
/** Unused IDs that are kept per class, at 8 bytes each. */
const SPARE_IDS_MAX = 1 << 16;
const USER_BITS = 32;

/** A dkey of an object. */
export interface DkeyAddress {
  readonly oid: ObjectId;
  readonly dkey: Uint8Array;
}

/**
 * Chooses IDs of new arrays so that their first chunk is stored with a dkey of another object: on the same targets, or in a large pool
 * with redundancy at least on its leader. Placement is a hash, so IDs are tried. Those that lead elsewhere are kept for later searches,
 * which then take one attempt on average.
 */
export class NearIds {
  /** `choose` ignores free space: its caller consults this first. */
  readonly headroom: Headroom;
  /** The user bits of `hi`, by type and class, and by the targets that they lead to. */
  private readonly spares = new Map<string, number[]>();
  /** What the spares depend on. */
  private scope = '';
  private neighbour: DcObject | undefined;
  private credit = CREDIT_MAX;

  constructor(private readonly cont: DcCont) {
    this.headroom = new Headroom(cont.pool);
  }

  /** The IDs of the targets that store a dkey. */
  targetsOf({ oid, dkey }: DkeyAddress): number[] {
    const object = this.open(oid);
    return object.placesOf(object.groupOf(dkey)).map(({ targetId }) => targetId);
  }

  /** The part of the pool's targets that have a shard of an object. */
  coverageOf(oid: ObjectId): number {
    const { groupCount, groupSize } = objectIdClass(oid);
    return (groupCount * groupSize) / this.cont.pool.map.space(this.cont.redundancyLevel).targetCount;
  }

  /** An unused ID like `first` that is near `wanted`; `first` itself if none is found. `draw` returns the user part of another unused ID. */
  choose(first: ObjectId, wanted: DkeyAddress, draw: () => ObjectId | undefined): ObjectId {
    const { kind, groupCount, groupSize } = objectIdClass(first);
    const neighbour = this.open(wanted.oid);
    const places = neighbour.placesOf(neighbour.groupOf(wanted.dkey));
    if (neighbour.erasure || !places.every(isReadable)) return first;
    const sole = soleGroupOf(this.cont.uuid, first);
    const group = sole?.group ?? dkeyToGroup(objectIdType(first), FIRST_DKEY, groupCount);
    const member = (sole?.shards[0] ?? 0) % groupSize;
    const cost = ATTEMPT_COST + (group + 1) * groupSize;
    const { length: targetCount } = this.cont.pool.map.targets;
    const sets = combinations(targetCount, groupSize);
    const isExact = kind !== 'ec' && places.length === groupSize && sets * cost <= CREDIT_PER_ARRAY;
    const upper = first.hi - BigInt.asUintN(USER_BITS, first.hi);
    const idOf = (user: number): ObjectId => ({ hi: upper | BigInt(user), lo: first.lo });
    this.enter(first);
    const near = this.sparesAt(upper, isExact ? places : [neighbour.leaderOf(wanted.dkey)]);
    this.credit = Math.min(this.credit + CREDIT_PER_ARRAY, CREDIT_MAX);
    for (; near.length === 0 && this.credit >= cost; this.credit -= cost) {
      const drawn = draw();
      if (drawn?.lo !== first.lo) break;
      const found = computeGroup(this.cont, idOf(Number(drawn.hi)), group);
      if (!found) break;
      const spares = this.sparesAt(upper, isExact ? found : found.slice(member, member + 1));
      if (spares.length < SPARE_IDS_MAX / (isExact ? sets : targetCount)) spares.push(Number(drawn.hi));
    }
    const user = near.pop();
    return user === undefined ? first : idOf(user);
  }

  /** Spares end with their pool map, and with the handle that has allocated them. */
  private enter({ lo }: ObjectId): void {
    const scope = `${this.cont.pool.map.version} ${this.cont.handle} ${lo}`;
    if (scope !== this.scope) this.spares.clear();
    this.scope = scope;
  }

  private sparesAt(upper: bigint, places: readonly ShardPlace[]): number[] {
    const targets = places.map(({ targetId }) => targetId).sort((a, b) => a - b);
    const key = `${upper} ${targets.join()}`;
    let spares = this.spares.get(key);
    if (!spares) this.spares.set(key, (spares = []));
    return spares;
  }

  private open(oid: ObjectId): DcObject {
    if (this.neighbour?.oid !== oid) this.neighbour = new DcObject(this.cont, oid, false);
    return this.neighbour;
  }
}

function combinations(count: number, chosen: number): number {
  let result = 1;
  for (let i = 0; i < chosen; i++) result = (result * (count - i)) / (i + 1);
  return result;
}
