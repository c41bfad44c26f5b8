// What the shards of a group ask of each other in the background: to encode stripes, and to repair damage.
import { defineRpc, f, type MessageOf } from '@daos/cart';

import { MODULE, REPLICATED_VERSION, checksumKind, participants } from './common.js';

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

export type ObjCodedArray = MessageOf<typeof codedArray>;
