import { crc32 } from 'node:zlib';

import type { Table } from './tables.js';

/*
 * The checksum of a replica's stored state: stamp u32 | sum u32, little-endian. The stamp is the CRC-32 of what says which
 * entries the state holds. An earlier release stores states without renewing the checksum, whose stamp then no longer matches.
 */
const KEY_SUM = Buffer.from('state.sum');
const RECORD_BYTES = 8;

/** What one row adds to the sum of a state, modulo 2^32. */
export function rowSum(key: Uint8Array, value: Uint8Array): number {
  // An empty array may have no memory, for which zlib would start over.
  return value.length === 0 ? crc32(key) : crc32(value, crc32(key));
}

/** Undefined if the state of `position` was stored without one. */
export function stateSumGet(meta: Table, position: Uint8Array): number | undefined {
  const bytes = meta.get(KEY_SUM);
  return bytes?.length === RECORD_BYTES && bytes.readUInt32LE(0) === crc32(position) ? bytes.readUInt32LE(4) : undefined;
}

/** In the transaction that stores the state. */
export function stateSumPut(meta: Table, position: Uint8Array, sum: number): void {
  const bytes = Buffer.alloc(RECORD_BYTES);
  bytes.writeUInt32LE(crc32(position), 0);
  bytes.writeUInt32LE(sum, 4);
  meta.putSync(KEY_SUM, bytes);
}
