import { defineRpc, f } from '@daos/cart';

import { MODULE, VERSION, answer, head } from './common.js';

/** Not in DAOS: repairs the redundancy group of a shard. The client repeats it until it is done. The counts are those of `ObjRepair`. */
export const OBJ_REPAIR = defineRpc({
  name: 'OBJ_REPAIR',
  module: MODULE,
  version: VERSION,
  index: 171, // 170 in 0.3.0, with fewer fields
  callers: 'anyone',
  request: { head, force: f.bool },
  reply: { ...answer, isDone: f.bool, repaired: f.u32, unverified: f.u32, lost: f.u32, ambiguous: f.u32, ranks: f.array(f.u32) },
});
