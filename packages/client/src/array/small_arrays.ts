import type { ObjectId } from '@daos/common';
import { dcObjFetchSmall, dcObjOpen } from '@daos/object/dc';

import type { Container } from '../container/container_types.js';
import { dcOf } from '../container/history.js';
import { readOptions } from '../tx.js';
import type { Tx } from '../types.js';
import { ARRAY_AKEY } from './array_cells.js';

/** See `dcObjFetchSmall`. */
export async function readSmallArrays(
  container: Container,
  oids: readonly ObjectId[],
  at: Tx | undefined,
): Promise<(Buffer | undefined)[]> {
  const arrays = oids.map((oid) => dcObjOpen(dcOf(container), oid, { writable: false }));
  return dcObjFetchSmall(arrays, ARRAY_AKEY, readOptions(at, undefined));
}
