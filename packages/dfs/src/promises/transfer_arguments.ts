import type { Position } from './descriptor.js';
import { bufferArgument, dataArgument, integerArgument, objectArgument, type Options } from './arguments.js';
import { invalidType, invalidValue, outOfRange } from './errors.js';

/** The overloads of `FileHandle.read`, `write`, `readv` and `writev`. */

const READ_BYTES_DEFAULT = 16_384;

/** The part of the caller's memory to transfer, and where in the file. */
export interface Transfer {
  readonly bytes: Uint8Array;
  readonly position: Position;
}

/** `(buffer, offset, length, position)`, `(buffer, options)` or `(options)`. */
export function readArguments(first: unknown, ...rest: unknown[]): Transfer & { buffer: NodeJS.ArrayBufferView } {
  const options = ArrayBuffer.isView(first) ? rangeOf(rest) : objectArgument(first ?? undefined);
  const { buffer = Buffer.alloc(READ_BYTES_DEFAULT) } = ArrayBuffer.isView(first) ? { buffer: first } : options;
  const memory = bufferArgument(buffer, 'buffer');
  const offset = integerArgument(options.offset ?? 0, 'offset', 0);
  const length = Math.trunc(Number(options.length ?? memory.length - offset)) || 0;
  const position = typeof options.position === 'bigint' ? options.position : integerArgument(options.position ?? -1, 'position', -1);
  if (length !== 0 && memory.length === 0) throw invalidValue('buffer', 'large enough to read into', buffer);
  const bytes = length === 0 ? memory.subarray(0, 0) : part(memory, offset, length);
  return { buffer: buffer as NodeJS.ArrayBufferView, bytes, position: positionOf(position) };
}

/** `(buffer, offset, length, position)`, `(buffer, options)` or `(string, position, encoding)`. */
export function writeArguments(data: unknown, ...rest: unknown[]): Transfer {
  if (!ArrayBuffer.isView(data)) {
    const [position, name] = rest;
    const encoding = typeof name === 'string' && Buffer.isEncoding(name) ? name : undefined;
    const bytes = dataArgument(data, 'buffer', encoding);
    if (encoding === 'hex' && String(data).length % 2 !== 0) throw invalidValue('encoding', 'one that fits the length of the data', name);
    return { bytes, position: positionOf(position) };
  }
  const memory = bufferArgument(data, 'buffer');
  if (memory.length === 0) return { bytes: memory, position: undefined };
  const { offset: givenOffset, length, position } = rangeOf(rest);
  const offset = integerArgument(givenOffset ?? 0, 'offset', 0);
  return { bytes: part(memory, offset, typeof length === 'number' ? length : memory.length - offset), position: positionOf(position) };
}

export function buffersArgument(buffers: unknown): Uint8Array[] {
  if (!Array.isArray(buffers)) throw invalidType('buffers', 'an array of Buffers, TypedArrays or DataViews', buffers);
  return buffers.map((buffer) => bufferArgument(buffer, 'buffers'));
}

/** Anything but a non-negative integer means the current position. */
export function positionOf(value: unknown): Position {
  const isInteger = typeof value === 'bigint' || (typeof value === 'number' && Number.isSafeInteger(value));
  return isInteger && value >= 0 ? value : undefined;
}

function rangeOf([offset, length, position]: unknown[]): Options {
  return typeof offset === 'object' && offset !== null ? (offset as Options) : { offset, length, position };
}

function part(memory: Uint8Array, offset: number, length: number): Uint8Array {
  if (offset > memory.length) throw outOfRange('offset', `at most ${memory.length}`, offset);
  return memory.subarray(offset, offset + integerArgument(length, 'length', 0, memory.length - offset));
}
