import { TASK_PROTOTYPES } from './tasks.js';

/** The functions that are written in C, below lib/: for each header, prototypes and their documentation. */
export const LOCAL: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'daos_security.h': {
    'ssize_t daos_acl_get_size(struct daos_acl *acl)': 'Bytes of a list with its entries.',
    'ssize_t daos_ace_get_size(struct daos_ace *ace)': 'Bytes of an entry with its principal.',
    'struct daos_acl *daos_acl_dup(struct daos_acl *acl)': 'A copy, or NULL.',
    'void daos_acl_free(struct daos_acl *acl)': 'Frees a list.',
    'void daos_ace_free(struct daos_ace *ace)': 'Frees an entry that is not part of a list.',
    'struct daos_ace *daos_acl_get_next_ace(struct daos_acl *acl, struct daos_ace *current_ace)':
      'The entry that follows `current_ace`, or the first for NULL; NULL after the last.',
    'const char *daos_ace_get_principal_str(struct daos_ace *ace)': 'The principal as the text of an entry has it.',
    'int daos_acl_get_ace_for_principal(struct daos_acl *acl, enum daos_acl_principal_type type, const char *principal, struct daos_ace **ace)':
      'Finds the entry of a principal; `principal` is needed for users and groups only. DER_NONEXIST if there is none.',
    'struct daos_ace *daos_ace_create(enum daos_acl_principal_type type, const char *principal_name)':
      'An entry without access types or permissions, or NULL. Only users and groups need a name.',
    'struct daos_acl *daos_acl_create(struct daos_ace **aces, uint16_t num_aces)': 'A list of copies of the entries, or NULL.',
    'int daos_acl_add_ace(struct daos_acl **acl, struct daos_ace *new_ace)':
      'Adds a copy of an entry, in place of that of the same principal. The list moves.',
    'int daos_acl_remove_ace(struct daos_acl **acl, enum daos_acl_principal_type type, const char *principal_name)':
      'DER_NONEXIST if the principal has no entry. The list moves.',
    'bool daos_ace_is_valid(struct daos_ace *ace)': 'Whether servers accept the entry.',
    'int daos_ace_from_str(const char *str, struct daos_ace **ace)': 'Parses text into a new entry.',
    'int daos_ace_to_str(struct daos_ace *ace, char *buf, size_t buf_len)': 'Formats an entry. DER_TRUNC if the text was cut.',
    'int daos_acl_to_stream(FILE *stream, struct daos_acl *acl, bool verbose)': 'Prints the entries as an ACL file has them.',
    'void daos_acl_dump(struct daos_acl *acl)': 'Prints a list and its entries to standard output, for debugging.',
    'void daos_ace_dump(struct daos_ace *ace, uint32_t tabs)':
      'Prints the fields of an entry, valid or not, to standard output, indented by `tabs` tabs.',
    'bool daos_acl_principal_is_valid(const char *name)': 'Whether it has the form NAME@ or NAME@DOMAIN.',
    'int daos_acl_principal_from_str(const char *principal_str, enum daos_acl_principal_type *type, char **name)':
      'Parses u:NAME@ and g:NAME@ into a new string, and OWNER@, GROUP@ and EVERYONE@ into NULL.',
    'int daos_acl_uid_to_principal(uid_t uid, char **name)': 'A new string. DER_NONEXIST if this host has no such user.',
    'int daos_acl_gid_to_principal(gid_t gid, char **name)': 'A new string. DER_NONEXIST if this host has no such group.',
    'int daos_acl_principal_to_uid(const char *principal, uid_t *uid)': 'DER_NONEXIST if this host has no such user.',
    'int daos_acl_principal_to_gid(const char *principal, gid_t *gid)': 'DER_NONEXIST if this host has no such group.',
  },
  'daos_event.h': {
    'int daos_event_init(daos_event_t *ev, daos_handle_t eqh, daos_event_t *parent)':
      'Prepares an event for a queue, for none (DAOS_HDL_INVAL), or as the child of another event.',
    'int daos_event_fini(daos_event_t *ev)': 'Finalizes an event and its children. DER_BUSY while one of them is running.',
    'daos_event_t *daos_event_next(daos_event_t *parent, daos_event_t *child)':
      'The child that follows `child`, or the first for NULL; NULL after the last.',
    'int daos_event_test(struct daos_event *ev, int64_t timeout, bool *flag)':
      'Waits for at most `timeout` microseconds. `flag` is set if the event has completed; it has then left its queue.',
    'int daos_event_register_comp_cb(struct daos_event *ev, daos_event_comp_cb_t cb, void *arg)':
      '`cb` runs once, just before the event completes, in a thread that waits. Its result replaces a result of 0.',
    'int daos_event_parent_barrier(struct daos_event *ev)':
      'Launches a parent without an operation of its own. It completes with its last child, and has the first error among them.',
    'int daos_event_abort(daos_event_t *ev)':
      'DER_NO_PERM unless the event is running. As in DAOS, its operation is not interrupted: wait for it as usual.',
    'int daos_eq_create(daos_handle_t *eqh)': 'Creates an event queue.',
    'int daos_eq_destroy(daos_handle_t eqh, int flags)':
      'DER_BUSY while it has events, unless DAOS_EQ_DESTROY_FORCE is given: that waits for those that run, which may write to buffers.',
    'int daos_eq_poll(daos_handle_t eqh, int wait_running, int64_t timeout, unsigned int nevents, daos_event_t **events)':
      'Takes up to `nevents` completed events and returns their number. Waits `timeout` microseconds; with `wait_running`, only while some run.',
    'int daos_eq_query(daos_handle_t eqh, daos_eq_query_t query, unsigned int nevents, daos_event_t **events)':
      'Counts the events in the given states. With `events`, lists up to `nevents` of them; they stay in the queue.',
  },
  ...TASK_PROTOTYPES,
  'daos.h': {
    'int daos_init(void)': 'Initializes the library. Calls nest: each needs its daos_fini.',
    'int daos_fini(void)': 'The last call waits for the operations in flight and closes the handles that this process has opened.',
    'int daos_reinit(void)':
      'Harmless after fork, where nothing needs it. After setuid, closes all handles so that the next call connects as the new user.',
    'void daos_while_waiting(pthread_t thread, daos_waiting_cb_t cb)':
      'Not in DAOS. `thread` runs `cb` every 250 ms while it waits in a call, so that an interpreter can handle signals. A later call replaces both; `cb` may be NULL.',
    'void daos_cancel_all(void)':
      "Not in DAOS. Cancels this process's calls and drops its handles, as its death would. Calls fail with DER_UNREACH until daos_fini and daos_init.",
  },
  'daos_obj_class.h': {
    'int daos_oclass_name2id(const char *name)': 'The ID of a class such as "SX" or "EC_4P2GX"; OC_UNKNOWN if there is none.',
    'int daos_oclass_id2name(daos_oclass_id_t oc_id, char *name)':
      'Writes the name of a class into MAX_OBJ_CLASS_NAME_LEN bytes. For an unknown ID it writes "UNKNOWN" and returns -1.',
    'int daos_oclass_nr(int opts)': 'The number of named classes.',
    'ssize_t daos_oclass_names_list(size_t size, char *str)':
      'Writes as much as fits of all names, each followed by ", ". Returns the length of all, or -1.',
  },
  'daos_prop.h': {
    'bool daos_prop_has_str(struct daos_prop_entry *entry)': "Whether the entry's value is dpe_str.",
    'bool daos_prop_has_ptr(struct daos_prop_entry *entry)': "Whether the entry's value is dpe_val_ptr.",
    'daos_prop_t *daos_prop_alloc(uint32_t entries_nr)':
      'A list of zeroed entries; NULL for more than DAOS_PROP_ENTRIES_MAX_NR. A query fills an empty list with all properties.',
    'void daos_prop_fini(daos_prop_t *prop)': 'Frees the entries and their values, but not the list itself.',
    'void daos_prop_free(daos_prop_t *prop)': 'Frees a list with its entries and their values.',
    'struct daos_prop_entry *daos_prop_entry_get(daos_prop_t *prop, uint32_t type)': 'The entry of a type, or NULL.',
    'int daos_prop_entry_set_str(struct daos_prop_entry *entry, const char *str, daos_size_t len)':
      "Replaces the entry's string with a copy of at most `len` bytes.",
    'int daos_prop_set_str(daos_prop_t *prop, uint32_t type, const char *str, daos_size_t len)':
      'As daos_prop_entry_set_str, for the entry of a type. DER_NONEXIST if the list has none.',
    'int daos_prop_entry_set_ptr(struct daos_prop_entry *entry, const void *ptr, daos_size_t size)':
      "Replaces the entry's ACL or root objects with a copy of `size` bytes.",
    'int daos_prop_set_ptr(daos_prop_t *prop, uint32_t type, const void *ptr, daos_size_t size)':
      'As daos_prop_entry_set_ptr, for the entry of a type. DER_NONEXIST if the list has none.',
    'int daos_prop_merge2(daos_prop_t *old_prop, daos_prop_t *new_prop, daos_prop_t **out_prop)':
      'A new list with copies of the entries of both; those of `new_prop` take precedence.',
    'daos_prop_t *daos_prop_merge(daos_prop_t *old_prop, daos_prop_t *new_prop)': 'As daos_prop_merge2; NULL on failure.',
    'bool daos_prop_has_byteval(struct daos_prop_entry *entry)': 'Always false: no property has such a value.',
    'int daos_prop_entry_dup_ptr(struct daos_prop_entry *dst, struct daos_prop_entry *src, size_t len)':
      'Points `dst` to a copy of `len` bytes of the value of `src`.',
    'int daos_prop_entry_dup_co_roots(struct daos_prop_entry *dst, struct daos_prop_entry *src)':
      'As daos_prop_entry_dup_ptr, for root objects.',
    'int daos_prop_entry_cmp_acl(struct daos_prop_entry *entry1, struct daos_prop_entry *entry2)': 'DER_MISMATCH if the ACLs differ.',
  },
  'daos_api.h': {
    'd_rank_list_t *daos_rank_list_parse(const char *str, const char *sep)':
      'A new list of the numbers between separators; NULL for other text.',
    'int daos_hlc2timespec(uint64_t hlc, struct timespec *ts)': 'The Unix time of an epoch.',
    'int daos_hlc2timestamp(uint64_t hlc, time_t *ts)': 'The Unix time of an epoch, in seconds.',
  },
  'daos_pool.h': {
    'int daos_pool_cont_filter_init(daos_pool_cont_filter_t *filter, uint32_t combine_func)': 'A filter without conditions.',
    'int daos_pool_cont_filter_add(daos_pool_cont_filter_t *filter, daos_pool_cont_filter_part_t *part)':
      'Adds a condition, which is not copied.',
    'void daos_pool_cont_filter_fini(daos_pool_cont_filter_t *filter)': 'Removes all conditions, without freeing them.',
  },
  'daos_mgmt.h': {
    'void daos_mgmt_put_sys_info(struct daos_sys_info *info)': 'Frees the result of daos_mgmt_get_sys_info.',
  },
  'daos_obj.h': {
    'int daos_oit_list_filter(daos_handle_t oh, daos_obj_id_t *oids, uint32_t *nr, daos_anchor_t *anchor, daos_oit_filter_cb *filter, daos_event_t *ev)':
      'One page of the IDs for which `filter` is positive; a negative result ends the call. It blocks even with an event.',
  },
  'daos/object.h': {
    'int daos_obj_layout_free(struct daos_obj_layout *layout)': 'Frees the result of daos_obj_layout_get, and returns 0.',
  },
  'daos/tests_lib.h': {
    'daos_obj_id_t dts_oid_gen(unsigned int seed)':
      'An ID for daos_obj_generate_oid. `lo` has the seed in its upper half, and in the lower a counter that begins at 1 in each process.',
  },
  'daos_array.h': {
    'int daos_array_read(daos_handle_t oh, daos_handle_t th, daos_array_iod_t *iod, d_sg_list_t *sgl, daos_event_t *ev)':
      'Reads ranges into buffers of exactly their size. Holes are left untouched; in a byte array, those below the end read as zeros.',
    'int daos_array_write(daos_handle_t oh, daos_handle_t th, daos_array_iod_t *iod, d_sg_list_t *sgl, daos_event_t *ev)':
      'Writes ranges. It is atomic across chunks only in a transaction.',
  },
  'daos_fs.h': {
    'int dfs_read(dfs_t *dfs, dfs_obj_t *obj, d_sg_list_t *sgl, daos_off_t off, daos_size_t *read_size, daos_event_t *ev)':
      'Reads from an offset. `read_size` is less than the size of the buffers only at the end of the file. Holes read as zeros.',
    'int dfs_readx(dfs_t *dfs, dfs_obj_t *obj, dfs_iod_t *iod, d_sg_list_t *sgl, daos_size_t *read_size, daos_event_t *ev)':
      'Reads several ranges into buffers of exactly their size.',
    'int dfs_write(dfs_t *dfs, dfs_obj_t *obj, d_sg_list_t *sgl, daos_off_t off, daos_event_t *ev)':
      'Writes all buffers at an offset. The data is durable once the call has completed.',
    'int dfs_writex(dfs_t *dfs, dfs_obj_t *obj, dfs_iod_t *iod, d_sg_list_t *sgl, daos_event_t *ev)':
      'Writes several ranges from buffers of exactly their size.',
    'int dfs_init(void)': 'Initializes libdfs and libdaos. Calls nest: each needs its dfs_fini.',
    'int dfs_fini(void)': 'Undoes one dfs_init; EINVAL if there is none left.',
    'int dfs_iterate(dfs_t *dfs, dfs_obj_t *obj, daos_anchor_t *anchor, uint32_t *nr, size_t size, dfs_filler_cb_t op, void *arg)':
      'Calls `op` for up to `nr` names and sets `nr` to their number. Stops with the first result other than 0. Any `size` is enough.',
  },
  'daos_fs_sys.h': {
    'int dfs_sys_read(dfs_sys_t *dfs_sys, dfs_obj_t *obj, void *buf, daos_off_t off, daos_size_t *size, daos_event_t *ev)':
      'As dfs_read, into one buffer. `size` is its capacity, and then the number of bytes read.',
    'int dfs_sys_write(dfs_sys_t *dfs_sys, dfs_obj_t *obj, const void *buf, daos_off_t off, daos_size_t *size, daos_event_t *ev)':
      'As dfs_write, from one buffer.',
    'int dfs_sys_opendir(dfs_sys_t *dfs_sys, const char *dir, int flags, DIR **dirp)':
      'Opens a directory for dfs_sys_readdir. The stream is not one of libc. `flags`: O_NOFOLLOW.',
    'int dfs_sys_readdir(dfs_sys_t *dfs_sys, DIR *dirp, struct dirent **dirent)':
      'The next entry, valid until the next call, or NULL at the end. Only d_name is set.',
    'int dfs_sys_closedir(DIR *dirp)': 'Closes a stream of dfs_sys_opendir.',
  },
  'daos_uns.h': {
    'int duns_set_sys_name(struct duns_attr_t *attr, const char *sys)': 'Sets da_sys to a copy of the name.',
    'void duns_destroy_attr(struct duns_attr_t *attr)': 'Frees da_sys and da_rel_path.',
  },
  'gurt/common.h': {
    'void *d_malloc(size_t size)': 'As malloc.',
    'void *d_calloc(size_t count, size_t size)': 'As calloc.',
    'void *d_realloc(void *ptr, size_t size)': 'As realloc.',
    'char *d_strndup(const char *s, size_t n)': 'As strndup.',
    'void d_free(void *ptr)': 'As free.',
    'int d_setenv(const char *name, const char *value, int overwrite)': 'As setenv.',
    'int d_getenv_bool(const char *name, bool *value)':
      'False if the variable is the number 0, else true. DER_NONEXIST, and `value` is unchanged, if it is not set.',
    'd_rank_list_t *d_rank_list_alloc(uint32_t size)': 'A list of the ranks 0 to `size` - 1, or NULL.',
    'void d_rank_list_free(d_rank_list_t *list)': 'Frees a list and its ranks.',
    'uint32_t d_hash_string_u32(const char *string, unsigned int len)': "Bernstein's djb2 hash.",
    'uint64_t d_hash_murmur64(const unsigned char *key, unsigned int key_len, unsigned int seed)': "Appleby's MurmurHash64A.",
    'int d_hlc2timespec(uint64_t hlc, struct timespec *ts)': 'The Unix time of an epoch.',
    'int d_errno2der(int number)': 'The negative DER code for an errno; DER_MISC if there is no closer one.',
  },
  'daos_errno.h': {
    'const char *d_errstr(int rc)': 'The name of a negative DER code, such as "DER_NONEXIST".',
    'const char *d_errdesc(int rc)': 'What a negative DER code means.',
    'int daos_der2errno(int rc)': 'The errno that libdfs reports for a negative DER code; EIO if there is no closer one.',
  },
  'gurt/hash.h': {
    'int d_hash_table_create_inplace(uint32_t feats, uint32_t bits, void *priv, d_hash_table_ops_t *hops, struct d_hash_table *table)':
      "Initializes a table of 2^`bits` buckets in the caller's memory. Of the callbacks, only hop_key_cmp is required.",
    'int d_hash_table_create(uint32_t feats, uint32_t bits, void *priv, d_hash_table_ops_t *hops, struct d_hash_table **table)':
      'As d_hash_table_create_inplace, in new memory.',
    'int d_hash_table_destroy_inplace(struct d_hash_table *table, bool force)':
      'DER_BUSY if the table has records, unless `force` is given: that deletes them.',
    'int d_hash_table_destroy(struct d_hash_table *table, bool force)': 'As d_hash_table_destroy_inplace, and frees the table.',
    'int d_hash_table_traverse(struct d_hash_table *table, d_hash_traverse_cb_t cb, void *arg)':
      'Calls `cb` for each record, with the table locked, until it returns other than 0. Returns that.',
    'd_list_t *d_hash_rec_first(struct d_hash_table *table)': 'Any record, without a new reference; NULL if the table is empty.',
    'd_list_t *d_hash_rec_find_insert(struct d_hash_table *table, const void *key, unsigned int ksize, d_list_t *link)':
      'The record of a key, with a new reference. Without one, inserts and returns `link`, which may be NULL.',
    'd_list_t *d_hash_rec_find(struct d_hash_table *table, const void *key, unsigned int ksize)':
      'The record of a key, with a new reference, or NULL.',
    'int d_hash_rec_insert(struct d_hash_table *table, const void *key, unsigned int ksize, d_list_t *link, bool exclusive)':
      'Inserts a record. With `exclusive`, DER_EXIST if the key has one.',
    'bool d_hash_rec_delete(struct d_hash_table *table, const void *key, unsigned int ksize)':
      "Removes the record of a key and drops the table's reference. False if there is none.",
    'bool d_hash_rec_delete_at(struct d_hash_table *table, d_list_t *link)': 'As d_hash_rec_delete, given the record.',
    'void d_hash_rec_addref(struct d_hash_table *table, d_list_t *link)': 'Takes a reference.',
    'void d_hash_rec_decref(struct d_hash_table *table, d_list_t *link)':
      'Drops a reference. With the last one, the record leaves the table and is freed.',
    'bool d_hash_rec_unlinked(d_list_t *link)': 'Whether the record has left its table.',
  },
  'gurt/dlog.h': {
    'void d_vlog(int flags, const char *fmt, va_list ap)': 'Writes a message to standard error if its priority is DLOG_WARN or higher.',
    'void d_log_sync(void)': 'Flushes the log.',
  },
  'gurt/fault_inject.h': {
    'bool d_should_fail(struct d_fault_attr_t *fault_attr)': 'Always false: faults are not injected into C code.',
  },
};
