import { Buffer } from 'node:buffer';

import { DaosError } from '@daos/common';

import type { Key, Value } from './types.js';

/** Bytes of a key: text is UTF-8. */
export function keyBytes(key: Key): Uint8Array {
  return typeof key === 'string' ? Buffer.from(key) : key;
}

/** Bytes of a value: text is UTF-8. DER_INVAL for what is neither text nor bytes. */
export function valueBytes(value: Value, of: string): Uint8Array {
  if (typeof value === 'string') return Buffer.from(value);
  if (value instanceof Uint8Array) return value;
  const kind = value === null ? 'null' : typeof value;
  throw new DaosError(
    'INVAL',
    `the value of ${of} is ${kind}, not a string or Uint8Array; serialize it first, for example with JSON.stringify`,
  );
}

/** An integer key: 8 bytes, little-endian. */
export function integerKey(value: bigint | number): Buffer {
  const key = Buffer.alloc(8);
  key.writeBigUInt64LE(BigInt(value));
  return key;
}

/** Value of an integer key. */
export function integerKeyValue(key: Uint8Array): bigint {
  if (key.length !== 8) throw new DaosError('INVAL', `an integer key must be 8 bytes, got ${key.length}`);
  return new DataView(key.buffer, key.byteOffset, 8).getBigUint64(0, true);
}

/** Attributes with their values as bytes. */
export function attrBytes(attrs: Readonly<Record<string, Value>>): Record<string, Uint8Array> {
  return Object.fromEntries(Object.entries(attrs).map(([name, value]) => [name, valueBytes(value, `attribute "${name}"`)]));
}
