import { uuidFromBytes, uuidToBytes, type ObjectId, type Uuid } from '@daos/common';

import { malformed } from './body_reader.js';
import { OID_BYTES, checkU64, invalid } from './body_writer.js';
import type { FieldType } from './field.js';
import { UUID_BYTES } from './uuid_codec.js';

/** A value as msgpackr takes and returns it: structs are arrays in declared order, UUIDs and object ids are 16 bytes. */
export type Plain = null | boolean | number | bigint | string | Uint8Array | Plain[];

const FIXINT_MIN = -32;
const U32_MAX = 0xffff_ffff;

/** Throws DER_INVAL when `value` does not fit `type`. */
export function toPlain(type: FieldType, value: unknown): Plain {
  switch (type.kind) {
    case 'bool':
      return Boolean(value);
    case 'u32':
      if (!isU32(value)) throw invalid(`${String(value)} is not a u32`);
      return value;
    case 'int':
      if (!isSafeInteger(value)) throw invalid(`${String(value)} is not a safe integer`);
      // msgpackr writes a number beyond 32 bits as a float, and a bigint as an integer.
      return value >= FIXINT_MIN && value <= U32_MAX ? value : BigInt(value);
    case 'u64':
      checkU64(value);
      return value;
    case 'str':
      if (typeof value !== 'string') throw invalid(`${String(value)} is not text`);
      return value;
    case 'bytes':
      if (!(value instanceof Uint8Array)) throw invalid(`${String(value)} is not a byte string`);
      return value;
    case 'uuid':
      return uuidToBytes(value as Uuid);
    case 'oid':
      return oidToBytes(value as ObjectId);
    case 'nullable':
      return value === undefined ? null : toPlain(type.of, value);
    case 'array':
      // Spread, because callers pass typed arrays too.
      return [...(value as Iterable<unknown>)].map((element) => toPlain(type.of, element));
    case 'struct':
      return type.members.map(([name, member]) => toPlain(member, (value as Record<string, unknown>)[name]));
  }
}

/** Throws DER_PROTO when `plain` does not fit `type`. The sizes of structs are checked before, by `scanValue`. */
export function fromPlain(type: FieldType, plain: Plain): unknown {
  switch (type.kind) {
    case 'bool':
      if (typeof plain !== 'boolean') throw malformed('not a boolean');
      return plain;
    case 'u32':
      if (!isU32(plain)) throw malformed('not a u32');
      return plain;
    case 'int':
      if (!isInteger(plain) || !isSafeInteger(Number(plain))) throw malformed('not an integer of at most 53 bits');
      return Number(plain);
    case 'u64':
      if (!isInteger(plain) || plain < 0) throw malformed('not a u64');
      return BigInt(plain);
    case 'str':
      if (typeof plain !== 'string') throw malformed('not a text string');
      return plain;
    case 'bytes':
      return asBytes(plain);
    case 'uuid':
      return uuidFromBytes(asBytes(plain, UUID_BYTES));
    case 'oid':
      return oidFromBytes(asBytes(plain, OID_BYTES));
    case 'nullable':
      return plain === null ? undefined : fromPlain(type.of, plain);
    case 'array':
      return asArray(plain).map((element) => fromPlain(type.of, element));
    case 'struct': {
      const values = asArray(plain);
      const struct: Record<string, unknown> = {};
      type.members.forEach(([name, member], i) => (struct[name] = fromPlain(member, values[i] as Plain)));
      return struct;
    }
  }
}

function isSafeInteger(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

function isU32(value: unknown): value is number {
  return isSafeInteger(value) && value >= 0 && value <= U32_MAX;
}

function isInteger(plain: Plain): plain is number | bigint {
  return typeof plain === 'bigint' || isSafeInteger(plain);
}

function asBytes(plain: Plain, length?: number): Uint8Array {
  if (!ArrayBuffer.isView(plain)) throw malformed('not a byte string');
  if (length !== undefined && plain.length !== length) throw malformed(`${plain.length} bytes where ${length} were expected`);
  return plain;
}

function asArray(plain: Plain): Plain[] {
  if (!Array.isArray(plain)) throw malformed('not an array');
  return plain;
}

function oidToBytes({ hi, lo }: ObjectId): Uint8Array {
  const view = new DataView(new ArrayBuffer(OID_BYTES));
  view.setBigUint64(0, hi);
  view.setBigUint64(8, lo);
  return new Uint8Array(view.buffer);
}

function oidFromBytes(bytes: Uint8Array): ObjectId {
  const view = new DataView(bytes.buffer, bytes.byteOffset, OID_BYTES);
  return { hi: view.getBigUint64(0), lo: view.getBigUint64(8) };
}
