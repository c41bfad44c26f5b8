// Exports that DAOS itself does not use. They remain for the programs that import them.
import { defineRpc, f } from '@daos/cart';
import { defineServiceRpc } from '@daos/pool/rpc';

const cont = { module: 3, version: 9 };
const usageFields = { usedBytes: f.int, quotaBytes: f.int, isComplete: f.bool };

/** @deprecated No engine serves it. */
export const CONT_TGT_DESTROY = defineRpc({
  ...cont,
  name: 'CONT_TGT_DESTROY',
  index: 22,
  callers: 'servers',
  request: { pool: f.uuid, container: f.uuid },
  reply: {},
});

/** @deprecated No engine serves it. */
export const CONT_USAGE_LIST = defineServiceRpc({
  ...cont,
  name: 'CONT_USAGE_LIST',
  index: 94,
  callers: 'servers',
  request: {},
  reply: { containers: f.array(f.struct({ uuid: f.uuid, label: f.nullable(f.str), ...usageFields })) },
});

/** @deprecated No engine serves it. */
export const CONT_QUOTA_FETCH = defineServiceRpc({
  ...cont,
  name: 'CONT_QUOTA_FETCH',
  index: 95,
  callers: 'servers',
  request: { container: f.uuid },
  reply: { verdict: f.u32, usedBytes: f.int, quotaBytes: f.int, targetCount: f.u32 },
});

/** @deprecated No engine serves it. */
export const CONT_TGT_USAGE = defineRpc({
  ...cont,
  name: 'CONT_TGT_USAGE',
  index: 96,
  callers: 'servers',
  request: { pool: f.uuid, targets: f.array(f.u32), effort: f.u32, containers: f.array(f.struct({ uuid: f.uuid, quotaBytes: f.int })) },
  reply: { usages: f.array(f.struct({ isCounted: f.bool, lowBytes: f.int, highBytes: f.int })) },
});
