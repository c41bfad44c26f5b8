import { DaosError, isDaosError } from '@daos/common';
import { crc32c } from '@daos/native';

/** A record is a magic of 8 bytes, three little-endian u32 (version, length of the body, its CRC-32C), and a body of JSON. */
const HEADER_BYTES = 20;
export const VERSION = 1;

export function recordEncode(magic: string, fields: object): Buffer {
  const body = Buffer.from(JSON.stringify(fields));
  const header = Buffer.alloc(HEADER_BYTES);
  header.write(magic, 'latin1');
  header.writeUInt32LE(VERSION, 8);
  header.writeUInt32LE(body.length, 12);
  header.writeUInt32LE(crc32c(body) >>> 0, 16);
  return Buffer.concat([header, body]);
}

export function hasMagic(bytes: Buffer, magic: string): boolean {
  return bytes.toString('latin1', 0, magic.length) === magic;
}

/** Undefined when what is decoded is damaged. That includes its version, which the checksum does not cover. */
export function unlessDamaged<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (isDaosError(error, 'DF_INVAL', 'DF_INCOMPT')) return undefined;
    throw error;
  }
}

/** The record at the start of `bytes`, and where it ends. DER_DF_INCOMPT for an unknown version, DER_DF_INVAL for damage. */
export function recordDecode(magic: string, bytes: Buffer, subject: string): { fields: unknown; end: number } {
  const damaged = (): DaosError => new DaosError('DF_INVAL', `${subject} is damaged`);
  if (bytes.length < HEADER_BYTES || !hasMagic(bytes, magic)) throw damaged();
  const version = bytes.readUInt32LE(8);
  if (version !== VERSION) throw new DaosError('DF_INCOMPT', `${subject} has version ${version}; this release supports version ${VERSION}`);
  const end = HEADER_BYTES + bytes.readUInt32LE(12);
  const body = bytes.subarray(HEADER_BYTES, end);
  if (end > bytes.length || body.length === 0 || crc32c(body) >>> 0 !== bytes.readUInt32LE(16)) throw damaged();
  return { fields: JSON.parse(body.toString()), end };
}
