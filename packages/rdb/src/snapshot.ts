import { DaosError } from '@daos/common';

import type { KvsTreeHead } from './kvs_tree.js';
import { headDecode, headEncode } from './layout.js';
import type { RaftSnapshotReader } from './raft/storage.js';
import { asBuffer, type Table, type TableEnv } from './raft/tables.js';

/**
 * A snapshot of a database: the head of its tree, then its rows in order, each field with its length (u32, little-endian)
 * before it. A piece ends behind a row and has little more than this many bytes, unless a value is longer.
 */
const PIECE_BYTES = 1024 * 1024;

/** Reads the rows as they are now, whatever happens to them later. Holds on to their pages until it is closed. */
export function snapshotRead(env: TableEnv, rows: Table, head: KvsTreeHead): RaftSnapshotReader {
  const { generation, root } = env;
  root.resetReadTxn();
  const transaction = root.useReadTransaction();
  const found = rows.getRange({ transaction })[Symbol.iterator]();
  let isOpen = true;
  let next = found.next();
  let first = [fieldOf(headEncode(head))];
  return {
    read: () => {
      if (env.generation !== generation) throw new DaosError('AGAIN', `${env.file} was reopened; the snapshot transfer must restart`);
      const fields = first;
      first = [];
      let bytes = 0;
      while (!next.done && bytes < PIECE_BYTES) {
        const { key, value } = next.value;
        fields.push(fieldOf(key), fieldOf(value));
        bytes += key.length + value.length;
        next = found.next();
      }
      return { data: Buffer.concat(fields), isLast: next.done === true };
    },
    close: () => {
      if (!isOpen) return;
      isOpen = false;
      if (env.generation !== generation) return;
      found.return?.();
      transaction.done();
    },
  };
}

/** Puts the pieces of a snapshot into a table, in order. */
export class SnapshotRows {
  private found: KvsTreeHead | undefined;

  get head(): KvsTreeHead {
    if (!this.found) throw new DaosError('PROTO', 'RDB snapshot is missing its header');
    return this.found;
  }

  /** In a transaction. DER_PROTO for a piece that is none. */
  take(piece: Uint8Array, table: Table): void {
    const bytes = asBuffer(piece);
    let at = 0;
    const field = (): Buffer => {
      const length = at + 4 <= bytes.length ? bytes.readUInt32LE(at) : Infinity;
      if (length > bytes.length - at - 4) throw new DaosError('PROTO', 'RDB snapshot is truncated');
      at += 4 + length;
      return bytes.subarray(at - length, at);
    };
    this.found ??= headDecode(field());
    while (at < bytes.length) table.putSync(field(), field());
  }
}

function fieldOf(bytes: Uint8Array): Buffer {
  const field = Buffer.allocUnsafe(4 + bytes.length);
  field.writeUInt32LE(bytes.length);
  field.set(bytes, 4);
  return field;
}
