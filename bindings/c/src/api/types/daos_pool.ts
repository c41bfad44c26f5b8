import type { Types } from '../table.js';

export const DAOS_POOL = {
  constants: {
    DAOS_POOL_CONT_FILTER_MAX_NPARTS: 8,
  },
  enums: [
    {
      name: 'daos_target_state_t',
      values: {
        DAOS_TS_UNKNOWN: 0,
        DAOS_TS_DOWN_OUT: 1,
        DAOS_TS_DOWN: 2,
        DAOS_TS_UP: 3,
        DAOS_TS_UP_IN: 4,
        DAOS_TS_NEW: 5,
        DAOS_TS_DRAIN: 6,
      },
    },
    { name: 'enum daos_media_type_t', values: { DAOS_MEDIA_SCM: 0, DAOS_MEDIA_NVME: 1, DAOS_MEDIA_MAX: 2 } },
    { name: 'enum daos_rebuild_state_t', values: { DRS_IN_PROGRESS: 0, DRS_NOT_STARTED: 1, DRS_COMPLETED: 2 } },
    { name: 'enum daos_rebuild_status_flag', values: { DAOS_RSF_DEGRADED: 1 } },
    {
      name: 'enum daos_pool_info_bit',
      values: {
        DPI_SPACE: 1,
        DPI_REBUILD_STATUS: 2,
        DPI_ENGINES_ENABLED: 4,
        DPI_ENGINES_DISABLED: 8,
        DPI_ENGINES_DEAD: 16,
        DPI_REBUILD_MAX_LAYOUT_VER: 32,
        DPI_SELF_HEAL_POLICY: 64,
        DPI_ALL: -1,
      },
    },
    {
      name: 'enum daos_pool_cont_filter_func',
      values: { PCF_FUNC_EQ: 0, PCF_FUNC_NE: 1, PCF_FUNC_LT: 2, PCF_FUNC_LE: 3, PCF_FUNC_GT: 4, PCF_FUNC_GE: 5, PCF_FUNC_MAX: 6 },
    },
    {
      name: 'enum daos_pool_cont_filter_key',
      values: { PCF_KEY_MD_OTIME: 0, PCF_KEY_MD_MTIME: 1, PCF_KEY_NUM_SNAPSHOTS: 2, PCF_KEY_NUM_HANDLES: 3, PCF_KEY_MAX: 4 },
    },
    { name: 'enum daos_pool_cont_filter_combine', values: { PCF_COMBINE_LOGICAL_AND: 0, PCF_COMBINE_LOGICAL_OR: 1 } },
  ],
  typedefs: {
    daos_pool_cont_filter_part_t: 'struct daos_pool_cont_filter_part',
    daos_pool_cont_filter_t: 'struct daos_pool_cont_filter',
  },
  structs: {
    'struct daos_space': { size: 32, fields: { s_total: ['uint64_t [2]', 0, 16], s_free: ['uint64_t [2]', 16, 16] } },
    'struct daos_pool_space': {
      size: 88,
      fields: {
        ps_space: ['struct daos_space', 0, 32],
        ps_free_min: ['uint64_t [2]', 32, 16],
        ps_free_max: ['uint64_t [2]', 48, 16],
        ps_free_mean: ['uint64_t [2]', 64, 16],
        ps_ntargets: ['uint32_t', 80, 4],
        ps_padding: ['uint32_t', 84, 4],
      },
    },
    'struct daos_rebuild_status': {
      size: 56,
      fields: {
        rs_version: ['uint32_t', 0, 4],
        rs_seconds: ['uint32_t', 4, 4],
        rs_errno: ['int32_t', 8, 4],
        rs_state: ['int32_t', 12, 4],
        rs_done: ['int32_t', 12, 4],
        rs_max_supported_layout_ver: ['uint16_t', 16, 2],
        rs_flags: ['uint8_t', 18, 1],
        rs_reserved_: ['uint8_t', 19, 1],
        rs_fail_rank: ['int32_t', 20, 4],
        rs_toberb_obj_nr: ['uint64_t', 24, 8],
        rs_obj_nr: ['uint64_t', 32, 8],
        rs_rec_nr: ['uint64_t', 40, 8],
        rs_size: ['uint64_t', 48, 8],
      },
    },
    daos_pool_info_t: {
      size: 192,
      fields: {
        pi_uuid: ['uuid_t', 0, 16],
        pi_ntargets: ['uint32_t', 16, 4],
        pi_nnodes: ['uint32_t', 20, 4],
        pi_ndisabled: ['uint32_t', 24, 4],
        pi_map_ver: ['uint32_t', 28, 4],
        pi_leader: ['uint32_t', 32, 4],
        pi_bits: ['uint64_t', 40, 8],
        pi_space: ['struct daos_pool_space', 48, 88],
        pi_rebuild_st: ['struct daos_rebuild_status', 136, 56],
      },
    },
    daos_target_perf_t: { size: 4, fields: { foo: ['int', 0, 4] } },
    daos_target_info_t: {
      size: 48,
      fields: {
        ta_padding: ['uint32_t', 0, 4],
        ta_state: ['daos_target_state_t', 4, 4],
        ta_perf: ['daos_target_perf_t', 8, 4],
        ta_space: ['struct daos_space', 16, 32],
      },
    },
    'struct daos_pool_cont_filter': {
      size: 16,
      fields: {
        pcf_combine_func: ['uint32_t', 0, 4],
        pcf_nparts: ['uint32_t', 4, 4],
        pcf_parts: ['struct daos_pool_cont_filter_part **', 8, 8],
      },
    },
    'struct daos_pool_cont_filter_part': {
      size: 16,
      fields: {
        pcfp_func: ['uint32_t', 0, 4],
        pcfp_key: ['uint32_t', 4, 4],
        pcfp_val64: ['uint64_t', 8, 8],
        pcfp_valstr: ['d_string_t', 8, 8],
      },
    },
    'struct daos_pool_cont_info': { size: 144, fields: { pci_uuid: ['uuid_t', 0, 16], pci_label: ['char [128]', 16, 128] } },
    'struct daos_pool_cont_info2': {
      size: 208,
      fields: {
        pci_id: ['struct daos_pool_cont_info', 0, 144],
        pci_cinfo: ['daos_cont_info_t', 144, 48],
        pci_reserved: ['void *[2]', 192, 16],
      },
    },
  },
} as const satisfies Types;
