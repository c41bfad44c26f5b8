import { STRING_BYTES_MAX } from '../limits.js';
import { malformed } from './body_reader.js';
import type { FieldType } from './field.js';

/** Sees the strings and signed 64-bit integers of a value in order. `start` and `end` enclose the payload, behind the type and length. */
export interface ScanVisitor {
  text?(start: number, end: number): void;
  int64?(start: number): void;
}

/**
 * Finds the end of the MessagePack value at the start of `bytes`, without building it. CaRT uses a subset of MessagePack: nil, booleans,
 * integers, strings, byte strings and arrays. Throws DER_PROTO for floats, maps and extensions, for lengths beyond the end of `bytes`,
 * and for an array where `type` has none or a struct of another size; `type` thus bounds the nesting.
 */
export function scanValue(bytes: Uint8Array, type: FieldType, visitor: ScanVisitor): number {
  let pos = 0;

  const skip = (length: number): number => {
    if (length > bytes.length - pos) throw malformed('truncated message');
    pos += length;
    return pos - length;
  };
  const uint = (width: number): number => {
    let value = 0;
    for (let at = skip(width); at < pos; at++) value = value * 256 + (bytes[at] as number);
    return value;
  };
  const payload = (length: number): number => {
    if (length > STRING_BYTES_MAX) throw malformed(`string longer than ${STRING_BYTES_MAX} bytes`);
    return skip(length);
  };
  const text = (length: number): void => {
    const start = payload(length);
    visitor.text?.(start, pos);
  };
  const array = (count: number, expected: FieldType): void => {
    if (expected.kind === 'nullable') array(count, expected.of);
    else if (expected.kind === 'array') for (let i = 0; i < count; i++) value(expected.of);
    else if (expected.kind !== 'struct') throw malformed(`an array where ${expected.kind} was expected`);
    else if (count !== expected.members.length) throw malformed(`${count} fields where ${expected.members.length} were expected`);
    else for (const [, member] of expected.members) value(member);
  };
  // Types that differ only in the width of their number or length have consecutive tags, each twice as wide as the one before.
  const value = (expected: FieldType): void => {
    const tag = uint(1);
    if (tag < 0x80 || tag >= 0xe0 || tag === 0xc0 || tag === 0xc2 || tag === 0xc3) return;
    if (tag >= 0x90 && tag <= 0x9f) array(tag - 0x90, expected);
    else if (tag >= 0xa0 && tag <= 0xbf) text(tag - 0xa0);
    else if (tag >= 0xc4 && tag <= 0xc6) payload(uint(1 << (tag - 0xc4)));
    else if (tag >= 0xcc && tag <= 0xcf) skip(1 << (tag - 0xcc));
    else if (tag >= 0xd0 && tag <= 0xd3) {
      const start = skip(1 << (tag - 0xd0));
      if (tag === 0xd3) visitor.int64?.(start);
    } else if (tag >= 0xd9 && tag <= 0xdb) text(uint(1 << (tag - 0xd9)));
    else if (tag >= 0xdc && tag <= 0xdd) array(uint(2 << (tag - 0xdc)), expected);
    else throw malformed(`unsupported MessagePack type 0x${tag.toString(16)}`);
  };

  value(type);
  return pos;
}
