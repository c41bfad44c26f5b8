import { QueryFlag } from '@daos/common';

import { boundFor, decodeChunk } from '../../bound.js';
import { forEachBounded } from '../bounded.js';
import type { DcObject } from '../object.js';
import { queryGroup } from '../query_group.js';
import type { ObjOptions } from '../retry.js';
import { dcTxRun } from '../tx/run.js';
import type { DcTx } from '../tx/tx.js';
import { boundUpdate, fetchBound } from './record.js';

/** Raises the bound of an array to cover the chunks that have survived the loss of its first group. Returns whether there were any. */
export async function dcObjRestoreBound(obj: DcObject, options: ObjOptions = {}): Promise<boolean> {
  obj.check(true);
  const body = async (tx: DcTx): Promise<boolean> => {
    let last = 0n;
    await forEachBounded(obj.groupCount, async (group) => {
      const { dkey } = await queryGroup(obj, group, QueryFlag.MAX | QueryFlag.DKEY, {}, { tx });
      if (dkey && decodeChunk(dkey) > last) last = decodeChunk(dkey);
    });
    if (last <= (await fetchBound(obj, { tx }))) return false;
    tx.add(boundUpdate(obj, boundFor(last, obj.objectClass.groupCount)));
    return true;
  };
  return obj.isBounded && dcTxRun(obj.cont, body, { timeoutMs: options.timeoutMs, signal: options.signal });
}
