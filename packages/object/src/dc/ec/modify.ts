import type { Epoch } from '@daos/common';

import { ObjFlag } from '../../rpc.js';
import type { DcObject } from '../object.js';
import type { ObjOptions } from '../retry.js';
import { dcTxRun } from '../tx/run.js';
import type { DcTx } from '../tx/tx.js';

/** Makes one modification of an object with erasure code: its shards have different things to do, as in a transaction. */
export async function modifyInTx(obj: DcObject, options: ObjOptions, modify: (tx: DcTx) => Promise<void>): Promise<Epoch> {
  const { timeoutMs, signal, inSession } = options;
  const body = (tx: DcTx): Promise<DcTx> => modify(tx).then(() => tx);
  return (await dcTxRun(obj.cont, body, { zeroCopy: true, timeoutMs, signal, sessionFlags: inSession ? ObjFlag.IN_SESSION : 0 })).epoch;
}
