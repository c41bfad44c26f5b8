// What requests and replies of all kinds are made of.
import { f, type MessageOf } from '@daos/cart';

export const MODULE = 4;
export const VERSION = 10;
/** Modifications of objects with replicas came with this version. All else is as before. */
export const REPLICATED_VERSION = 11;

/** Flags of a request (ORF_*), numbered as in DAOS. */
export const ObjFlag = {
  /** The values of a transaction are not behind its body: the client has sent each target its own, with OBJ_DEPOSIT. */
  BULK_BIND: 1 << 0,
  /** The same logical request was sent before. */
  RESEND: 1 << 1,
  /** A client reports corruption that it saw in data from this target; nothing is read. */
  CSUM_REPORT: 1 << 3,
  /** Not in DAOS: a transaction reads at an epoch that its user has chosen. What is newer does not disturb it, whatever clocks show. */
  OF_PAST: 1 << 11,
  /** Only whether the keys exist. */
  CHECK_EXISTENCE: 1 << 12,
  /** Not in DAOS: a transaction whose updates serve to remove data. It may use the reserve for that. */
  FREES: 1 << 13,
  /** Not in DAOS: a transaction that uses no reserve, although it punches. */
  STORES: 1 << 14,
  /** The client has retried ten times or more. */
  MAYBE_STARVE: 1 << 15,
  /** Not in DAOS: a query, or a fetch that finds less than it asks for, fails with DER_EP_OLD if the object was punched as a whole. */
  UNLESS_PUNCHED: 1 << 16,
  /** Not in DAOS: the client's pool map has a `novelty`, and the client's layouts allow for that. */
  KNOWS_LAYOUTS: 1 << 17,
  /** Not in DAOS: the client keeps the bounds of arrays. Without `NOT_AFTER`, an epoch in the head is one at which the bound covered the dkey. */
  KEEPS_BOUNDS: 1 << 18,
  /** From a leader, not in DAOS: the transaction punches something, on any target. */
  REMOVES: 1 << 19,
  CONTAIN_LEADER: 1 << 20,
  DESCENDING_ORDER: 1 << 21,
  /** Not in DAOS: a modification that fails with DER_EP_RO where its client's session has expired since it began. */
  IN_SESSION: 1 << 22,
  /** Not in DAOS: a modification that relies on exclusive leases. It also fails where the target knows no session. */
  LEASED: 1 << 23,
  /** Not in DAOS: the leases of a modification are gone. It fails with DER_EP_RO unless an earlier attempt was applied. */
  LEASE_LOST: 1 << 29,
  /** Not in DAOS: a modification for which its client holds a space grant. */
  GRANTED: 1 << 28,
  /** Not in DAOS: a request for shared leases that only a waiting modification refuses, and not recent contention. */
  INSISTS: 1 << 27,
  /** Only sizes and extents, no data. */
  EMPTY_SGL: 1 << 24,
  /** Not in DAOS: the client puts single values together that an erasure code has split. */
  TAKES_PARTS: 1 << 27,
  /** From a leader, not in DAOS: all shards of one group write below one dkey, and nothing was read. */
  ONE_DKEY: 1 << 25,
  /** Not in DAOS: a modification that relies on leases. It gets no later epoch than that of its head; else it is DER_EP_RO. */
  NOT_AFTER: 1 << 26,
  /** Not in DAOS: only records that were written at the very epoch of the read; DER_FETCH_AGAIN when some are not. */
  OF_THIS_EPOCH: 1 << 28,
  /** Not in DAOS: each key of a listing is followed by the anchor at which a listing begins with it, so that listings can be merged. */
  KEY_ANCHORS: 1 << 29,
  /** From a leader, not in DAOS: the transaction writes nothing anywhere. */
  READ_ONLY: 1 << 30,
  /** Not in DAOS: in a fetch of many dkeys, one that fails gets a `DkeyOutcome` and does not fail the others. */
  DKEY_OUTCOMES: 1 << 30,
  /** Not in DAOS: a listing of extents shows an empty array as one extent without records. */
  EMPTY_ARRAY: 1 << 30,
  /** Not in DAOS: a listing of objects includes the punched ones that are still stored. Servers up to 0.7.0 ignore it. */
  ALL_STORED: 1 << 30,
} as const;

/** Descriptors of one request; akeys of one punch. */
export const IODS_MAX = 65_536;

/**
 * What every request begins with. `dti` identifies a modification across resends: the client's id and its clock
 * reading; the reading is 0 for reads. `epoch` 0 lets the target choose.
 */
const headFields = {
  pool: f.uuid,
  handle: f.uuid,
  container: f.uuid,
  mapVersion: f.u32,
  flags: f.u32,
  dtiClient: f.uuid,
  dtiHlc: f.u64,
  oid: f.oid,
  shard: f.u32,
  layoutVersion: f.u32,
  epoch: f.u64,
  /** Conditions (`Cond`) or query bits (`QueryFlag`). */
  apiFlags: f.u32,
  enqueueId: f.u32,
};
/** A struct of its own, so that building a request on the hot path copies nothing. */
export const head = f.struct(headFields);

/**
 * What every reply begins with: the map version that the target has, and the epoch that it chose. With an `enqueueId`
 * other than 0 the target had too much to do and nothing was done: the request keeps its place in the queue when it
 * comes again with that id.
 */
export const answer = {
  mapVersion: f.u32,
  epoch: f.u64,
  enqueueId: f.u32,
};

/** Checksums of one descriptor, back to back: one per single value, one per chunk of each extent. */
export const iod = f.struct({
  akey: f.bytes,
  type: f.u32,
  size: f.int,
  /** Pairs (first record, count). Of a part of a single value, which an erasure code has split: the bytes of all of it. */
  recxs: f.array(f.u64),
  flags: f.u32,
  akeyChecksum: f.nullable(f.bytes),
  checksums: f.nullable(f.bytes),
});

export const fetchedIod = f.struct({
  /** Length of the single value or record size; 0: nothing is there. */
  size: f.int,
  /**
   * What of the request is present, as triples (extent of the request, records from its start, count); nil when all
   * of it is. Of a part of a single value: the bytes of all of it.
   */
  present: f.nullable(f.array(f.int)),
  checksums: f.nullable(f.bytes),
});

/** Kind and chunk of the checksums in a request or reply; type 0: there are none. */
export const checksumKind = { checksumType: f.u32, checksumChunk: f.u32 };

export const update = {
  head,
  dkey: f.bytes,
  dkeyChecksum: f.nullable(f.bytes),
  ...checksumKind,
  iods: f.array(iod),
};

/** Targets that make a modification, as triples (rank, target, shard), the leader first. */
export const participants = f.array(f.u32);

export type ObjHead = MessageOf<typeof headFields>;

/** What a request begins with. */
export interface HeadIn {
  readonly head: ObjHead;
}
export type ObjUpdateIn = MessageOf<typeof update>;
export type ObjIod = ObjUpdateIn['iods'][number];
/** Values of one dkey, with their checksums. */
export type ObjValuesIn = Omit<ObjUpdateIn, 'head'>;
export type ObjAnswer = MessageOf<typeof answer>;
