/** Functions that are declared so that programs link, and that fail with DER_NOSYS or ENOSYS. The manual lists them. */
export const UNSUPPORTED: Readonly<Record<string, readonly string[]>> = {
  'daos_obj_class.h': [
    'int daos_obj_register_class(daos_handle_t a1, daos_oclass_id_t a2, struct daos_oclass_attr *a3, daos_event_t *ev)',
    'int daos_obj_query_class(daos_handle_t a1, daos_oclass_id_t a2, struct daos_oclass_attr *a3, daos_event_t *ev)',
    'int daos_obj_list_class(daos_handle_t a1, struct daos_oclass_list *a2, daos_anchor_t *a3, daos_event_t *ev)',
  ],
  'daos_prop.h': [
    'int daos_prop_set_byteval(daos_prop_t *a1, uint32_t a2, const void *a3, size_t a4)',
    'int daos_prop_entry_set_byteval(struct daos_prop_entry *a1, const void *a2, size_t a3)',
    'int daos_prop_entry_dup_byteval(struct daos_prop_entry *a1, struct daos_prop_entry *a2)',
  ],
  'daos_obj.h': ['int daos_obj_query(daos_handle_t a1, struct daos_obj_attr *a2, d_rank_list_t *a3, daos_event_t *ev)'],
  'daos_array.h': ['int daos_array_update_chunk_size(daos_handle_t a1, daos_size_t a2)'],
  'daos_cont.h': ['int daos_cont_subscribe(daos_handle_t a1, daos_epoch_t *a2, daos_event_t *ev)'],
  'daos_mgmt.h': [
    'int daos_pool_stop_svc(daos_handle_t a1, daos_event_t *ev)',
    'int daos_mgmt_get_bs_state(const char *a1, unsigned char *a2, int *a3, daos_event_t *ev)',
  ],
  'daos_fs.h': [
    'int dfs_update_parent(dfs_obj_t *a1, dfs_obj_t *a2, const char *a3)',
    'int dfs_cont_scan(daos_handle_t a1, const char *a2, uint64_t a3, const char *a4)',
  ],
};
