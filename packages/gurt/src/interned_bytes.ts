const BYTES_MAX = 64;
const SLOT_BITS = 8;

/** Direct-mapped by a hash of the content: a collision only costs a copy. */
const recent = new Array<Buffer | undefined>(1 << SLOT_BITS).fill(undefined);

/**
 * A copy of `length` bytes from `start`, for short strings that recur in most requests, such as akeys. Equal strings may get the same
 * buffer, which therefore must not be modified.
 */
export function internedBytes(source: Uint8Array, start = 0, length = source.length - start): Buffer {
  if (length > BYTES_MAX) return Buffer.from(source.subarray(start, start + length));
  let hash = length;
  for (let i = 0; i < length; i++) hash = Math.imul(hash ^ (source[start + i] as number), 0x9e37_79b1);
  const slot = hash >>> (32 - SLOT_BITS);
  const known = recent[slot];
  if (known?.length === length) {
    let equal = 0;
    while (equal < length && known[equal] === source[start + equal]) equal++;
    if (equal === length) return known;
  }
  const copy = (recent[slot] = Buffer.allocUnsafe(length));
  for (let i = 0; i < length; i++) copy[i] = source[start + i] as number;
  return copy;
}
