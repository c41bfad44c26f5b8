import type { ArrayObject, Transaction } from '@daos/client';
import type { Epoch } from '@daos/common';

import { objectLife } from '../../file_system.js';

/**
 * Whether a file may have been modified after `epoch`, as a read of the transaction. An aborted transaction raises the epoch of an object
 * too, such as this client's own attempt under a lease that it then lost. A file that was never written or removed has had only those.
 */
export async function mayBeModified(array: Pick<ArrayObject, 'stat' | 'life'>, epoch: Epoch, tx: Transaction): Promise<boolean> {
  const { maxEpoch, size } = await array.stat({ tx });
  if (maxEpoch <= epoch) return false;
  if (epoch > 0n || size > 0n) return true;
  const { born, punched } = await objectLife(array.life());
  return born > 0n || punched > 0n;
}
