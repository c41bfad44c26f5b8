import type { Types } from '../table.js';

export const DAOS_VERSION = {
  constants: {
    DAOS_API_VERSION_MAJOR: 2,
    DAOS_API_VERSION_MINOR: 8,
    DAOS_API_VERSION_FIX: 0,
    DAOS_VERSION_MAJOR: 2,
    DAOS_VERSION_MINOR: 9,
    DAOS_VERSION_FIX: 100,
    DAOS_VERSION_PROTOCAL: 1,
  },
} as const satisfies Types;
