import { Cond, isDaosError, type Epoch, type Iod } from '@daos/common';

import { Update } from '../io.js';
import { callModifying } from '../modify.js';
import type { DcObject } from '../object.js';
import { checkUpdate } from '../validate.js';
import type { DcLease } from './lease.js';
import { Reliance } from './reliance.js';

const INSERTING = { flags: Cond.DKEY_INSERT };

/**
 * Writes a dkey that is not there, while leases hold, and returns the epoch: a transaction as cheap as an update. Undefined, and nothing is
 * written, when one of them does not hold now, or the dkey has replicas: these hear of an update later than of a transaction. DER_EXIST, and
 * what an update throws.
 */
export async function dcObjInsert(
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  values: readonly Uint8Array[],
  leases: readonly DcLease[],
): Promise<Epoch | undefined> {
  checkUpdate(obj, dkey, iods, values, Cond.DKEY_INSERT);
  if (obj.isRedundant || obj.isBounded) return undefined;
  const reliance = new Reliance();
  try {
    if (!leases.every((lease) => lease.obj.cont === obj.cont && reliance.add(lease))) return undefined;
    const update = new Update(obj, dkey, iods, values, INSERTING, reliance.until);
    try {
      return await callModifying(update, dkey);
    } catch (error) {
      if (reliance.failed(error, isDaosError(error, 'EXIST', 'EP_RO'))) return undefined;
      throw error;
    }
  } finally {
    reliance.end();
  }
}
