import { Cond, isDaosError, type Epoch, type Iod } from '@daos/common';

import { callUpdating } from '../io.js';
import type { DcObject } from '../object.js';
import { checkUpdate } from '../validate.js';
import type { DcLease } from './lease.js';
import { Reliance } from './reliance.js';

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
  if (obj.isRedundant) return undefined;
  const reliance = new Reliance();
  for (const lease of leases) {
    if (lease.obj.cont === obj.cont && reliance.add(lease)) continue;
    reliance.end();
    return undefined;
  }
  try {
    const { output } = await callUpdating(obj, dkey, iods, values, { flags: Cond.DKEY_INSERT }, reliance.until);
    reliance.end();
    return output.epoch;
  } catch (error) {
    if (reliance.failed(error, isDaosError(error, 'EXIST', 'EP_RO', 'NOSYS'))) return undefined;
    throw error;
  }
}
