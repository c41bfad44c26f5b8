import { defineRpc, f, type MessageOf, type RpcDef } from '@daos/cart';

/**
 * RPCs of the object module, numbered as in DAOS. Object data never travels inside a body: the values of an update
 * and the records of a fetch ride behind it, back to back in the order of the descriptors.
 */
const MODULE = 4;
const VERSION = 10;
/** Modifications of objects with replicas came with this version. All else is as before. */
const REPLICATED_VERSION = 11;

/** Flags of a request (ORF_*), numbered as in DAOS. */
export const ObjFlag = {
  /** The same logical request was sent before. */
  RESEND: 1 << 1,
  /** A client reports corruption that it saw in data from this target; nothing is read. */
  CSUM_REPORT: 1 << 3,
  /** Only whether the keys exist. */
  CHECK_EXISTENCE: 1 << 12,
  /** The client has retried ten times or more. */
  MAYBE_STARVE: 1 << 15,
  CONTAIN_LEADER: 1 << 20,
  DESCENDING_ORDER: 1 << 21,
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
} as const;

/** Most keys or extents of one page, and the bytes that a page of keys stays below unless one key alone is larger. */
export const PAGE_ITEMS_MAX = 4096;
export const PAGE_BYTES_MAX = 1024 * 1024;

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
const head = f.struct(headFields);

/**
 * What every reply begins with: the map version that the target has, and the epoch that it chose. With an `enqueueId`
 * other than 0 the target had too much to do and nothing was done: the request keeps its place in the queue when it
 * comes again with that id.
 */
const answer = {
  mapVersion: f.u32,
  epoch: f.u64,
  enqueueId: f.u32,
};

/** Checksums of one descriptor, back to back: one per single value, one per chunk of each extent. */
const iod = f.struct({
  akey: f.bytes,
  type: f.u32,
  size: f.int,
  /** Pairs (first record, count). Of a part of a single value, which an erasure code has split: the bytes of all of it. */
  recxs: f.array(f.u64),
  flags: f.u32,
  akeyChecksum: f.nullable(f.bytes),
  checksums: f.nullable(f.bytes),
});

/** Kind and chunk of the checksums in a request or reply; type 0: there are none. */
const checksumKind = { checksumType: f.u32, checksumChunk: f.u32 };

const update = {
  head,
  dkey: f.bytes,
  dkeyChecksum: f.nullable(f.bytes),
  ...checksumKind,
  iods: f.array(iod),
};

export const OBJ_UPDATE = defineRpc({
  name: 'OBJ_UPDATE',
  module: MODULE,
  version: VERSION,
  index: 0,
  callers: 'anyone',
  request: update,
  reply: answer,
});

const fetchedIod = f.struct({
  /** Length of the single value or record size; 0: nothing is there. */
  size: f.int,
  /**
   * What of the request is present, as triples (extent of the request, records from its start, count); nil when all
   * of it is. Of a part of a single value: the bytes of all of it.
   */
  present: f.nullable(f.array(f.int)),
  checksums: f.nullable(f.bytes),
});

const fetched = { ...answer, ...checksumKind, iods: f.array(fetchedIod) };

export const OBJ_FETCH = defineRpc({
  name: 'OBJ_FETCH',
  module: MODULE,
  version: VERSION,
  index: 1,
  callers: 'anyone',
  request: update,
  reply: fetched,
});

const enumerate = {
  head,
  epochLo: f.u64,
  limit: f.u32,
  anchor: f.nullable(f.bytes),
};

/** Keys travel behind the body; `lengths` cuts them apart. No `next`: the end was reached. */
const keyPage = { ...answer, lengths: f.array(f.u32), next: f.nullable(f.bytes) };

export const OBJ_DKEY_ENUMERATE = defineRpc({
  name: 'OBJ_DKEY_ENUMERATE',
  module: MODULE,
  version: VERSION,
  index: 2,
  callers: 'anyone',
  request: enumerate,
  reply: keyPage,
});

export const OBJ_AKEY_ENUMERATE = defineRpc({
  name: 'OBJ_AKEY_ENUMERATE',
  module: MODULE,
  version: VERSION,
  index: 3,
  callers: 'anyone',
  request: { ...enumerate, dkey: f.bytes },
  reply: keyPage,
});

export const OBJ_RECX_ENUMERATE = defineRpc({
  name: 'OBJ_RECX_ENUMERATE',
  module: MODULE,
  version: VERSION,
  index: 4,
  callers: 'anyone',
  request: { ...enumerate, dkey: f.bytes, akey: f.bytes },
  reply: {
    ...answer,
    /** Quadruples (first record, count, epoch, record size). */
    extents: f.array(f.u64),
    next: f.nullable(f.bytes),
  },
});

export const OBJ_PUNCH = defineRpc({
  name: 'OBJ_PUNCH',
  module: MODULE,
  version: VERSION,
  index: 6,
  callers: 'anyone',
  request: { head },
  reply: answer,
});

export const OBJ_PUNCH_DKEYS = defineRpc({
  name: 'OBJ_PUNCH_DKEYS',
  module: MODULE,
  version: VERSION,
  index: 7,
  callers: 'anyone',
  request: { head, dkey: f.bytes },
  reply: answer,
});

export const OBJ_PUNCH_AKEYS = defineRpc({
  name: 'OBJ_PUNCH_AKEYS',
  module: MODULE,
  version: VERSION,
  index: 8,
  callers: 'anyone',
  request: { head, dkey: f.bytes, akeys: f.array(f.bytes) },
  reply: answer,
});

/** Targets that make a modification, as triples (rank, target, shard), the leader first. */
const participants = f.array(f.u32);

/** A modification of an object with replicas. */
export interface ReplicatedRpc<Req> {
  /** From a client to the leader. */
  readonly lead: RpcDef<Req, ObjAnswer>;
  /** From the leader to the others, with its epoch. */
  readonly tgt: RpcDef<Req, ObjAnswer>;
}

function replicatedRpc<Req extends Readonly<Record<string, unknown>>>(
  name: string,
  index: number,
  tgtIndex: number,
  request: Req,
): ReplicatedRpc<MessageOf<Req>> {
  const common = { module: MODULE, version: REPLICATED_VERSION, request, reply: answer };
  return {
    lead: defineRpc({ ...common, name: `OBJ_${name}`, index, callers: 'anyone' }),
    tgt: defineRpc({ ...common, name: `OBJ_TGT_${name}`, index: tgtIndex, callers: 'servers' }),
  };
}

export const OBJ_REPLICATED_UPDATE = replicatedRpc('UPDATE', 0, 11, { ...update, participants });
export const OBJ_REPLICATED_PUNCH = replicatedRpc('PUNCH', 6, 12, { head, participants });
export const OBJ_REPLICATED_PUNCH_DKEYS = replicatedRpc('PUNCH_DKEYS', 7, 13, { head, dkey: f.bytes, participants });
export const OBJ_REPLICATED_PUNCH_AKEYS = replicatedRpc('PUNCH_AKEYS', 8, 14, {
  head,
  dkey: f.bytes,
  akeys: f.array(f.bytes),
  participants,
});

/** What an operation of a transaction does. Numbered as in DAOS, which has no `EXPECT`: values that must be there. */
export const TxOpKind = { UPDATE: 0, READ: 1, PUNCH_OBJECT: 2, PUNCH_DKEY: 3, PUNCH_AKEYS: 4, EXPECT: 5 } as const;
export type TxOpKind = (typeof TxOpKind)[keyof typeof TxOpKind];

/** Targets and operations of one transaction. Its values have the limit of all data behind a body. */
export const TX_TARGETS_MAX = 4096;
export const TX_OPS_MAX = 65_536;

const txOp = f.struct({
  kind: f.u32,
  oid: f.oid,
  /** Who does it, as pairs (place in `participants`, shard of the object there). */
  places: f.array(f.u32),
  /** None: the object as a whole. */
  dkey: f.nullable(f.bytes),
  dkeyChecksum: f.nullable(f.bytes),
  /**
   * UPDATE: what is written. EXPECT: what has to be there, nothing for a size of 0. PUNCH_AKEYS: these akeys. READ: what the transaction
   * has seen of them: a single value, extents (none: all of the array), or with type 0 whether the akey exists. A READ without any is of
   * all that is below the dkey or object.
   */
  iods: f.array(iod),
  /** READ: only whether the dkey or object exists. */
  isExistence: f.bool,
  /** Bytes of the values behind the body: those of all operations follow each other. */
  dataBytes: f.u32,
});

/**
 * A transaction of any number of operations, in their order: all of its modifications are made, or none. DER_TX_RESTART when something
 * that it has read has changed since `readEpoch`.
 */
const cpd = { head, participants, readEpoch: f.u64, ...checksumKind, ops: f.array(txOp) };
export const OBJ_CPD = replicatedRpc('CPD', 18, 129, cpd);

/** The longest that a modification waits for a lease, and the most that one is for. */
export const LEASE_MS_MAX = 250;
export const LEASED_BYTES_MAX = 1024;

const lease = { ...update, givesBack: f.bool };
/** The values are there from `epoch` to `until`, and nobody changes their dkey within `ms`. 0: there is no lease. */
const leased = { ...answer, until: f.u64, ms: f.u32 };

/** Not in DAOS: asks for a lease on values, as they would be written, or gives it back. The id of the head names its holder. */
export const OBJ_LEASE = defineRpc({
  name: 'OBJ_LEASE',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 135,
  callers: 'anyone',
  request: lease,
  reply: leased,
});

const queried = {
  ...answer,
  found: f.bool,
  dkey: f.nullable(f.bytes),
  akey: f.nullable(f.bytes),
  /** One pair, or nothing. */
  recx: f.nullable(f.array(f.u64)),
  maxEpoch: f.u64,
};

export const OBJ_QUERY_KEY = defineRpc({
  name: 'OBJ_QUERY_KEY',
  module: MODULE,
  version: VERSION,
  index: 9,
  callers: 'anyone',
  request: { head, dkey: f.nullable(f.bytes), akey: f.nullable(f.bytes) },
  reply: queried,
});

/** Not in DAOS, where targets know the cells of a container: as OBJ_QUERY_KEY, with parity as the stripes that it stands for. */
export const OBJ_EC_QUERY = defineRpc({
  name: 'OBJ_EC_QUERY',
  module: MODULE,
  version: VERSION,
  index: 131,
  callers: 'anyone',
  request: { head, dkey: f.nullable(f.bytes), akey: f.nullable(f.bytes), dataCells: f.u32, cellRecords: f.u32 },
  reply: queried,
});

export const OBJ_KEY2ANCHOR = defineRpc({
  name: 'OBJ_KEY2ANCHOR',
  module: MODULE,
  version: VERSION,
  index: 19,
  callers: 'anyone',
  request: { head, dkey: f.bytes, akey: f.nullable(f.bytes) },
  reply: { ...answer, anchor: f.bytes },
});

/**
 * Not in DAOS: what a shard of parity of an erasure-coded object knows of extents of arrays. The data follow from other requests: copies from
 * this shard, and what has only parity from other cells of its stripe, as of the epoch of the parity.
 */
export const OBJ_EC_PICTURE = defineRpc({
  name: 'OBJ_EC_PICTURE',
  module: MODULE,
  version: VERSION,
  index: 130,
  callers: 'anyone',
  request: { head, dkey: f.bytes, dataCells: f.u32, cellRecords: f.u32, iods: f.array(iod) },
  reply: {
    ...answer,
    iods: f.array(
      f.struct({
        /** Record size; 0 when nothing is there. */
        size: f.int,
        /** Quadruples (first record, count, epoch, 1 for parity or 0 for a copy). */
        pieces: f.array(f.u64),
      }),
    ),
  },
});

/** What the shards of a group need to know of an array when its stripes are encoded in the background. */
const codedArray = {
  pool: f.uuid,
  container: f.uuid,
  /** Names the transaction. */
  dtiClient: f.uuid,
  dtiHlc: f.u64,
  epoch: f.u64,
  oid: f.oid,
  layoutVersion: f.u32,
  dkey: f.bytes,
  akey: f.bytes,
};

/** Not in DAOS: whole cells, as a shard of data has them. Their bytes travel behind the body. */
export const OBJ_EC_CELLS = defineRpc({
  name: 'OBJ_EC_CELLS',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 132,
  callers: 'servers',
  request: { ...codedArray, shard: f.u32, cells: f.array(f.u64), cellRecords: f.u32 },
  reply: {
    /** Bytes of a record; 0: some of the cells are not there as a whole. */
    size: f.int,
    /** Of each cell when the last of its records was written. */
    epochs: f.array(f.u64),
    ...checksumKind,
    checksums: f.array(f.bytes),
  },
});

/** Not in DAOS: a value as one shard shows it at an epoch, for another replica that is damaged. */
export const OBJ_VALUE_READ = defineRpc({
  name: 'OBJ_VALUE_READ',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 133,
  callers: 'servers',
  request: {
    pool: f.uuid,
    container: f.uuid,
    epoch: f.u64,
    oid: f.oid,
    shard: f.u32,
    layoutVersion: f.u32,
    dkey: f.bytes,
    akey: f.bytes,
    /** One pair (first record, count) of an array; nothing: a single value. */
    recx: f.array(f.u64),
  },
  /** The bytes travel behind the body. */
  reply: { isWhole: f.bool },
});

/** Not in DAOS: what a shard has of a dkey in a range of epochs, for another one of its group that has damaged data. */
export const OBJ_HISTORY_READ = defineRpc({
  name: 'OBJ_HISTORY_READ',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 134,
  callers: 'servers',
  request: {
    pool: f.uuid,
    container: f.uuid,
    oid: f.oid,
    shard: f.u32,
    layoutVersion: f.u32,
    dkey: f.bytes,
    lo: f.u64,
    hi: f.u64,
    withoutData: f.bool,
    bytesMax: f.u32,
    anchor: f.nullable(f.bytes),
  },
  /** Lengths of the rows and of the values beside them, which travel behind the body. */
  reply: { sizes: f.array(f.u32), next: f.nullable(f.bytes) },
});

/** Stripes that were encoded in the background: each shard of the group adds its cells to its past, all or none. */
export const OBJ_EC_AGGREGATE = defineRpc({
  name: 'OBJ_EC_AGGREGATE',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 16,
  callers: 'servers',
  request: {
    ...codedArray,
    mapVersion: f.u32,
    isResent: f.bool,
    participants,
    size: f.int,
    ...checksumKind,
    cells: f.array(f.struct({ shard: f.u32, idx: f.u64, nr: f.u64, epoch: f.u64, checksums: f.nullable(f.bytes) })),
  },
  reply: {},
});

/** Not in DAOS (which keeps object-id tables per snapshot): the object ids that one target knows. */
export const OBJ_OID_LIST = defineRpc({
  name: 'OBJ_OID_LIST',
  module: MODULE,
  version: VERSION,
  index: 128,
  callers: 'anyone',
  request: { ...enumerate },
  reply: { ...answer, oids: f.array(f.oid), next: f.nullable(f.bytes) },
});

export type ObjCodedArray = MessageOf<typeof codedArray>;
export type ObjCpdIn = MessageOf<typeof cpd>;
export type ObjTxOp = ObjCpdIn['ops'][number];
export type ObjHead = MessageOf<typeof headFields>;
export type ObjUpdateIn = MessageOf<typeof update>;
export type ObjIod = ObjUpdateIn['iods'][number];
/** Values of one dkey, with their checksums. */
export type ObjValuesIn = Omit<ObjUpdateIn, 'head'>;
export type ObjEnumerateIn = MessageOf<typeof enumerate>;
export type ObjFetchOut = MessageOf<typeof fetched>;
export type ObjFetchedIod = ObjFetchOut['iods'][number];
export type ObjAnswer = MessageOf<typeof answer>;
export type ObjLeaseIn = MessageOf<typeof lease>;
export type ObjLeased = MessageOf<typeof leased>;
export type ObjQueried = MessageOf<typeof queried>;
export type ObjKeyPage = MessageOf<typeof keyPage>;

/** @deprecated Programs may know the RPCs of replicated objects by these names, too. */
export {
  OBJ_REPLICATED_PUNCH as OBJ_COPIES_PUNCH,
  OBJ_REPLICATED_PUNCH_AKEYS as OBJ_COPIES_PUNCH_AKEYS,
  OBJ_REPLICATED_PUNCH_DKEYS as OBJ_COPIES_PUNCH_DKEYS,
  OBJ_REPLICATED_UPDATE as OBJ_COPIES_UPDATE,
  type ReplicatedRpc as CopiesRpc,
};
