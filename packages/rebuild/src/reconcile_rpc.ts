import { defineRpc, f } from '@daos/cart';
import { DTX_ID } from '@daos/dtx/rpc';

/** RPCs with which a coordinator makes the shards of redundancy groups agree. Targets serve them without a lease. */
const RECONCILE = { module: 5, version: 5 } as const;

const session = { pool: f.uuid, session: f.uuid };
const container = { ...session, container: f.uuid };
const UNIT = f.struct({ oid: f.struct({ hi: f.u64, lo: f.u64 }), shard: f.u32, layoutVersion: f.u32 });
const shard = { ...container, unit: UNIT };
const attempt = { id: DTX_ID, epoch: f.u64 };
const ATTEMPTS = f.array(f.struct(attempt));
const place = { rank: f.u32, target: f.u32 };

/**
 * Opens a session, which holds aggregation. All other calls fail with DER_STALE without it. `isExclusive` first ends the pool's other
 * sessions and its rebuild run.
 */
export const RECONCILE_OPEN = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_OPEN',
  index: 32,
  callers: 'servers',
  request: { ...session, isExclusive: f.bool },
  reply: {},
});

/** Keeps a session from expiring. */
export const RECONCILE_RENEW = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_RENEW',
  index: 33,
  callers: 'servers',
  request: session,
  reply: {},
});

/** Replies when all that the session has done is durable. */
export const RECONCILE_CLOSE = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_CLOSE',
  index: 34,
  callers: 'servers',
  request: session,
  reply: {},
});

/** Some of the transactions that are prepared on the target. */
export const RECONCILE_PREPARED = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_PREPARED',
  index: 35,
  callers: 'servers',
  request: container,
  reply: { prepared: f.array(f.struct({ ...attempt, participants: f.array(f.struct(place)) })) },
});

/** A `DtxStanding` for each. */
export const RECONCILE_VOTE = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_VOTE',
  index: 36,
  callers: 'servers',
  request: { ...container, attempts: ATTEMPTS },
  reply: { standings: f.array(f.u32) },
});

export const RECONCILE_DECIDE = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_DECIDE',
  index: 37,
  callers: 'servers',
  request: { ...container, commits: ATTEMPTS, aborts: ATTEMPTS },
  reply: {},
});

/** The epoch of the newest committed transaction, and a bound of what an image of `moment` has aggregated. */
export const RECONCILE_SURVEY = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_SURVEY',
  index: 38,
  callers: 'servers',
  request: { ...container, moment: f.u64 },
  reply: { lastCommit: f.u64, aggregatedTo: f.u64 },
});

/** A page of `vosShardObjects`, and the newest modification of these objects. */
export const RECONCILE_OBJECTS = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_OBJECTS',
  index: 39,
  callers: 'servers',
  request: { ...container, anchor: f.nullable(f.bytes) },
  reply: { units: f.array(UNIT), lastWrite: f.u64, next: f.nullable(f.bytes) },
});

/** `vosShardDigests`. */
export const RECONCILE_DIGESTS = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_DIGESTS',
  index: 40,
  callers: 'servers',
  request: { ...shard, hi: f.u64, from: f.nullable(f.bytes), to: f.nullable(f.bytes) },
  reply: { object: f.nullable(f.bytes), dkeys: f.array(f.struct({ key: f.bytes, digest: f.bytes })), next: f.nullable(f.bytes) },
});

/** `vosShardExport`. The rows and the larger values follow the reply, with these sizes. */
export const RECONCILE_READ = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_READ',
  index: 41,
  callers: 'servers',
  request: { ...shard, lo: f.u64, hi: f.u64, withoutBytes: f.bool, dkeys: f.nullable(f.array(f.bytes)), anchor: f.nullable(f.bytes) },
  reply: { sizes: f.array(f.u32), next: f.nullable(f.bytes) },
});

/** `vosShardOverwrite` of the part that follows the request. */
export const RECONCILE_WRITE = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_WRITE',
  index: 42,
  callers: 'servers',
  request: { ...shard, sizes: f.array(f.u32) },
  reply: {},
});

/** Discards the versions of a shard or a dkey from epoch `lo` on, or an akey entirely. */
export const RECONCILE_DISCARD = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_DISCARD',
  index: 43,
  callers: 'servers',
  request: { ...shard, lo: f.u64, dkey: f.nullable(f.bytes), akey: f.nullable(f.bytes) },
  reply: {},
});

/** Makes the target's shard equal to the source's or, with `keepsOwn`, adds that to it. The caller repeats it until it is done. */
export const RECONCILE_COPY = defineRpc({
  ...RECONCILE,
  name: 'RECONCILE_COPY',
  index: 44,
  callers: 'servers',
  request: { ...shard, source: f.struct({ ...place, shard: f.u32 }), keepsOwn: f.bool },
  reply: { isDone: f.bool },
});
