// Requests that modify objects, alone or as a transaction, and the leases that they may rely on.
import { defineRpc, f, type MessageOf, type RpcDef } from '@daos/cart';

import { MODULE, REPLICATED_VERSION, VERSION, answer, checksumKind, head, iod, participants, update, type ObjAnswer } from './common.js';

export const OBJ_UPDATE = defineRpc({
  name: 'OBJ_UPDATE',
  module: MODULE,
  version: VERSION,
  index: 0,
  callers: 'anyone',
  request: update,
  reply: answer,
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

/**
 * What an operation of a transaction does. Numbered as in DAOS, which lacks the last two. `EXPECT`: values that must be there.
 * `STAMPED_UPDATE`: an update in whose first value the target writes the commit's epoch (8 bytes, little-endian). The offset is the
 * size of an additional last descriptor.
 */
export const TxOpKind = { UPDATE: 0, READ: 1, PUNCH_OBJECT: 2, PUNCH_DKEY: 3, PUNCH_AKEYS: 4, EXPECT: 5, STAMPED_UPDATE: 6 } as const;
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

/**
 * Not in DAOS, whose targets pull from the client: the values of the operations that this target will get of the transaction that the head
 * names, back to back. See `ObjFlag.BULK_BIND`.
 */
export const OBJ_DEPOSIT = defineRpc({
  name: 'OBJ_DEPOSIT',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 141,
  callers: 'anyone',
  request: { head },
  reply: answer,
});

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

/** @deprecated See `OBJ_ROSTER`. */
export const ROSTER_MARKS_MAX = 256;

const roster = { head, marks: f.nullable(f.array(f.u32)) };
const rosterLeased = { ...answer, ms: f.u32, isShared: f.bool };

/** @deprecated Targets do not serve it, which older clients take for a refusal. `OBJ_ACQUIRE` replaces it. */
export const OBJ_ROSTER = defineRpc({
  name: 'OBJ_ROSTER',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 137,
  callers: 'anyone',
  request: roster,
  reply: rosterLeased,
});

export type ObjCpdIn = MessageOf<typeof cpd>;
export type ObjTxOp = ObjCpdIn['ops'][number];
export type ObjLeaseIn = MessageOf<typeof lease>;
export type ObjLeased = MessageOf<typeof leased>;

/** Not in DAOS. After the reply, the target starts no further try of the modification that the head names. */
export const OBJ_CANCEL = defineRpc({
  name: 'OBJ_CANCEL',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 142,
  callers: 'anyone',
  request: { head },
  reply: {},
});

/** What a target knows of a modification. */
export const Outcome = {
  /** It was never here, or was aborted. */
  ABSENT: 0,
  UNDECIDED: 1,
  APPLIED: 2,
  /** It is older than what the target remembers. */
  FORGOTTEN: 3,
} as const;

const outcome = {
  outcome: f.u32,
  /** Of a modification that was applied. For an absent one: a map version that the target had before it was begun, or 0, as before 0.7.0. */
  epoch: f.u64,
  /** The pool map that the target had before it looked. */
  mapVersion: f.u32,
  /** When the target opened its shard of the pool. */
  openedAt: f.u64,
};
export type ObjOutcome = MessageOf<typeof outcome>;

/** Not in DAOS. Queries the modification that the head names, also on a target that has left the pool. */
export const OBJ_OUTCOME = defineRpc({
  name: 'OBJ_OUTCOME',
  module: MODULE,
  version: REPLICATED_VERSION,
  index: 145,
  callers: 'anyone',
  request: { head },
  reply: outcome,
});
