import type { Types } from '../table.js';

export const DAOS_TYPES = {
  constants: {
    DAOS_SYS_NAME_MAX: 15,
    DAOS_SYS_INFO_STRING_MAX: 63,
    DAOS_HKEY_MAX: 32,
    DAOS_ANCHOR_BUF_MAX: 104,
    DAOS_PC_RO: 1,
    DAOS_PC_RW: 2,
    DAOS_PC_EX: 4,
    DAOS_PC_NBITS: 3,
    DAOS_PC_MASK: 7,
    DAOS_EPOCH_MAX: 0xffffffffffffffffn,
    DAOS_EQ_WAIT: -1,
    DAOS_EQ_NOWAIT: 0,
    DAOS_UUID_STR_SIZE: 37,
    UUID_SST_UPPER: 1,
    UUID_SST_LOWER: -1,
    UUID_SST_NONE: 0,
    DAOS_ATTR_NAME_MAX: 511,
  },
  enums: [
    {
      name: 'daos_anchor_type_t',
      values: { DAOS_ANCHOR_TYPE_ZERO: 0, DAOS_ANCHOR_TYPE_HKEY: 1, DAOS_ANCHOR_TYPE_KEY: 2, DAOS_ANCHOR_TYPE_EOF: 3 },
    },
    { name: 'daos_eq_query_t', values: { DAOS_EQR_COMPLETED: 1, DAOS_EQR_WAITING: 2, DAOS_EQR_ALL: 3 } },
    { name: 'daos_ev_status_t', values: { DAOS_EVS_READY: 0, DAOS_EVS_RUNNING: 1, DAOS_EVS_COMPLETED: 2, DAOS_EVS_ABORTED: 3 } },
    {
      values: {
        DAOS_HTYPE_EQ: 1,
        DAOS_HTYPE_POOL: 3,
        DAOS_HTYPE_CO: 5,
        DAOS_HTYPE_OBJ: 7,
        DAOS_HTYPE_ARRAY: 9,
        DAOS_HTYPE_TX: 11,
        DAOS_HTYPE_KV: 13,
      },
    },
  ],
  typedefs: {
    daos_epoch_t: 'uint64_t',
    daos_event_t: 'struct daos_event',
    daos_key_t: 'd_iov_t',
    daos_off_t: 'uint64_t',
    daos_size_t: 'uint64_t',
  },
  structs: {
    daos_anchor_t: {
      size: 120,
      fields: {
        da_type: ['uint16_t', 0, 2],
        da_shard: ['uint16_t', 2, 2],
        da_flags: ['uint32_t', 4, 4],
        da_sub_anchors: ['uint64_t', 8, 8],
        da_buf: ['uint8_t [104]', 16, 104],
      },
    },
    daos_cont_info_t: {
      size: 48,
      fields: {
        ci_uuid: ['uuid_t', 0, 16],
        ci_lsnapshot: ['daos_epoch_t', 16, 8],
        ci_nhandles: ['uint32_t', 24, 4],
        ci_nsnapshots: ['uint32_t', 28, 4],
        ci_md_otime: ['uint64_t', 32, 8],
        ci_md_mtime: ['uint64_t', 40, 8],
      },
    },
    daos_epoch_range_t: { size: 16, fields: { epr_lo: ['daos_epoch_t', 0, 8], epr_hi: ['daos_epoch_t', 8, 8] } },
    daos_handle_t: { size: 8, fields: { cookie: ['uint64_t', 0, 8] } },
    daos_obj_id_t: { size: 16, fields: { lo: ['uint64_t', 0, 8], hi: ['uint64_t', 8, 8] } },
    'struct d_tgt_list': { size: 24, fields: { tl_ranks: ['d_rank_t *', 0, 8], tl_tgts: ['int32_t *', 8, 8], tl_nr: ['uint32_t', 16, 4] } },
    'struct daos_event': {
      size: 176,
      fields: { ev_error: ['int', 0, 4], ev_private: ['struct { uint64_t space[20]; }', 8, 160], ev_debug: ['uint64_t', 168, 8] },
    },
    'struct daos_rank_uri': { size: 16, fields: { dru_rank: ['uint32_t', 0, 4], dru_uri: ['char *', 8, 8] } },
    'struct daos_sys_info': {
      size: 4256,
      fields: {
        dsi_system_name: ['char [64]', 0, 64],
        dsi_fabric_provider: ['char [64]', 64, 64],
        dsi_agent_path: ['char [4096]', 128, 4096],
        dsi_nr_ranks: ['uint32_t', 4224, 4],
        dsi_ranks: ['struct daos_rank_uri *', 4232, 8],
        dsi_nr_ms_ranks: ['uint32_t', 4240, 4],
        dsi_ms_ranks: ['uint32_t *', 4248, 8],
      },
    },
  },
} as const satisfies Types;
