const KIB = 1024;
const MIB = 1024 * KIB;

/** A kind of redundancy, in the terms of both systems. */
export interface Redundancy {
  readonly name: string;
  readonly objectClass: string;
  /** 1 for replication. */
  readonly dataShards: number;
  /** Further replicas, or parity shards: the number of failures that an object survives. */
  readonly extraShards: number;
}

export const REDUNDANCIES: readonly Redundancy[] = [
  { name: 'none', objectClass: 'S1', dataShards: 1, extraShards: 0 },
  { name: 'RP_2', objectClass: 'RP_2G1', dataShards: 1, extraShards: 1 },
  { name: 'RP_3', objectClass: 'RP_3G1', dataShards: 1, extraShards: 2 },
  { name: 'EC_2P1', objectClass: 'EC_2P1G1', dataShards: 2, extraShards: 1 },
  { name: 'EC_4P1', objectClass: 'EC_4P1G1', dataShards: 4, extraShards: 1 },
];

export interface Workload {
  readonly name: string;
  readonly title: string;
  readonly kind: 'write' | 'read' | 'put' | 'get' | 'tx';
  /** Of one value. */
  readonly bytes: number;
  /** Keys in each call of `putMany` or `getMany`. Every key counts as an operation. */
  readonly batch?: number;
}

export const WORKLOADS: readonly Workload[] = [
  { name: 'put', title: '64 B put', kind: 'put', bytes: 64 },
  { name: 'get', title: '64 B get', kind: 'get', bytes: 64 },
  { name: 'put-many', title: '64 B putMany, per key', kind: 'put', bytes: 64, batch: 100 },
  { name: 'get-many', title: '64 B getMany, per key', kind: 'get', bytes: 64, batch: 100 },
  { name: 'write-4k', title: '4 KiB write', kind: 'write', bytes: 4 * KIB },
  { name: 'read-4k', title: '4 KiB read', kind: 'read', bytes: 4 * KIB },
  { name: 'write-1m', title: '1 MiB write', kind: 'write', bytes: MIB },
  { name: 'read-1m', title: '1 MiB read', kind: 'read', bytes: MIB },
  { name: 'tx', title: 'two-target transaction', kind: 'tx', bytes: 64 },
];

/** The load is spread over this many DAOS objects of one redundancy group each, or RADOS placement groups. */
export const PLACEMENT_GROUPS = 32;

/** The number of calls whose values a read workload writes first and then reads repeatedly. These fit in the caches of either system. */
export function workingSetOf({ bytes, batch }: Workload): number {
  return batch ? PLACEMENT_GROUPS : Math.min(512, (64 * MIB) / bytes);
}
