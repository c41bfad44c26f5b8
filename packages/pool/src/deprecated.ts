// Exports that DAOS itself does not use. They remain for the programs that import them.
import { defineRpc } from '@daos/cart';

/** @deprecated No engine serves it. */
export const POOL_TGT_BOUNDS = defineRpc({
  module: 2,
  version: 7,
  name: 'POOL_TGT_BOUNDS',
  index: 140,
  callers: 'servers',
  request: {},
  reply: {},
});
