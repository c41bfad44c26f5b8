import type { Epoch, UnitOid } from '@daos/common';

import { stateOf } from '../container.js';
import { getU48, viewOf } from '../layout/bytes.js';
import { ObjectHead } from '../layout/head.js';
import { PREFIX_BYTES } from '../layout/heads.js';
import { IndexKey } from '../layout/index_key.js';
import { Space } from '../layout/spaces.js';
import { unitOidDecode } from '../layout/unit_oid.js';
import type { VosContainer, VosPage } from '../types.js';

/** An object that a shard has something of: also one that was punched. */
export interface VosShardObject {
  readonly oid: UnitOid;
  /** Nothing of it is older. */
  readonly since: Epoch;
}

/** The objects of a container's shard, whatever became of them, in a stable order. */
export function vosShardObjects(container: VosContainer, limit: number, anchor?: Uint8Array): VosPage<VosShardObject> {
  const { no, heads, store } = stateOf(container);
  heads.writeBack();
  const from = anchor ? new IndexKey().assign(anchor).u8(0) : new IndexKey().space(Space.OBJECT).u48(no);
  const to = new IndexKey().space(Space.OBJECT).u48(no).toPrefixEnd();
  const rows = [...store.umem.range({ from, to, limit })];
  const items = rows
    .filter(({ value }) => getU48(viewOf(value), 0) !== 0)
    .map(({ key, value }): VosShardObject => {
      const name = key.subarray(PREFIX_BYTES);
      const { log } = ObjectHead.decode(no, name, 0, key, value, store.umem);
      return { oid: unitOidDecode(name), since: log.count > 0 ? log.entry(0).epoch : 0n };
    });
  return { items, next: rows.length < limit ? undefined : rows.at(-1)?.key };
}
