import { f, messageCodec, type MessageOf } from '@daos/cart';
import { DaosError, type Uuid } from '@daos/common';

import { KVS_TREE_EMPTY, type KvsTreeHead } from './kvs_tree.js';
import type { KvsClass } from './path.js';
import { replicaIdToText } from './replica_id.js';
import { checkpointDecode, checkpointEncode, checkpointFirst, type RaftCheckpoint } from './raft/disk/checkpoint.js';
import { logTablesRead, logTablesRemove } from './raft/log_tables.js';
import { rowSum, stateSumGet, stateSumPut } from './raft/state_sum.js';
import { asBuffer, type Table } from './raft/tables.js';
import type { RaftEntry } from './raft/types.js';

const MAGIC = 'DAOSRDB';
/**
 * 1: a sole replica that applied every entry as it was written. 2: one of several, with term, vote and log in tables. 3: the log
 * has files of its own, and a checkpoint here says where it goes on.
 */
export const LAYOUT_VERSIONS: readonly number[] = [1, 2, 3];
const LAYOUT_VERSION = 3;
const CLASS_NUMBERS: readonly KvsClass[] = ['generic', 'integer', 'lexical'];

const replicaId = { rank: f.u32, generation: f.u32 };
const superblockFields = {
  magic: f.str,
  layoutVersion: f.u32,
  uuid: f.uuid,
  self: f.struct(replicaId),
  /** Members at creation; empty for a replica that was added later. */
  bootstrap: f.array(f.struct(replicaId)),
  capacityBytes: f.int,
};
const headFields = { rootClass: f.nullable(f.u32), nextKvsId: f.u64, usedBytes: f.int, nextGeneration: f.u32 };
const superblockCodec = messageCodec(superblockFields);
const headCodec = messageCodec(headFields);
const stateCodec = messageCodec({ applied: f.int, live: f.u32, head: f.struct(headFields) });

export type RdbSuperblock = MessageOf<typeof superblockFields>;

/** What of the log the stored rows hold, and which of the two row tables is the present one. */
export interface RdbState {
  readonly applied: number;
  readonly live: number;
  readonly head: KvsTreeHead;
}

const KEY_SUPERBLOCK = Buffer.from('superblock');
const KEY_STATE = Buffer.from('state');
const KEY_CHECKPOINT = Buffer.from('checkpoint');

/** The records of a new replica. In a transaction. */
export function layoutCreate(
  meta: Table,
  superblock: Omit<RdbSuperblock, 'magic' | 'layoutVersion'>,
  checkpoint: RaftCheckpoint,
): RdbSuperblock {
  const full = { magic: MAGIC, layoutVersion: LAYOUT_VERSION, ...superblock };
  meta.putSync(KEY_SUPERBLOCK, asBuffer(superblockCodec.encode(full)));
  statePut(meta, { applied: 0, live: 0, head: KVS_TREE_EMPTY });
  checkpointPut(meta, checkpoint);
  return full;
}

/** DER_DF_INVAL, DER_DF_INCOMPT or DER_ID_MISMATCH for a file that is not the database's, or of an unknown layout. */
export function superblockOf(path: string, uuid: Uuid, meta: Table): RdbSuperblock {
  const bytes = meta.get(KEY_SUPERBLOCK);
  if (!bytes) throw new DaosError('DF_INVAL', `the creation of RDB replica ${path} was interrupted`);
  let superblock: RdbSuperblock;
  try {
    superblock = superblockCodec.decode(bytes);
  } catch (error) {
    throw new DaosError('DF_INCOMPT', `RDB replica ${path} has an unknown superblock`, { cause: error });
  }
  if (superblock.magic !== MAGIC) throw new DaosError('DF_INVAL', `${path} is not an RDB replica`);
  if (!LAYOUT_VERSIONS.includes(superblock.layoutVersion)) {
    throw new DaosError(
      'DF_INCOMPT',
      `RDB replica ${path} has layout version ${superblock.layoutVersion}; this release supports ${LAYOUT_VERSIONS.join(', ')}`,
    );
  }
  if (superblock.uuid !== uuid) throw new DaosError('ID_MISMATCH', `RDB replica ${path} belongs to ${superblock.uuid}, not ${uuid}`);
  return superblock;
}

export function stateGet(meta: Table): RdbState {
  const bytes = meta.get(KEY_STATE);
  if (!bytes) throw new DaosError('DF_INVAL', 'the RDB replica is missing its state record');
  const { head, ...rest } = stateCodec.decode(bytes);
  return { ...rest, head: headOf(head) };
}

/** In a transaction. `sum`: that of the rows, if it is known. The stored one includes the head. */
export function statePut(meta: Table, { applied, live, head }: RdbState, sum?: number): void {
  meta.putSync(KEY_STATE, asBuffer(stateCodec.encode({ applied, live, head: headFieldsOf(head) })));
  if (sum !== undefined) stateSumPut(meta, Buffer.from(`${applied}`), (sum + rowSum(KEY_STATE, headEncode(head))) >>> 0);
}

/** The sum that the rows must have, if one was stored with them. */
export function rowsSumGet(meta: Table): number | undefined {
  const { applied, head } = stateGet(meta);
  const stored = stateSumGet(meta, Buffer.from(`${applied}`));
  return stored === undefined ? undefined : (stored - rowSum(KEY_STATE, headEncode(head))) >>> 0;
}

export function checkpointGet(meta: Table): RaftCheckpoint {
  const bytes = meta.get(KEY_CHECKPOINT);
  if (!bytes) throw new DaosError('DF_INVAL', 'the RDB replica is missing its checkpoint');
  return checkpointDecode(bytes);
}

/** In a transaction. */
export function checkpointPut(meta: Table, checkpoint: RaftCheckpoint): void {
  meta.putSync(KEY_CHECKPOINT, asBuffer(checkpointEncode(checkpoint)));
}

export function headEncode(head: KvsTreeHead): Uint8Array {
  return headCodec.encode(headFieldsOf(head));
}

export function headDecode(bytes: Uint8Array): KvsTreeHead {
  return headOf(headCodec.decode(bytes));
}

function headFieldsOf({ rootClass, ...head }: KvsTreeHead): MessageOf<typeof headFields> {
  return { ...head, ...(rootClass ? { rootClass: CLASS_NUMBERS.indexOf(rootClass) } : {}) };
}

function headOf({ rootClass, ...head }: MessageOf<typeof headFields>): KvsTreeHead {
  return { ...head, rootClass: rootClass === undefined ? undefined : CLASS_NUMBERS[rootClass] };
}

const KEY_TERM_V1 = Buffer.from('term');
const KEY_APPLIED_V1 = Buffer.from('applied');
const termCodecV1 = messageCodec({ term: f.int, vote: f.nullable(f.struct(replicaId)) });
const appliedFieldsV1 = {
  index: f.int,
  term: f.int,
  base: f.int,
  baseTerm: f.int,
  rootClass: f.nullable(f.u32),
  nextKvsId: f.u64,
  usedBytes: f.int,
};
const appliedCodecV1 = messageCodec(appliedFieldsV1);

/** What a file of an older layout says: where its log begins, and what is in it. */
export function olderLog(meta: Table, log: Table, superblock: RdbSuperblock): { start: RaftCheckpoint; entries: readonly RaftEntry[] } {
  if (superblock.layoutVersion === 1) {
    const { applied, term } = recordsV1(meta, superblock);
    const self = replicaIdToText(superblock.self);
    const base = { index: applied.index, term: applied.term, members: [self] };
    return { start: checkpointFirst({ term, vote: self }, base), entries: [] };
  }
  const { hardState, base, entries } = logTablesRead(meta, log);
  return { start: checkpointFirst(hardState, base), entries };
}

/**
 * Brings a file of an older layout to the present one, its log being in files of its own already. In a transaction. Its rows stay as
 * they are.
 */
export function layoutUpgrade(meta: Table, log: Table, superblock: RdbSuperblock, checkpoint: RaftCheckpoint): RdbSuperblock {
  if (superblock.layoutVersion === 1) {
    const { index, rootClass, nextKvsId, usedBytes } = recordsV1(meta, superblock).applied;
    const nextGeneration = superblock.self.generation + 1;
    const head = headOf({ nextKvsId, usedBytes, nextGeneration, ...(rootClass === undefined ? {} : { rootClass }) });
    statePut(meta, { applied: index, live: 0, head });
    meta.removeSync(KEY_TERM_V1);
    meta.removeSync(KEY_APPLIED_V1);
  }
  logTablesRemove(meta, log);
  checkpointPut(meta, checkpoint);
  const upgraded = { ...superblock, layoutVersion: LAYOUT_VERSION };
  meta.putSync(KEY_SUPERBLOCK, asBuffer(superblockCodec.encode(upgraded)));
  return upgraded;
}

export function isPresentLayout({ layoutVersion }: RdbSuperblock): boolean {
  return layoutVersion === LAYOUT_VERSION;
}

function recordsV1(meta: Table, { uuid }: RdbSuperblock): { applied: MessageOf<typeof appliedFieldsV1>; term: number } {
  const term = meta.get(KEY_TERM_V1);
  const applied = meta.get(KEY_APPLIED_V1);
  if (!term || !applied) throw new DaosError('DF_INVAL', `RDB replica of ${uuid} is missing records`);
  return { applied: appliedCodecV1.decode(applied), term: termCodecV1.decode(term).term };
}
