import type { Endpoint } from '@daos/cart';
import {
  DaosError,
  dkeyHash,
  dkeyToGroup,
  objectIdCheckRedundancy,
  objectIdClass,
  objectIdToString,
  objectIdType,
  objectTypeFlavours,
  type ObjectClass,
  type ObjectId,
  type ObjectKeyFlavours,
  type PoolMap,
  type Uuid,
} from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import { layoutGroup, type ShardPlace } from '@daos/placement';

import { FIRST_BOUND, FIRST_DKEY, NO_BOUND, boundedGroupOf, encodeChunk, isBounded } from '../bound.js';
import type { ObjHead } from '../rpc.js';
import { LeaderRoute, ReadRoute, addressOf, leaderOf, type ReplicaSource } from './replicas.js';
import { clientIdOf, requestHead, type HeadParts } from './head.js';
import { livenessOf, watchLeader } from './hedge/liveness.js';
import { Erasure } from './ec/erasure.js';
import { computeLayout, computeLayoutStart, type ObjectLayout } from './layout.js';
import type { ShardAddress, ShardTarget } from './retry.js';

interface CachedLayout {
  /** Not its version, which a restored pool uses again. */
  readonly map: PoolMap;
  readonly layout: ObjectLayout;
  readonly addresses: readonly ShardAddress[];
  /** Groups of one place each, which do not move. */
  readonly isPlain: boolean;
}

/** Readers that have just written through the same handle ask the leader for so long. */
const FRESH_MS = 2000;

/**
 * An open object: an id, its class and where its shards are. Opening is local and says nothing about existence.
 * The layout is computed when first needed and again when the pool has a newer map.
 */
export class DcObject implements ShardTarget {
  readonly type: number;
  readonly flavours: ObjectKeyFlavours;
  readonly objectClass: ObjectClass;
  /** Groups have several shards: replicas, or cells of an erasure code. */
  readonly isRedundant: boolean;
  /** How values are spread over the shards of a group, in a class with erasure code. */
  readonly erasure: Erasure | undefined;
  /** It is an array whose first group keeps a bound on its chunks. */
  readonly isBounded: boolean;
  private readonly client: Uuid;
  private cached: CachedLayout | undefined;
  private name: string | undefined;
  private closed = false;
  private writtenMs = -Infinity;

  /**
   * DER_INVAL for an unknown type or class, or a class that survives fewer failures than the container demands;
   * DER_NOSYS for a class with erasure code when the servers are too old to know how long its cells are.
   */
  constructor(
    readonly cont: DcCont,
    readonly oid: ObjectId,
    readonly writable: boolean,
  ) {
    this.type = objectIdType(oid);
    const flavours = objectTypeFlavours(this.type);
    if (!flavours) throw new DaosError('INVAL', `object ${objectIdToString(oid)} has an unknown type`);
    this.flavours = flavours;
    this.objectClass = objectIdClass(oid);
    if (this.objectClass.kind === 'ec') {
      if (cont.cellRecords === undefined) throw notKnown(this.objectClass);
      this.erasure = new Erasure(this.type, this.objectClass, cont.objectVersion, cont.cellRecords);
    }
    if (cont.redundancyFactor > 0) objectIdCheckRedundancy(oid, cont.redundancyFactor);
    this.isRedundant = this.objectClass.groupSize > 1;
    this.isBounded = isBounded(cont.uuid, oid);
    this.client = clientIdOf(cont);
  }

  /** @deprecated The same as `isRedundant`. */
  get hasCopies(): boolean {
    return this.isRedundant;
  }

  get layout(): ObjectLayout {
    return this.current(this.groupCount - 1).layout;
  }

  get mapVersion(): number {
    return this.cont.pool.map.version;
  }

  get groupCount(): number {
    return this.isBounded ? this.objectClass.groupCount : this.current(0).layout.groupCount;
  }

  /** Places per group, with those that shards are moving to. */
  get groupWidth(): number {
    return this.current(0).layout.groupSize;
  }

  /** Group that holds a dkey. */
  groupOf(dkey: Uint8Array): number {
    const { groupCount } = this;
    if (groupCount === 1) return 0;
    return this.isBounded ? boundedGroupOf(dkey, groupCount) : dkeyToGroup(this.type, dkey, groupCount);
  }

  /** The groups of an array's chunks up to a bound; by default all groups. */
  groupsWithin(bound = NO_BOUND): number[] {
    const { groupCount } = this;
    if (bound >= groupCount) return Array.from({ length: groupCount }, (_, group) => group);
    if (bound === FIRST_BOUND) return [this.groupOf(FIRST_DKEY)];
    return [...new Set(Array.from({ length: Number(bound) }, (_, i) => this.groupOf(encodeChunk(BigInt(i + 1)))))];
  }

  /** For the reads that complete a modification, which its caller may have closed the object after. */
  reopened(): DcObject {
    return this.closed ? new DcObject(this.cont, this.oid, false) : this;
  }

  /**
   * Where a group is asked and written. DER_IO when none of its shards has a target; DER_STALE, which is retried with a newer
   * pool map, while its only shard is being filled.
   */
  address(group: number): ShardAddress {
    const { addresses, layout } = this.current(group);
    const address = addresses[group];
    if (!address) throw new DaosError('INVAL', `object ${objectIdToString(this.oid)} has no group ${group}`);
    if (address.endpoint.rank < 0) {
      throw new DaosError('IO', `shard ${address.shard} of object ${objectIdToString(this.oid)} has no target`);
    }
    if (layout.shards[group * layout.groupSize]?.reintegrating) {
      throw new DaosError('STALE', `shard ${address.shard} of ${this.subject} is not available until its target is reintegrated`);
    }
    return address;
  }

  /** Where a read of a dkey, or of a whole group, goes; undefined when there is only one place. */
  readRoute(group: number, dkey?: Uint8Array): ReadRoute | undefined {
    return this.isRedundant ? new ReadRoute(() => this.replicasOf(group), this.hashOf(group, dkey)) : undefined;
  }

  /** Where a modification of a dkey, or of a whole group, goes. For objects with replicas. */
  leaderRoute(group: number, dkey?: Uint8Array): LeaderRoute {
    return new LeaderRoute(this, group, this.hashOf(group, dkey));
  }

  /** See the function of that name. */
  watchLeader(leader: Endpoint, cancel: (error: DaosError) => void): () => void {
    return watchLeader(this.cont.pool, leader, cancel);
  }

  /** All places that hold a replica of a group, or are being filled with one. */
  placesOf(group: number): readonly ShardPlace[] {
    return layoutGroup(this.current(group).layout, group);
  }

  /** The place of a group that has no other one; undefined where replicas, parity or a move take more. */
  solePlace(group: number): ShardPlace | undefined {
    const { isPlain, layout } = this.current(group);
    const place = isPlain ? layout.shards[group] : undefined;
    return place && place.shard >= 0 && place.rank >= 0 && !place.reintegrating ? place : undefined;
  }

  /** A group without replicas has a second place, to which it moves. */
  isMoving(group: number): boolean {
    const { groupSize, classGroupSize } = this.current(group).layout;
    if (groupSize === classGroupSize) return false;
    const places = this.placesOf(group);
    return !places[0]?.reintegrating && places.filter(({ shard, rank }) => shard >= 0 && rank >= 0).length > 1;
  }

  /** The only place of a group without replicas, or the one where it is until it has moved. DER_IO when that has no target. */
  placeOf(group: number): ShardPlace {
    this.address(group);
    return this.placesOf(group)[0] as ShardPlace;
  }

  /** The replica that leads modifications of a dkey. */
  leaderOf(dkey: Uint8Array): ShardPlace {
    const group = this.groupOf(dkey);
    if (this.erasure) return this.erasure.leaderOf(this.replicasOf(group), dkey);
    return leaderOf(this.replicasOf(group), this.hashOf(group, dkey));
  }

  /** A modification has succeeded. */
  written(): void {
    this.writtenMs = performance.now();
  }

  /** Head of a request to one shard. A new modification takes its id from the clock; reads have id 0. */
  head(parts: HeadParts): ObjHead {
    return requestHead(this.cont, this.client, this.oid, this.cont.pool.map.version, parts);
  }

  /** For error messages. */
  get subject(): string {
    return (this.name ??= `object ${objectIdToString(this.oid)}`);
  }

  /** DER_NO_HDL after `close`, DER_NO_PERM for a modification through a read-only handle. */
  check(write: boolean): void {
    if (this.closed) throw new DaosError('NO_HDL', `object ${objectIdToString(this.oid)} was closed`);
    if (write && !this.writable) {
      throw new DaosError('NO_PERM', `object ${objectIdToString(this.oid)} is open for reading only`);
    }
  }

  get isClosed(): boolean {
    return this.closed;
  }

  close(): void {
    this.check(false);
    this.closed = true;
  }

  /** What chooses the leader among the replicas. */
  hashOf(group: number, dkey: Uint8Array | undefined): bigint {
    return BigInt(group) + (dkey ? dkeyHash(this.type, dkey) : 0n);
  }

  /** The places of a group, for those who choose among them. */
  replicasOf(group: number): ReplicaSource {
    const known = livenessOf(this.cont.pool);
    const isFresh = performance.now() - this.writtenMs < FRESH_MS;
    return { subject: this.subject, replicas: this.placesOf(group), silentRanks: known.silentRanks, hedge: known.hedge, isFresh };
  }

  /** A layout that reaches at least to this group. */
  private current(wanted: number): CachedLayout {
    const { cached } = this;
    const { map } = this.cont.pool;
    if (cached?.map === map && wanted < cached.addresses.length) return cached;
    const isFirstEnough = wanted === 0 && this.isBounded && this.groupOf(FIRST_DKEY) === 0;
    const layout = (isFirstEnough ? computeLayoutStart(this.cont, this.oid) : undefined) ?? computeLayout(map, this.oid, this.cont);
    const addresses: ShardAddress[] = [];
    for (let group = 0; group * layout.groupSize < layout.shards.length; group++) {
      const shard = layout.shards[group * layout.groupSize];
      if (!shard) throw new DaosError('IO', `group ${group} of object ${objectIdToString(this.oid)} has no shard`);
      addresses.push(addressOf(shard));
    }
    this.cached = { map, layout, addresses, isPlain: layout.groupSize === 1 && !this.erasure };
    return this.cached;
  }
}

function notKnown({ name, allowedFailures }: ObjectClass): DaosError {
  const instead = `RP_${allowedFailures + 1}GX`;
  return new DaosError(
    'NOSYS',
    `object class ${name} uses erasure coding, which these servers do not support: upgrade them, or use ${instead}, which tolerates ` +
      'as many failures',
  );
}

export interface ObjOpenOptions {
  readonly writable: boolean;
}

/** Opens an object: no RPC, no check that anything was ever written to it. */
export function dcObjOpen(cont: DcCont, oid: ObjectId, options: ObjOpenOptions): DcObject {
  if (options.writable && !cont.writable) {
    throw new DaosError('NO_PERM', `container ${cont.label ?? cont.uuid} is open for reading only`);
  }
  return new DcObject(cont, oid, options.writable);
}
