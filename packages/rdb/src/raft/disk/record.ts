import { crc32 } from 'node:zlib';

import { f, messageCodec } from '@daos/cart';
import { DaosError } from '@daos/common';

import { entryKindNumber, entryKindOf } from '../message.js';
import type { RaftEntry, RaftWrite } from '../types.js';

/**
 * What one step of a replica wrote, as it lies in the log (little endian):
 *
 *   magic u32 | version u16 | 0 u16 | sequence f64 | body bytes u32 | crc32 u32 | body
 *
 * It begins and ends at a sector, so that no acknowledged sector is ever written again while it counts. Its sum begins with
 * the log's salt: neither records of another replica nor bytes that a client stored are taken for a record.
 */
const MAGIC = 0x4c465452;
const VERSION = 1;
const HEADER_BYTES = 24;
const SEQUENCE_AT = 8;
const BODY_BYTES_AT = 16;
const CRC_AT = 20;
export const SECTOR_BYTES = 512;

const bodyCodec = messageCodec({
  hardState: f.nullable(f.struct({ term: f.int, vote: f.nullable(f.str) })),
  truncateFrom: f.nullable(f.int),
  /** Index of the first entry; the others follow it. */
  first: f.int,
  entries: f.array(f.struct({ term: f.int, kind: f.u32, data: f.bytes })),
});

/** Which record is looked for. */
export interface RecordPlace {
  readonly salt: number;
  /** Records of one log are numbered from 1, without gaps, over all of its files. */
  readonly sequence: number;
}

export type RaftRecord = Omit<RaftWrite, 'base'>;

export function recordEncode({ salt, sequence }: RecordPlace, { hardState, truncateFrom, entries }: RaftRecord): Buffer {
  const body = bodyCodec.encode({
    ...(hardState ? { hardState: { term: hardState.term, ...(hardState.vote === undefined ? {} : { vote: hardState.vote }) } } : {}),
    ...(truncateFrom === undefined ? {} : { truncateFrom }),
    first: entries[0]?.index ?? 0,
    entries: entries.map(({ term, kind, data }) => ({ term, kind: entryKindNumber(kind), data })),
  });
  const record = Buffer.alloc(sectors(HEADER_BYTES + body.length));
  record.writeUInt32LE(MAGIC, 0);
  record.writeUInt16LE(VERSION, 4);
  record.writeDoubleLE(sequence, SEQUENCE_AT);
  record.writeUInt32LE(body.length, BODY_BYTES_AT);
  record.set(body, HEADER_BYTES);
  record.writeUInt32LE(sumOf(record, salt, body.length), CRC_AT);
  return record;
}

/** Number and length of a whole record at a byte of a file; undefined when there is none. DER_DF_INCOMPT for an unknown version. */
export function recordAt(file: Buffer, at: number, salt: number): { readonly sequence: number; readonly bytes: number } | undefined {
  if (at + HEADER_BYTES > file.length || file.readUInt32LE(at) !== MAGIC) return undefined;
  const record = file.subarray(at);
  const bodyBytes = record.readUInt32LE(BODY_BYTES_AT);
  if (HEADER_BYTES + bodyBytes > record.length || record.readUInt32LE(CRC_AT) !== sumOf(record, salt, bodyBytes)) return undefined;
  const version = record.readUInt16LE(4);
  if (version !== VERSION) {
    throw new DaosError('DF_INCOMPT', `the log has records of version ${version}; this release supports ${VERSION}`);
  }
  return { sequence: record.readDoubleLE(SEQUENCE_AT), bytes: sectors(HEADER_BYTES + bodyBytes) };
}

/** Content of a record that `recordAt` found. It holds nothing of `file`. */
export function recordDecode(file: Buffer, at: number): RaftRecord {
  const bodyAt = at + HEADER_BYTES;
  const { hardState, truncateFrom, first, entries } = bodyCodec.decode(
    file.subarray(bodyAt, bodyAt + file.readUInt32LE(at + BODY_BYTES_AT)),
  );
  return {
    hardState: hardState && { term: hardState.term, vote: hardState.vote },
    truncateFrom,
    entries: entries.map(({ term, kind, data }, i): RaftEntry => ({
      index: first + i,
      term,
      kind: entryKindOf(kind),
      data: Buffer.from(data),
    })),
  };
}

/** Of the salt, the header up to its sum, and the body. */
function sumOf(record: Buffer, salt: number, bodyBytes: number): number {
  return crc32(record.subarray(HEADER_BYTES, HEADER_BYTES + bodyBytes), crc32(record.subarray(0, CRC_AT), salt));
}

/** So many bytes in whole sectors. */
export function sectors(bytes: number): number {
  return Math.ceil(bytes / SECTOR_BYTES) * SECTOR_BYTES;
}
