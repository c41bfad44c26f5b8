import { DaosError, type Epoch } from '@daos/common';

import { viewOf } from '../layout/bytes.js';
import type { ExtentRef } from '../value/extent/extent_ref.js';

/** Where in an object the next part begins. Keys of the index, of which one may be gone by then: the next one counts. */
export interface PartPlace {
  readonly dkey: Uint8Array;
  readonly akey?: Uint8Array;
  /** A single value counts by its epoch alone. */
  readonly value?: ExtentRef;
}

const VALUE_BYTES = 26;

/** Stored as: dkey u16, bytes | akey u16, bytes | value: epoch u64, minor u16, lo u64, hi u64. What is missing ends it. */
export function placeEncode({ dkey, akey, value }: PartPlace): Uint8Array {
  const bytes = new Uint8Array(2 + dkey.length + (akey ? 2 + akey.length : 0) + (value ? VALUE_BYTES : 0));
  const view = viewOf(bytes);
  let at = 0;
  for (const key of akey ? [dkey, akey] : [dkey]) {
    view.setUint16(at, key.length);
    bytes.set(key, at + 2);
    at += 2 + key.length;
  }
  if (value) {
    view.setBigUint64(at, value.epoch);
    view.setUint16(at + 8, value.minor);
    view.setBigUint64(at + 10, value.lo);
    view.setBigUint64(at + 18, value.hi);
  }
  return bytes;
}

/** DER_INVAL for bytes that are no place. */
export function placeDecode(bytes: Uint8Array): PartPlace {
  const view = viewOf(bytes);
  let at = 0;
  const key = (): Uint8Array => {
    const length = view.getUint16(at);
    at += 2 + length;
    if (at > bytes.length) throw new RangeError(`a key of ${length} bytes`);
    return bytes.subarray(at - length, at);
  };
  try {
    const dkey = key();
    if (at === bytes.length) return { dkey };
    const akey = key();
    if (at === bytes.length) return { dkey, akey };
    const epoch: Epoch = view.getBigUint64(at);
    return { dkey, akey, value: { epoch, minor: view.getUint16(at + 8), lo: view.getBigUint64(at + 10), hi: view.getBigUint64(at + 18) } };
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new DaosError('INVAL', 'invalid anchor', { cause: error });
  }
}
