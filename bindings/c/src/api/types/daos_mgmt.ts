import type { Types } from '../table.js';

export const DAOS_MGMT = {
  enums: [{ values: { DMG_KEY_FAIL_LOC: 0, DMG_KEY_FAIL_VALUE: 1, DMG_KEY_FAIL_NUM: 2, DMG_KEY_NUM: 3 } }],
  structs: {
    daos_mgmt_pool_info_t: {
      size: 40,
      fields: {
        mgpi_uuid: ['uuid_t', 0, 16],
        mgpi_label: ['d_string_t', 16, 8],
        mgpi_svc: ['d_rank_list_t *', 24, 8],
        mgpi_ldr: ['d_rank_t', 32, 4],
      },
    },
  },
} as const satisfies Types;
