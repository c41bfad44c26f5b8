import { DER } from '@daos/common';

import type { Types } from '../table.js';

export const DAOS_ERRNO = {
  constants: {
    DER_EVICTED: 1032,
    DF_RC: "%s(%d): '%s'",
  },
  enums: [
    {
      name: 'enum daos_errno',
      values: {
        ...Object.fromEntries(Object.entries(DER).map(([name, code]) => [`DER_${name}`, code])),
        DER_SUCCESS: 0,
        DER_ERR_GURT_BASE: 1000,
        DER_ERR_DAOS_BASE: 2000,
        DER_LAST_VALID: 2053,
        DER_UNKNOWN: 501000,
      },
    },
  ],
} as const satisfies Types;
