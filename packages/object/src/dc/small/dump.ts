import { IodType, type Epoch, type Iod, type Recx } from '@daos/common';

import { OBJ_DUMP, type ObjDumped } from '../../rpc/small.js';
import type { ObjOptions } from '../retry.js';
import type { ObjFetched } from '../shard_fetch.js';
import { readItems, valuesOf, type Item } from './items.js';

/** A value with its keys. `present` is empty for a single value. */
export interface DumpedValue extends ObjFetched {
  readonly dkey: Uint8Array;
  readonly akey: Uint8Array;
}

/** All values of small objects or dkeys in a snapshot, with one request per target. Undefined for an item that has to be listed and fetched. */
export function dcObjDump(items: readonly Item[], options: ObjOptions & { readonly epoch: Epoch }): Promise<(DumpedValue[] | undefined)[]> {
  return readItems(items, {
    rpc: OBJ_DUMP,
    make: (head, asked) => ({ head, items: asked }),
    decode: (obj, dumped, data) => {
      const found = dumped.map(({ value }) => value);
      const values = valuesOf(obj, dumped.map(iodOf), found, data);
      return dumped.map(({ dkey, iod: { akey } }, i) => ({ dkey, akey, ...(values[i] as ObjFetched) }));
    },
    options,
  });
}

function iodOf({ iod: { akey, type, size, recxs: pairs } }: ObjDumped): Iod {
  const recxs: Recx[] = [];
  for (let i = 0; i + 1 < pairs.length; i += 2) recxs.push({ idx: pairs[i] as bigint, nr: pairs[i + 1] as bigint });
  return { akey, type: type === IodType.SINGLE ? IodType.SINGLE : IodType.ARRAY, size, recxs };
}
