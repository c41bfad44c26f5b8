import { dkeyToGroup, objectIdClass, objectIdType, type ObjectId } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import type { ShardPlace } from '@daos/placement';

import { computeGroup } from './layout.js';
import { DcObject } from './object.js';
import { isReadable } from './replicas.js';

/** Shards that one search may place, which bounds its CPU time in any pool. Placing a group places all groups before it. */
const SEARCH_SHARDS_MAX = 1024;
/** Where replicas can form more sets of targets than this, a search for one set rarely succeeds. */
const TARGET_SETS_MAX = 128;
/** Unused IDs that are kept per class, at 8 bytes each. */
const SPARE_IDS_MAX = 1 << 16;
const USER_BITS = 32;

/** A dkey of an object. */
export interface DkeyAddress {
  readonly oid: ObjectId;
  readonly dkey: Uint8Array;
}

/**
 * Chooses IDs of new objects so that one of their dkeys is stored with a dkey of another object: on the same targets, or in a large pool
 * with replicas at least on its leader. Placement is a hash, so IDs are tried. Those that lead elsewhere are kept for later searches,
 * which then take one attempt on average.
 */
export class NearIds {
  /** The user bits of `hi`, by type and class, and by the targets that they lead to. */
  private readonly spares = new Map<string, number[]>();
  /** What the spares depend on. */
  private scope = '';
  private neighbour: DcObject | undefined;

  constructor(
    private readonly cont: DcCont,
    /** The dkey of the new objects. */
    private readonly dkey: Uint8Array,
  ) {}

  /** The part of the pool's targets that have a shard of an object. */
  coverageOf(oid: ObjectId): number {
    const { groupCount, groupSize } = objectIdClass(oid);
    return (groupCount * groupSize) / this.cont.pool.map.space(this.cont.redundancyLevel).targetCount;
  }

  /**
   * An unused ID like `first` that is near `wanted`; `first` itself if none is found. `draw` returns the user part of another unused ID.
   * Erasure-coded objects are left to chance: no single target can serve or commit their data.
   */
  choose(first: ObjectId, wanted: DkeyAddress, draw: () => ObjectId | undefined): ObjectId {
    const { kind, groupCount, groupSize } = objectIdClass(first);
    const neighbour = this.open(wanted.oid);
    const places = neighbour.placesOf(neighbour.groupOf(wanted.dkey));
    if (kind === 'ec' || neighbour.erasure || !places.every(isReadable)) return first;
    const { length: targetCount } = this.cont.pool.map.targets;
    const sets = combinations(targetCount, groupSize);
    const isExact = places.length === groupSize && sets <= TARGET_SETS_MAX;
    const upper = first.hi - BigInt.asUintN(USER_BITS, first.hi);
    const idOf = (user: number): ObjectId => ({ hi: upper | BigInt(user), lo: first.lo });
    this.enter(first);
    const near = this.sparesAt(upper, isExact ? places : [neighbour.leaderOf(wanted.dkey)]);
    const group = dkeyToGroup(objectIdType(first), this.dkey, groupCount);
    for (let shards = 0; near.length === 0 && shards < SEARCH_SHARDS_MAX; shards += (group + 1) * groupSize) {
      const drawn = draw();
      if (drawn?.lo !== first.lo) break;
      const found = computeGroup(this.cont, idOf(Number(drawn.hi)), group);
      if (!found) break;
      const spares = this.sparesAt(upper, isExact ? found : found.slice(0, 1));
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
