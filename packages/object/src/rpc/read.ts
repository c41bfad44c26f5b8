// Requests that read values, keys and extents.
import { defineRpc, f, type MessageOf } from '@daos/cart';

import { MODULE, VERSION, answer, checksumKind, fetchedIod, head, iod, update } from './common.js';

/** Most keys or extents of one page, and the bytes that a page of keys stays below unless one key alone is larger. */
export const PAGE_ITEMS_MAX = 4096;
export const PAGE_BYTES_MAX = 1024 * 1024;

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

const fetchMany = { head, dkeys: f.array(f.bytes), iods: f.array(iod) };

/** With `ObjFlag.DKEY_OUTCOMES`, the size in each descriptor of a dkey that does not exist, or that the client has to fetch on its own. */
export const DkeyOutcome = { ABSENT: -1, SKIPPED: -2 } as const;

/** Not in DAOS: the same descriptors of several dkeys of one group. The reply has those of the first dkeys in turn, as many as fit 1 MiB. */
export const OBJ_FETCH_MANY = defineRpc({
  name: 'OBJ_FETCH_MANY',
  module: MODULE,
  version: VERSION,
  index: 140,
  callers: 'anyone',
  request: fetchMany,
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

/** Not in DAOS: as OBJ_EC_QUERY, or without data cells as OBJ_QUERY_KEY, to the first group of a bounded array. */
export const OBJ_BOUND_QUERY = defineRpc({
  name: 'OBJ_BOUND_QUERY',
  module: MODULE,
  version: VERSION,
  index: 146,
  callers: 'anyone',
  request: { head, akey: f.nullable(f.bytes), dataCells: f.u32, cellRecords: f.u32 },
  reply: { ...queried, bound: f.u64 },
});

/** Not in DAOS: when a shard was punched as a whole, and first written since. */
export const OBJ_LIFE = defineRpc({
  name: 'OBJ_LIFE',
  module: MODULE,
  version: VERSION,
  index: 136,
  callers: 'anyone',
  request: { head },
  reply: { ...answer, born: f.u64, punched: f.u64 },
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

/** Not in DAOS: the dkeys of one target that may have changed after the snapshot `epochLo`. Without a dkey, the object was punched. */
export const OBJ_CHANGE_LIST = defineRpc({
  name: 'OBJ_CHANGE_LIST',
  module: MODULE,
  version: VERSION,
  index: 172,
  callers: 'anyone',
  request: { ...enumerate },
  // The dkeys are the reply's data.
  reply: { ...answer, changes: f.array(f.struct({ oid: f.oid, dkeyBytes: f.u32 })), next: f.nullable(f.bytes) },
});

export type ObjEnumerateIn = MessageOf<typeof enumerate>;
export type ObjFetchManyIn = MessageOf<typeof fetchMany>;
export type ObjFetchOut = MessageOf<typeof fetched>;
export type ObjFetchedIod = ObjFetchOut['iods'][number];
export type ObjQueried = MessageOf<typeof queried>;
export type ObjKeyPage = MessageOf<typeof keyPage>;
