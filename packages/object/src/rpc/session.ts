// Client sessions and the object leases that targets recall. None of this exists in DAOS; see docs/sessions.md.
import { defineRpc, f, type MessageOf } from '@daos/cart';

import { MODULE, REPLICATED_VERSION, answer, head } from './common.js';

/** `SHARED`: no other client modifies the object. `EXCLUSIVE`: no other client reads it, either. */
export const LeaseLevel = { NONE: 0, SHARED: 1, EXCLUSIVE: 2 } as const;
export type LeaseLevel = (typeof LeaseLevel)[keyof typeof LeaseLevel];

/** `UNKNOWN`: the target has restarted, or the handle is new. `EXPIRED`: the target has taken the client for dead. */
export const SessionStatus = { OPEN: 0, UNKNOWN: 1, EXPIRED: 2 } as const;
export type SessionStatus = (typeof SessionStatus)[keyof typeof SessionStatus];

/** A client trusts its leases for this long after it has sent a poll that was answered. */
export const SESSION_VALID_MS = 2000;
/** A target holds a poll for at most this long. */
export const POLL_WAIT_MS_MAX = 3000;
/** A session that has not polled for this long expires. */
export const SESSION_EXPIRY_MS = 10_000;
/** After a recall, the recalled level is not granted on that object for this long. */
export const CONTENDED_MS = 1000;
/** The largest grant of space, of one client on one target. */
export const GRANT_BYTES_MAX = 32 << 20;
/** Objects of one `OBJ_ACQUIRE`, recalls of one reply, and dkeys of one `OBJ_FETCH_MANY`. */
export const BATCH_ITEMS_MAX = 1024;

/** Listings omit this dkey, so that a layer above can keep one value with an object without showing it to older clients. */
export const PRIVATE_DKEY = Buffer.from('\0daos.private\0');
export const PRIVATE_AKEY = Buffer.from('private');
export const PRIVATE_BYTES_MAX = 64;

const poll = {
  /** As the target returned it first; 0 opens the session. */
  instance: f.u64,
  isClosing: f.bool,
  /** How long the target may hold the request while it has no recall. */
  waitMs: f.u32,
  /** Every object with this low word in its ID is leased exclusively to the session until it is recalled. */
  ownLo: f.nullable(f.u64),
  /** The highest number of a recall that the client has received. */
  received: f.int,
  /** Numbers of the recalls that the client has completed. */
  completed: f.array(f.int),
};
const polled = {
  status: f.u32,
  instance: f.u64,
  /** The reply contains every recall so far, so it renews the leases. */
  isComplete: f.bool,
  /** `level`: what the client may keep. */
  recalls: f.array(f.struct({ number: f.int, oid: f.oid, dkey: f.nullable(f.bytes), level: f.u32 })),
};
/** Opens, renews or closes a session, and returns its recalls. The head's ID is the time at which the client opened the session. */
export const OBJ_SESSION = defineRpc({
  name: 'OBJ_SESSION',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 138,
  callers: 'anyone',
  request: { head, ...poll },
  reply: { ...answer, ...polled },
});

const shardState = {
  maxEpoch: f.u64,
  /** Of an object with integer dkeys: the highest dkey that has records, and its last extent (first record, count). */
  last: f.nullable(f.array(f.u64)),
  /** Of a bounded array: the bound that this shard stores. */
  privateValue: f.nullable(f.bytes),
};
const acquire = {
  instance: f.u64,
  level: f.u32,
  /** The array whose last extent is reported. */
  akey: f.bytes,
  /** With a dkey, the lease covers only that. */
  objects: f.array(f.struct({ oid: f.oid, shard: f.u32, dkey: f.nullable(f.bytes) })),
};
/** Leases objects and returns the state of their shards. A state is missing while a modification is undecided. */
export const OBJ_ACQUIRE = defineRpc({
  name: 'OBJ_ACQUIRE',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 139,
  callers: 'anyone',
  request: { head, ...acquire },
  reply: { ...answer, objects: f.array(f.struct({ level: f.u32, state: f.nullable(f.struct(shardState)) })) },
});

/** Replaces the caller's grant of space on the target. Sizes are in the unit of `grantCost`. */
export const OBJ_GRANT = defineRpc({
  name: 'OBJ_GRANT',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 143,
  callers: 'anyone',
  request: { head, wantedBytes: f.int, owedBytes: f.int },
  reply: { ...answer, bytes: f.int },
});

/** Whether the container handles of all sessions of a client are closed. It can take `SESSION_VALID_MS`. */
export const OBJ_CLIENT_ENDED = defineRpc({
  name: 'OBJ_CLIENT_ENDED',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 144,
  callers: 'anyone',
  request: { head, client: f.uuid },
  reply: { ...answer, hasEnded: f.bool },
});

export type SessionPoll = MessageOf<typeof poll>;
export type SessionPolled = MessageOf<typeof polled>;
export type SessionAcquire = MessageOf<typeof acquire>;
export type ShardState = MessageOf<typeof shardState>;
export interface ShardAcquired {
  readonly level: number;
  readonly state?: ShardState | undefined;
}
