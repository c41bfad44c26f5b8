// Leases and failure reports between the engines of a pool. None of this exists in DAOS; see docs/leases.md.
import { defineRpc, f, type MessageOf } from '@daos/cart';

import { defineServiceRpc } from './service_rpc.js';

const pool = { module: 2, version: 7 };

/** Entries of each list in a report. */
export const REPORT_ITEMS_MAX = 16;

const endpoint = f.struct({ rank: f.u32, tag: f.u32 });
const doubt = { container: f.uuid, id: f.str, target: f.u32, seconds: f.u32, ranks: f.array(f.u32) };
const report = {
  isLeaving: f.bool,
  isRolledBack: f.bool,
  /** Peers that have failed every probe for some seconds, each with one of its failing ports. */
  unreachable: f.array(f.struct({ rank: f.u32, tag: f.u32, seconds: f.u32 })),
  /** The disk or target thread that does not respond. */
  stalled: f.nullable(f.str),
  /** The age of the oldest unfinished write, if it is slow. */
  slowWriteSeconds: f.u32,
  /** The error of a write that the rank's storage has failed lately. */
  writeError: f.nullable(f.str),
  doubtCount: f.u32,
  doubts: f.array(f.struct(doubt)),
};

/** A transaction that a target has not been able to decide, with the ranks of its participants. */
export type Doubt = MessageOf<typeof doubt>;
/** What is wrong on a rank, in its own view. */
export type RankReport = MessageOf<typeof report>;

const renewal = {
  /** Of the pool map that all targets of the rank have. */
  mapVersion: f.u32,
  /** The newest map version that the rank knows to be writable. */
  writable: f.u32,
  /** The rank's storage has durably reached this epoch. */
  mark: f.u64,
  /** No undecided transaction on the rank is older; 0: unknown. */
  oldestOpen: f.u64,
  report: f.struct(report),
};
const grant = {
  isGranted: f.bool,
  mapVersion: f.u32,
  /** The Raft configuration of the replying replica; empty on a rank without one. */
  replicas: f.array(f.struct({ rank: f.u32, generation: f.u32 })),
  /** No lease that this replica has granted is still in use with a map older than this version. */
  settled: f.u32,
  writable: f.u32,
  /** No undecided transaction in the pool is older. */
  horizon: f.u64,
  /** The requester's highest mark before this request. */
  witnessed: f.u64,
};

export type LeaseRenewal = MessageOf<typeof renewal>;
export type LeaseGrant = MessageOf<typeof grant>;

const leaseRequest = { pool: f.uuid, wantsMap: f.bool, ...renewal };
const leaseReply = { ...grant, service: f.nullable(f.struct({ term: f.int, leaderRank: f.u32, svcRanks: f.array(f.u32) })) };

/** Of a rank to its own replica. With `wantsMap`, a newer pool map follows the reply, and `service` says where it came from. */
export const POOL_LEASE = defineRpc({
  ...pool,
  callers: 'servers',
  name: 'POOL_LEASE',
  index: 101,
  request: leaseRequest,
  reply: leaseReply,
});

/**
 * POOL_LEASE, in which the requester also witnesses the replica: it gets the replica's `mark`, and sends the highest that it has got.
 * For `remembered` and `isDiverged`, see `Divergence`.
 */
export const POOL_LEASE_MUTUAL = defineRpc({
  ...pool,
  callers: 'servers',
  name: 'POOL_LEASE_MUTUAL',
  index: 113, // 107 in 0.3.0, with fewer fields
  request: { ...leaseRequest, witnessed: f.u64, remembered: f.u64 },
  reply: { ...leaseReply, mark: f.u64, isDiverged: f.bool },
});

const probed = { isVerified: f.bool, isRolledBack: f.bool, isLeaving: f.bool, stalled: f.nullable(f.str), unreachable: f.array(endpoint) };
export type RankProbe = MessageOf<typeof probed>;

/** Has a rank report its state, after it has tried all ports of `peers`. */
export const POOL_PROBE = defineRpc({
  ...pool,
  callers: 'servers',
  name: 'POOL_PROBE',
  index: 102,
  request: { pool: f.uuid, peers: f.array(f.u32) },
  reply: probed,
});

/** The faulty devices of a rank that have not been replaced, with their targets. */
export const POOL_TGT_FAULTY_DEVICES = defineRpc({
  ...pool,
  callers: 'servers',
  name: 'POOL_TGT_FAULTY_DEVICES',
  index: 150,
  request: {},
  reply: { devices: f.array(f.struct({ uuid: f.uuid, targets: f.array(f.u32), reason: f.str })) },
});

/** Tells a rank that one of its faulty targets has values that no other target has. */
export const POOL_TGT_ONLY_COPY = defineRpc({
  ...pool,
  callers: 'servers',
  name: 'POOL_TGT_ONLY_COPY',
  index: 151,
  request: { pool: f.uuid, target: f.u32 },
  reply: {},
});

/** Tells a rank that was rolled back that its outdated data is discarded. */
export const POOL_DISCARDED = defineRpc({
  ...pool,
  callers: 'servers',
  name: 'POOL_DISCARDED',
  index: 103,
  request: { pool: f.uuid },
  reply: {},
});

/** A rank is about to stop. The reply names the map that excludes it; 0: it stays in the pool. */
export const POOL_LEAVE = defineServiceRpc({
  ...pool,
  callers: 'servers',
  name: 'POOL_LEAVE',
  index: 104,
  request: { rank: f.u32 },
  reply: { mapVersion: f.u32 },
});

/** `count` includes those that the list omits. A transaction counts once for each target that holds it. */
export const POOL_LIST_DOUBTS = defineServiceRpc({
  ...pool,
  callers: 'servers',
  name: 'POOL_LIST_DOUBTS',
  index: 105,
  request: {},
  reply: { count: f.u32, doubts: f.array(f.struct({ ...doubt, rank: f.u32, reason: f.str })) },
});

/** A client has given up a request to a rank. */
export const POOL_REPORT_FAILURE = defineServiceRpc({
  ...pool,
  name: 'POOL_REPORT_FAILURE',
  index: 106,
  callers: 'anyone',
  request: { rank: f.u32 },
  reply: {},
});
