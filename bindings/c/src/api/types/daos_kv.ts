import type { Types } from '../table.js';

export const DAOS_KV = {
  constants: {
    DAOS_COND_KEY_INSERT: 2,
    DAOS_COND_KEY_UPDATE: 4,
    DAOS_COND_KEY_GET: 8,
    DAOS_COND_KEY_REMOVE: 1,
  },
} as const satisfies Types;
