import type { RpcCaller } from '@daos/cart';
import { isDaosError } from '@daos/common';

import type { DcObject } from '../object.js';
import { askGroups } from '../per_engine.js';
import { queryGroup } from '../query_group.js';
import type { ObjOptions } from '../retry.js';
import type { DcTx } from './tx.js';

/**
 * The groups of an object that may hold something, `likely` among them. They are asked outside of the transaction, so that the others need not take
 * part in it: an answer costs a target a look at its index, a part in a transaction a flush and two messages. Who takes part anyway is not asked.
 */
export async function writtenGroups(tx: DcTx, obj: DcObject, likely: number, options: ObjOptions): Promise<number[]> {
  const limited = tx.limited(options);
  const groups = Array.from({ length: obj.groupCount }, (_, group) => group);
  const blank = new Set<number>();
  const unknown = groups.filter((group) => group !== likely && !tx.modifiesAt(obj.solePlace(group)));
  await askGroups(obj, unknown, async (group, via) => {
    if (await isBlank(obj, group, limited, via)) blank.add(group);
  });
  return groups.filter((group) => !blank.has(group));
}

async function isBlank(obj: DcObject, group: number, options: ObjOptions, via: RpcCaller | undefined): Promise<boolean> {
  try {
    return (await queryGroup(obj, group, 0, {}, options, via)).maxEpoch === 0n;
  } catch (error) {
    if (options.signal?.aborted || isDaosError(error, 'TIMEDOUT')) throw error;
    // what cannot be read any more can still be removed
    return false;
  }
}
