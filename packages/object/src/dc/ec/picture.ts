import { DaosError, type Epoch, type Iod, type Recx } from '@daos/common';

import { OBJ_EC_PICTURE } from '../../rpc.js';
import type { ReplicaRoute } from '../replicas.js';
import type { DcObject } from '../object.js';
import { callReading } from '../read.js';
import type { ObjOptions } from '../retry.js';
import type { TxRead } from '../tx/read_set.js';
import { wireIod } from '../wire_iod.js';
import type { Erasure } from './erasure.js';

export interface PictureOptions extends ObjOptions {
  /** What the answer is for, in a transaction. */
  readonly seen: readonly TxRead[];
}

/** What a shard knows of an array. */
export interface ArrayPicture {
  /** Of a record; 0 when nothing is there. */
  readonly size: number;
  readonly pieces: readonly { readonly recx: Recx; readonly epoch: Epoch; readonly isParity: boolean }[];
}

/** Asks a shard what it knows of extents of arrays: see `OBJ_EC_PICTURE`. */
export async function askPicture(
  obj: DcObject,
  erasure: Erasure,
  dkey: Uint8Array,
  iods: readonly Iod[],
  route: ReplicaRoute,
  { seen, ...options }: PictureOptions,
): Promise<ArrayPicture[]> {
  const { dataCells, cellRecords } = erasure.stripes.shape;
  const { output } = await callReading(
    {
      obj,
      group: obj.groupOf(dkey),
      write: false,
      route,
      rpc: OBJ_EC_PICTURE,
      options,
      flags: 0,
      apiFlags: 0,
      make: (head) => ({ head, dkey, dataCells, cellRecords, iods: iods.map((iod) => wireIod(iod, undefined)) }),
    },
    () => seen,
  );
  if (output.iods.length !== iods.length) throw new DaosError('PROTO', 'a shard returned an unexpected number of arrays');
  return output.iods.map(({ size, pieces }) => ({ size, pieces: piecesOf(pieces) }));
}

function piecesOf(flat: readonly bigint[]): ArrayPicture['pieces'] {
  if (flat.length % 4 !== 0) throw new DaosError('PROTO', 'malformed extent map of an array');
  return Array.from({ length: flat.length / 4 }, (_, i) => {
    const [idx, nr, epoch, isParity] = flat.slice(4 * i, 4 * i + 4) as [bigint, bigint, bigint, bigint];
    return { recx: { idx, nr }, epoch, isParity: isParity !== 0n };
  });
}
