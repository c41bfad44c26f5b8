import { isDaosError, type Iod } from '@daos/common';

import { fetchCells } from './ec/fetch.js';
import { repairDkey } from './inspect_group.js';
import type { DcObject } from './object.js';
import { fetchFrom, type ObjFetched, type ObjFetchOptions } from './shard_fetch.js';

/**
 * Reads values below one dkey as of one moment. `into[i]` is where an array's records land (holes leave it untouched);
 * without one a zero-filled buffer is made. What is missing has size 0. Throws DER_INVAL, DER_REC2BIG when stored
 * records are longer than the buffer takes, DER_OVERFLOW for more than 64 MiB, DER_NONEXIST (conditions), DER_CSUM when
 * data do not match their checksums.
 */
export function dcObjFetch(
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  into: readonly (Uint8Array | undefined)[] = [],
  options: ObjFetchOptions = {},
): Promise<ObjFetched[]> {
  const fetch = obj.erasure ? fetchCells : fetchFrom;
  // Each shard may be corrupt in another place, which only their servers can put together.
  return fetch(obj, dkey, iods, into, options).catch(async (error: unknown) => {
    if (!isOfCorruption(error) || obj.objectClass.groupSize === 1 || !(await repairDkey(obj, dkey, options))) throw error;
    return fetch(obj, dkey, iods, into, options);
  });
}

function isOfCorruption(error: unknown): boolean {
  return isDaosError(error, 'CSUM') || (isDaosError(error, 'DATA_LOSS') && isDaosError(error.cause, 'CSUM'));
}
