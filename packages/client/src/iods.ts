import { IodType, type Iod, type Recx } from '@daos/common';

import { keyBytes, valueBytes } from './keys.js';
import type { FetchIod, UpdateIod } from './types.js';

/** Descriptors of the native interface, as the object service takes them. */

const NO_RECXS: readonly Recx[] = [];
const NO_BYTES = new Uint8Array(0);

export function updateIod(iod: UpdateIod): Iod {
  const akey = keyBytes(iod.akey);
  const flags = iod.flags ?? 0;
  if (iod.type === 'single') return { akey, type: IodType.SINGLE, size: valueOf(iod).length, recxs: NO_RECXS, flags };
  return { akey, type: IodType.ARRAY, size: iod.value === null ? 0 : (iod.recordSize ?? 1), recxs: iod.recxs, flags };
}

export function valueOf(iod: UpdateIod): Uint8Array {
  return iod.value === null ? NO_BYTES : valueBytes(iod.value, 'an akey');
}

export function fetchIod(iod: FetchIod): Iod {
  const akey = keyBytes(iod.akey);
  const flags = iod.flags ?? 0;
  if (iod.type === 'single') return { akey, type: IodType.SINGLE, size: 0, recxs: NO_RECXS, flags };
  return { akey, type: IodType.ARRAY, size: iod.recordSize ?? 0, recxs: iod.recxs, flags };
}

export function intoOf(iod: FetchIod): Uint8Array | undefined {
  return iod.type === 'array' ? iod.into : undefined;
}
