import type { Types } from '../table.js';

/** The arguments of tasks for pools, containers and transactions. */
export const CONTAINER_TASKS = {
  daos_pool_connect_t: {
    size: 56,
    fields: {
      uuid: ['uuid_t', 0, 16],
      grp: ['const char *', 16, 8],
      flags: ['unsigned int', 24, 4],
      poh: ['daos_handle_t *', 32, 8],
      info: ['daos_pool_info_t *', 40, 8],
      pool: ['const char *', 48, 8],
    },
  },
  daos_pool_disconnect_t: { size: 8, fields: { poh: ['daos_handle_t', 0, 8] } },
  daos_pool_query_t: {
    size: 32,
    fields: {
      poh: ['daos_handle_t', 0, 8],
      ranks: ['d_rank_list_t **', 8, 8],
      info: ['daos_pool_info_t *', 16, 8],
      prop: ['daos_prop_t *', 24, 8],
    },
  },
  daos_pool_query_target_t: {
    size: 24,
    fields: { poh: ['daos_handle_t', 0, 8], tgt_idx: ['uint32_t', 8, 4], rank: ['d_rank_t', 12, 4], info: ['daos_target_info_t *', 16, 8] },
  },
  daos_pool_list_attr_t: { size: 24, fields: { poh: ['daos_handle_t', 0, 8], buf: ['char *', 8, 8], size: ['size_t *', 16, 8] } },
  daos_pool_get_attr_t: {
    size: 40,
    fields: {
      poh: ['daos_handle_t', 0, 8],
      n: ['int', 8, 4],
      names: ['const char *const *', 16, 8],
      values: ['void *const *', 24, 8],
      sizes: ['size_t *', 32, 8],
    },
  },
  daos_pool_set_attr_t: {
    size: 40,
    fields: {
      poh: ['daos_handle_t', 0, 8],
      n: ['int', 8, 4],
      names: ['const char *const *', 16, 8],
      values: ['const void *const *', 24, 8],
      sizes: ['const size_t *', 32, 8],
    },
  },
  daos_pool_del_attr_t: { size: 24, fields: { poh: ['daos_handle_t', 0, 8], n: ['int', 8, 4], names: ['const char *const *', 16, 8] } },
  daos_pool_list_cont_t: {
    size: 24,
    fields: { poh: ['daos_handle_t', 0, 8], ncont: ['daos_size_t *', 8, 8], cont_buf: ['struct daos_pool_cont_info *', 16, 8] },
  },
  daos_cont_create_t: {
    size: 40,
    fields: { poh: ['daos_handle_t', 0, 8], uuid: ['uuid_t', 8, 16], prop: ['daos_prop_t *', 24, 8], cuuid: ['uuid_t *', 32, 8] },
  },
  daos_cont_open_t: {
    size: 56,
    fields: {
      poh: ['daos_handle_t', 0, 8],
      uuid: ['uuid_t', 8, 16],
      flags: ['unsigned int', 24, 4],
      coh: ['daos_handle_t *', 32, 8],
      info: ['daos_cont_info_t *', 40, 8],
      cont: ['const char *', 48, 8],
    },
  },
  daos_cont_close_t: { size: 8, fields: { coh: ['daos_handle_t', 0, 8] } },
  daos_cont_destroy_t: {
    size: 40,
    fields: { poh: ['daos_handle_t', 0, 8], uuid: ['uuid_t', 8, 16], force: ['int', 24, 4], cont: ['const char *', 32, 8] },
  },
  daos_cont_query_t: {
    size: 24,
    fields: { coh: ['daos_handle_t', 0, 8], info: ['daos_cont_info_t *', 8, 8], prop: ['daos_prop_t *', 16, 8] },
  },
  daos_cont_set_prop_t: { size: 16, fields: { coh: ['daos_handle_t', 0, 8], prop: ['daos_prop_t *', 8, 8] } },
  daos_cont_update_acl_t: { size: 16, fields: { coh: ['daos_handle_t', 0, 8], acl: ['struct daos_acl *', 8, 8] } },
  daos_cont_delete_acl_t: { size: 24, fields: { coh: ['daos_handle_t', 0, 8], type: ['uint8_t', 8, 1], name: ['d_string_t', 16, 8] } },
  daos_cont_aggregate_t: { size: 16, fields: { coh: ['daos_handle_t', 0, 8], epoch: ['daos_epoch_t', 8, 8] } },
  daos_cont_rollback_t: { size: 16, fields: { coh: ['daos_handle_t', 0, 8], epoch: ['daos_epoch_t', 8, 8] } },
  daos_cont_list_attr_t: { size: 24, fields: { coh: ['daos_handle_t', 0, 8], buf: ['char *', 8, 8], size: ['size_t *', 16, 8] } },
  daos_cont_get_attr_t: {
    size: 40,
    fields: {
      coh: ['daos_handle_t', 0, 8],
      n: ['int', 8, 4],
      names: ['const char *const *', 16, 8],
      values: ['void *const *', 24, 8],
      sizes: ['size_t *', 32, 8],
    },
  },
  daos_cont_set_attr_t: {
    size: 40,
    fields: {
      coh: ['daos_handle_t', 0, 8],
      n: ['int', 8, 4],
      names: ['const char *const *', 16, 8],
      values: ['const void *const *', 24, 8],
      sizes: ['const size_t *', 32, 8],
    },
  },
  daos_cont_del_attr_t: { size: 24, fields: { coh: ['daos_handle_t', 0, 8], n: ['int', 8, 4], names: ['const char *const *', 16, 8] } },
  daos_cont_alloc_oids_t: {
    size: 24,
    fields: { coh: ['daos_handle_t', 0, 8], num_oids: ['daos_size_t', 8, 8], oid: ['uint64_t *', 16, 8] },
  },
  daos_cont_list_snap_t: {
    size: 40,
    fields: {
      coh: ['daos_handle_t', 0, 8],
      nr: ['int *', 8, 8],
      epochs: ['daos_epoch_t *', 16, 8],
      names: ['char **', 24, 8],
      anchor: ['daos_anchor_t *', 32, 8],
    },
  },
  daos_cont_create_snap_t: {
    size: 32,
    fields: { coh: ['daos_handle_t', 0, 8], opts: ['unsigned int', 8, 4], epoch: ['daos_epoch_t *', 16, 8], name: ['char *', 24, 8] },
  },
  daos_cont_destroy_snap_t: { size: 24, fields: { coh: ['daos_handle_t', 0, 8], epr: ['daos_epoch_range_t', 8, 16] } },
  daos_cont_snap_oit_create_t: {
    size: 24,
    fields: { coh: ['daos_handle_t', 0, 8], epoch: ['daos_epoch_t', 8, 8], name: ['char *', 16, 8] },
  },
  daos_tx_open_t: { size: 24, fields: { coh: ['daos_handle_t', 0, 8], th: ['daos_handle_t *', 8, 8], flags: ['uint64_t', 16, 8] } },
  daos_tx_commit_t: { size: 16, fields: { th: ['daos_handle_t', 0, 8], flags: ['uint32_t', 8, 4] } },
  daos_tx_abort_t: { size: 8, fields: { th: ['daos_handle_t', 0, 8] } },
  daos_tx_open_snap_t: {
    size: 24,
    fields: { coh: ['daos_handle_t', 0, 8], epoch: ['daos_epoch_t', 8, 8], th: ['daos_handle_t *', 16, 8] },
  },
  daos_tx_close_t: { size: 8, fields: { th: ['daos_handle_t', 0, 8] } },
  daos_tx_restart_t: { size: 8, fields: { th: ['daos_handle_t', 0, 8] } },
} as const satisfies Types['structs'];
