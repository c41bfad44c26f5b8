import type { Types } from '../table.js';

export const DAOS_API = { enums: [{ values: { DAOS_TF_RDONLY: 1, DAOS_TF_ZERO_COPY: 2 } }] } as const satisfies Types;

export const DAOS_EVENT = {
  constants: {
    DAOS_EQ_DESTROY_FORCE: 1,
  },
  typedefs: {
    daos_event_comp_cb_t: 'int (*)(void *, daos_event_t *, int)',
  },
} as const satisfies Types;
