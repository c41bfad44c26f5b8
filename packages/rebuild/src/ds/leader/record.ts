import { DaosError } from '@daos/common';

import type { RebuildOutcome, RebuildRecord } from './types.js';

const FORMAT = 1;
const SHORT_BYTES = 6;
const LONG_BYTES = SHORT_BYTES + 12 + 4 * 8;

/** As it stands in the pool's metadata: format, flags, version at which it was stopped, and how the last rebuild ended. */
export function rebuildRecordEncode({ isUnclean, stoppedVersion, last }: RebuildRecord): Uint8Array {
  const bytes = Buffer.alloc(last ? LONG_BYTES : SHORT_BYTES);
  bytes.writeUInt8(FORMAT, 0);
  bytes.writeUInt8(isUnclean ? 1 : 0, 1);
  bytes.writeUInt32LE(stoppedVersion, 2);
  if (!last) return bytes;
  bytes.writeUInt32LE(last.version, 6);
  bytes.writeInt32LE(last.errorStatus, 10);
  bytes.writeUInt32LE(last.seconds, 14);
  [last.found, last.objects, last.records, last.bytes].forEach((count, i) => bytes.writeBigUInt64LE(BigInt(count), 18 + 8 * i));
  return bytes;
}

/** DER_DF_INCOMPT for a record of a later format. */
export function rebuildRecordDecode(value: Uint8Array): RebuildRecord {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  if (bytes[0] !== FORMAT || (bytes.length !== SHORT_BYTES && bytes.length !== LONG_BYTES)) {
    throw new DaosError('DF_INCOMPT', `unsupported rebuild record: format ${bytes[0]}, ${bytes.length} bytes`);
  }
  const last = bytes.length === LONG_BYTES ? outcome(bytes) : undefined;
  return { isUnclean: bytes[1] === 1, stoppedVersion: bytes.readUInt32LE(2), last };
}

function outcome(bytes: Buffer): RebuildOutcome {
  const count = (i: number): number => Number(bytes.readBigUInt64LE(18 + 8 * i));
  return {
    version: bytes.readUInt32LE(6),
    errorStatus: bytes.readInt32LE(10),
    seconds: bytes.readUInt32LE(14),
    found: count(0),
    objects: count(1),
    records: count(2),
    bytes: count(3),
  };
}
