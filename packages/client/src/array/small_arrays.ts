import type { ObjectId } from '@daos/common';
import { dcObjFetchLinkedAcross, dcObjFetchSmall, dcObjOpen, type ArrayLink, type LinkedValues } from '@daos/object/dc';

import type { Container } from '../container/container_types.js';
import { dcOf } from '../container/history.js';
import { fetchIod } from '../iods.js';
import { readOptions } from '../tx.js';
import type { FetchIod, Tx } from '../types.js';
import { ARRAY_AKEY } from './array_cells.js';

/** See `dcObjFetchLinkedAcross`. */
export async function fetchLinkedAcross(
  container: Container,
  keys: readonly { readonly oid: ObjectId; readonly dkey: Uint8Array }[],
  iods: readonly FetchIod[],
  link: ArrayLink,
  at: Tx | undefined,
): Promise<LinkedValues[]> {
  const entries = keys.map(({ oid, dkey }) => ({ obj: dcObjOpen(dcOf(container), oid, { writable: false }), dkey }));
  return dcObjFetchLinkedAcross(entries, iods.map(fetchIod), { arrayAkey: ARRAY_AKEY, ...link }, readOptions(at, undefined));
}

/** See `dcObjFetchSmall`. */
export async function readSmallArrays(
  container: Container,
  oids: readonly ObjectId[],
  at: Tx | undefined,
): Promise<(Buffer | undefined)[]> {
  const arrays = oids.map((oid) => dcObjOpen(dcOf(container), oid, { writable: false }));
  return dcObjFetchSmall(arrays, ARRAY_AKEY, readOptions(at, undefined));
}
