import { DaosError, type Epoch } from '@daos/common';

import { ObjFlag } from '../../rpc.js';
import { BoundGuard } from '../bound/guard.js';
import type { DcObject } from '../object.js';
import type { ObjOptions } from '../retry.js';
import { dcTxRun } from '../tx/run.js';
import type { DcTx } from '../tx/tx.js';

/** Makes one modification of an object with erasure code: its shards have different things to do, as in a transaction. */
export async function modifyInTx(
  obj: DcObject,
  dkey: Uint8Array,
  options: ObjOptions,
  modify: (tx: DcTx) => Promise<void>,
): Promise<Epoch> {
  const { timeoutMs, signal, inSession } = options;
  const sessionFlags = inSession ? ObjFlag.IN_SESSION | (options.sessionFlags ?? 0) : 0;
  let attempts = 0;
  const body = async (tx: DcTx): Promise<DcTx> => {
    // A new ID would pass the fence of a session that was opened since.
    if (attempts++ > 0 && sessionFlags & ObjFlag.LEASED) throw new DaosError('EP_RO', 'a modification under a lease cannot be restarted');
    await modify(tx);
    return tx;
  };
  return (await dcTxRun(obj.cont, body, { zeroCopy: true, timeoutMs, signal, sessionFlags, guard: BoundGuard.of(obj, dkey) })).epoch;
}
