import { fileURLToPath } from 'node:url';
import { isDate, isUint8Array } from 'node:util/types';

import { nowNs } from '../file_system.js';
import { toBytes, type PathLike } from '../name.js';
import { invalidType, invalidValue, outOfRange } from './errors.js';

/** Validation of the arguments of `node:fs/promises`, with Node's error codes. Callers may be untyped, so all values are `unknown`. */

export type Options = Readonly<Record<string, unknown>>;
export type Encoding = BufferEncoding | 'buffer' | undefined;

/** Options that may also be given as just the name of an encoding. */
export interface EncodedOptions extends Options {
  readonly encoding: Encoding;
  readonly signal: AbortSignal | undefined;
}

export const INT32_MAX = 2 ** 31 - 1;
export const UINT32_MAX = 2 ** 32 - 1;
const NS_PER_US = 1000n;
const US_PER_S = 1_000_000;

export function pathArgument(value: unknown, name = 'path'): PathLike {
  const path = isUrl(value) ? fileURLToPath(value) : value;
  if (typeof path !== 'string' && !isUint8Array(path)) throw invalidType(name, 'a string, a Buffer or a URL', value);
  if (typeof path === 'string' ? path.includes('\0') : path.includes(0)) throw invalidValue(name, 'a path without null bytes', value);
  // A copy, because the caller may reuse its buffer while the call is in progress.
  return typeof path === 'string' ? path : Buffer.from(path);
}

function isUrl(value: unknown): value is URL {
  return typeof value === 'object' && value !== null && 'href' in value && 'protocol' in value;
}

export function objectArgument(value: unknown, name = 'options'): Options {
  if (value === undefined) return {};
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw invalidType(name, 'an object', value);
  return value as Options;
}

export function encodedOptions(value: unknown): EncodedOptions {
  const given = typeof value === 'string' ? { encoding: value } : typeof value === 'function' ? {} : (value ?? {});
  if (typeof given !== 'object') throw invalidType('options', 'a string or an object', value);
  const { encoding, signal } = given as Options;
  if (encoding && encoding !== 'buffer' && !Buffer.isEncoding(encoding as string)) {
    throw invalidValue('encoding', 'a known encoding', encoding);
  }
  if (signal !== undefined && (typeof signal !== 'object' || signal === null || !('aborted' in signal))) {
    throw invalidType('options.signal', 'an AbortSignal', signal);
  }
  // Inherited options count too, so they are not copied.
  return Object.create(given, { encoding: { value: encoding ? encoding : undefined } }) as EncodedOptions;
}

export function booleanArgument(value: unknown, name: string): boolean {
  if (typeof value !== 'boolean') throw invalidType(name, 'a boolean', value);
  return value;
}

export function integerArgument(value: unknown, name: string, min = Number.MIN_SAFE_INTEGER, max = Number.MAX_SAFE_INTEGER): number {
  if (typeof value !== 'number') throw invalidType(name, 'a number', value);
  if (!Number.isInteger(value) || value < min || value > max) throw outOfRange(name, `an integer from ${min} to ${max}`, value);
  return value;
}

/** Permission bits, as a number or an octal string. */
export function modeArgument(value: unknown): number {
  if (typeof value !== 'string') return integerArgument(value, 'mode', 0, UINT32_MAX) & 0o7777;
  if (!/^[0-7]+$/.test(value)) throw invalidValue('mode', 'an unsigned 32-bit integer or an octal string', value);
  return modeArgument(parseInt(value, 8));
}

/** The three flag bits of `access` and `copyFile`. Node drops a fraction. */
export function maskArgument(value: unknown): number {
  return integerArgument(typeof value === 'number' ? Math.trunc(value) : (value ?? 0), 'mode', 0, 7);
}

/** The length of a truncate. Node takes a negative one for 0. */
export function lengthArgument(value: unknown = 0): number {
  return Math.max(0, integerArgument(value, 'len'));
}

/** Unix nanoseconds of a date or of seconds. Node takes a negative number for the current time. */
export function timeArgument(value: unknown, name: string): bigint {
  if (typeof value === 'number' && Number.isFinite(value) && value < 0) return nowNs();
  const seconds = isDate(value) ? value.getTime() / 1000 : typeof value === 'string' ? Number(value) : value;
  if (typeof seconds !== 'number' || !Number.isFinite(seconds)) throw invalidType(name, 'a valid Date or a time in seconds', value);
  const whole = Math.floor(seconds);
  // A double holds today's times to about a quarter of a microsecond.
  return (BigInt(whole) * BigInt(US_PER_S) + BigInt(Math.round((seconds - whole) * US_PER_S))) * NS_PER_US;
}

/** The bytes of a string, or the memory of a typed array or DataView. */
export function dataArgument(value: unknown, name: string, encoding?: Encoding): Uint8Array {
  if (typeof value === 'string') return Buffer.from(value, encoding as BufferEncoding | undefined);
  if (!ArrayBuffer.isView(value)) throw invalidType(name, 'a string, a Buffer, a TypedArray or a DataView', value);
  return bufferArgument(value, name);
}

export function bufferArgument(value: unknown, name: string): Uint8Array {
  if (!ArrayBuffer.isView(value)) throw invalidType(name, 'a Buffer, a TypedArray or a DataView', value);
  return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
}

/** A name, path or symlink target as the caller wants it: UTF-8 text by default. */
export function encoded(name: PathLike, encoding: Encoding): string | Buffer {
  return encoding === 'buffer' ? toBytes(name) : toBytes(name).toString(encoding);
}
