import { DaosError } from '@daos/common';

/** Decodes a handle that another process has exported. DER_INVAL unless the bytes are a message with this magic number. */
export function decodeGlobalHandle<T extends { readonly magic: number }>(
  codec: { decode(bytes: Uint8Array): T },
  magic: number,
  bytes: Uint8Array,
  kind: string,
): T {
  let cause: unknown;
  try {
    // Decoded byte strings are views, and the caller may reuse its buffer.
    const found = codec.decode(Buffer.from(bytes));
    if (found.magic === magic) return found;
  } catch (error) {
    cause = error;
  }
  throw new DaosError('INVAL', `the buffer is not a global ${kind} handle`, { cause });
}
