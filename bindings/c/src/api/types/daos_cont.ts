import type { Types } from '../table.js';

export const DAOS_CONT = {
  constants: {
    DAOS_COO_RO: 1,
    DAOS_COO_RW: 2,
    DAOS_COO_EX: 4,
    DAOS_COO_FORCE: 8,
    DAOS_COO_RO_MDSTATS: 16,
    DAOS_COO_EVICT: 32,
    DAOS_COO_EVICT_ALL: 64,
    DAOS_COO_NEW_LAYOUT: 128,
    DAOS_COO_NBITS: 8,
    DAOS_COO_MASK: 255,
    DAOS_COO_IO_BASE_MASK: 7,
    DAOS_CONT_HINT_MAX_LEN: 128,
    DAOS_SNAPSHOT_MAX_LEN: 128,
  },
  enums: [{ name: 'enum daos_snapshot_opts', values: { DAOS_SNAP_OPT_CR: 1, DAOS_SNAP_OPT_OIT: 2 } }],
} as const satisfies Types;
