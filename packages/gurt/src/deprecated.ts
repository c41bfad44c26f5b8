// Exports that DAOS itself does not use. They remain for the programs that import them.

/**
 * Adds an item to a list that is created with its first one. Use the result in place of `list`.
 * @deprecated Use `push`.
 */
export function appended<T>(list: T[] | undefined, item: T): T[] {
  if (list === undefined || list.length < 2) return [...(list ?? []), item];
  list.push(item);
  return list;
}

/** @deprecated Use `{ ...base, ...fields }`. */
export function extended<Base extends object, Fields extends object>(base: Base, fields: Fields): Base & Fields {
  return { ...base, ...fields };
}

/**
 * A copy of `length` bytes from `start`.
 * @deprecated Use `Buffer.copyBytesFrom`.
 */
export function internedBytes(source: Uint8Array, start = 0, length = source.length - start): Buffer {
  return Buffer.copyBytesFrom(source, start, length);
}

/**
 * Creates a `Buffer` over existing memory.
 * @deprecated Use `Buffer.from(memory, byteOffset, length)`.
 */
export const BufferView = function (memory: ArrayBufferLike, byteOffset: number, length: number): Buffer {
  return Buffer.from(memory, byteOffset, length);
} as unknown as new (memory: ArrayBufferLike, byteOffset: number, length: number) => Buffer;

/** @deprecated Make the function `async`. */
export const DONE: Promise<void> = Promise.resolve();
