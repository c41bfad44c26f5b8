import { DaosError, IodType, type Iod } from '@daos/common';

import { iodRecords } from '../../chunks.js';
import type { DcObject } from '../object.js';
import type { ObjFetched } from '../shard_fetch.js';
import type { DcTx } from '../tx/tx.js';
import { exactValue } from '../wire_iod.js';
import { fetchCells } from './fetch.js';

/** Reads values in a transaction. Throws DER_TX_RESTART unless they are these; one of size 0 stands for nothing. */
export async function expectCells(
  tx: DcTx,
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  values: readonly Uint8Array[],
): Promise<void> {
  const found = await fetchCells(
    obj,
    dkey,
    iods.map((iod) => ({ ...iod, size: 0 })),
    [],
    { tx },
  );
  iods.forEach((iod, i) => {
    const { size, data, present } = found[i] as ObjFetched;
    const isWhole = iod.type === IodType.SINGLE || present.reduce((sum, { nr }) => sum + nr, 0n) === BigInt(iodRecords(iod));
    const isThere = size === iod.size && (size === 0 || (isWhole && Buffer.compare(data, exactValue(iod, values[i] as Uint8Array)) === 0));
    if (!isThere) throw new DaosError('TX_RESTART', `value ${i} of a dkey does not match the value that the transaction expects`);
  });
}
