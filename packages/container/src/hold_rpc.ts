import { f } from '@daos/cart';
import { defineServiceRpc } from '@daos/pool/rpc';

const cont = { module: 3, version: 9 };
const opened = { container: f.uuid, contHandle: f.uuid };

/** Not in DAOS: as CONT_SNAP_LIST_NAMED, with the holds. */
export const CONT_SNAP_LIST_HELD = defineServiceRpc({
  ...cont,
  name: 'CONT_SNAP_LIST_HELD',
  index: 190,
  callers: 'anyone',
  request: opened,
  reply: { snapshots: f.array(f.struct({ epoch: f.u64, name: f.nullable(f.str), holds: f.nullable(f.array(f.str)) })) },
});
/** Not in DAOS: see `HoldChange`. */
export const CONT_SNAP_HOLD = defineServiceRpc({
  ...cont,
  name: 'CONT_SNAP_HOLD',
  index: 191,
  callers: 'anyone',
  request: { ...opened, name: f.str, add: f.array(f.u64), release: f.array(f.u64) },
  reply: {},
});
