import type { Types } from '../table.js';

export const DAOS_ARRAY = {
  constants: {
    DAOS_ARRAY_LIST_IO_LIMIT: 16384,
    DAOS_ARRAY_RG_LEN_THD: 16,
  },
  structs: {
    daos_range_t: { size: 16, fields: { rg_idx: ['daos_off_t', 0, 8], rg_len: ['daos_size_t', 8, 8] } },
    daos_array_iod_t: {
      size: 32,
      fields: {
        arr_nr: ['daos_size_t', 0, 8],
        arr_rgs: ['daos_range_t *', 8, 8],
        arr_nr_short_read: ['daos_size_t', 16, 8],
        arr_nr_read: ['daos_size_t', 24, 8],
      },
    },
    daos_array_stbuf_t: { size: 16, fields: { st_size: ['daos_size_t', 0, 8], st_max_epoch: ['daos_epoch_t', 8, 8] } },
  },
} as const satisfies Types;
