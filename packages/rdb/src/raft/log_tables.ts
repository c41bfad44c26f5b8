import { f, messageCodec } from '@daos/cart';
import { DaosError } from '@daos/common';

import { entryKindOf } from './message.js';
import type { Table } from './tables.js';
import type { RaftEntry, RaftStored } from './types.js';

const KEY_HARD_STATE = Buffer.from('raft.term');
const KEY_BASE = Buffer.from('raft.base');
const hardStateCodec = messageCodec({ term: f.int, vote: f.nullable(f.str) });
const baseCodec = messageCodec({ index: f.int, term: f.int, members: f.array(f.str) });
/** Of a stored entry: term (8 bytes) and kind (1 byte), then its data. Its key is the index (8 bytes, big-endian). */
const ENTRY_HEAD = 9;

/** Reads term, vote and log of a replica that still keeps them in tables, beside its state, as older layouts did. */
export function logTablesRead(meta: Table, log: Table): Omit<RaftStored, 'applied'> {
  const mustGet = (key: Buffer): Buffer => {
    const value = meta.get(key);
    if (!value) throw new DaosError('DF_INVAL', `the replica is missing its ${key.toString()} record`);
    return value;
  };
  const { term, vote } = hardStateCodec.decode(mustGet(KEY_HARD_STATE));
  const base = baseCodec.decode(mustGet(KEY_BASE));
  const entries = [...log.getRange()].map(({ key, value }): RaftEntry => ({
    index: Number(key.readBigUInt64BE()),
    term: value.readDoubleBE(),
    kind: entryKindOf(value.readUInt8(8)),
    data: Buffer.from(value.subarray(ENTRY_HEAD)),
  }));
  if (entries.some(({ index }, i) => index !== base.index + 1 + i)) throw new DaosError('IO', 'the log has a gap');
  return { hardState: { term, vote }, base, entries };
}

/** In a transaction. */
export function logTablesRemove(meta: Table, log: Table): void {
  meta.removeSync(KEY_HARD_STATE);
  meta.removeSync(KEY_BASE);
  log.clearSync();
}
