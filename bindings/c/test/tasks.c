/* Operations as tasks. */
#include <daos_task.h>

#include "check.h"

static tse_sched_t sched;

static tse_task_t *
new_task(daos_opc_t opcode, tse_task_t *dependency, const void *args, size_t size)
{
	tse_task_t *task;

	OK(daos_task_create(opcode, &sched, dependency != NULL, dependency ? &dependency : NULL, &task));
	memcpy(daos_task_get_args(task), args, size);
	return task;
}

#define TASK(opcode, dependency, type, ...) new_task(DAOS_OPC_##opcode, dependency, &(type){__VA_ARGS__}, sizeof(type))
#define RUN(opcode, type, ...)              run(TASK(opcode, NULL, type, __VA_ARGS__))

static int
run(tse_task_t *task)
{
	int rc;

	tse_task_addref(task);
	OK(tse_task_schedule(task, false));
	OK(daos_progress(&sched, DAOS_EQ_WAIT, &(bool){false}));
	rc = task->dt_result;
	tse_task_decref(task);
	return rc;
}

static int
use_handle(tse_task_t *task, void *unused)
{
	((daos_obj_rw_t *)daos_task_get_args(task))->oh = *(daos_handle_t *)daos_task_get_priv(task);
	return 0;
}

static void
container_gets_the_chosen_uuid_or_a_new_one(void)
{
	uuid_t           chosen = {0x12, [6] = 0x40, [8] = 0x80, [15] = 0x34}, created = {0};
	const char      *name   = "12000000-0000-4000-8000-000000000034";
	tse_task_t      *clear  = TASK(CONT_DESTROY, NULL, daos_cont_destroy_t, .poh = poh, .cont = name);
	tse_task_t      *task   = TASK(CONT_CREATE, clear, daos_cont_create_t, .poh = poh);
	daos_handle_t    handle;
	daos_cont_info_t info;

	memcpy(((daos_cont_create_t *)daos_task_get_args(task))->uuid, chosen, sizeof(chosen));
	EQUAL(run(clear), -DER_NONEXIST);
	OK(run(task));
	OK(RUN(CONT_OPEN, daos_cont_open_t, .poh = poh, .cont = name, .flags = DAOS_COO_RO, .coh = &handle, .info = &info));
	OK(memcmp(info.ci_uuid, chosen, sizeof(chosen)));
	EQUAL(RUN(CONT_DESTROY, daos_cont_destroy_t, .poh = poh, .cont = name), -DER_BUSY);
	OK(RUN(CONT_CLOSE, daos_cont_close_t, handle));
	OK(RUN(CONT_DESTROY, daos_cont_destroy_t, .poh = poh, .cont = name));
	OK(RUN(CONT_CREATE, daos_cont_create_t, .poh = poh, .cuuid = &created));
	HOLDS(memcmp(created, (uuid_t){0}, sizeof(created)) != 0);
}

static void
chain_passes_a_handle_on(void)
{
	uint64_t      number = 7, highest = 0;
	daos_key_t    dkey = {&number, sizeof(number), sizeof(number)};
	daos_iod_t    iod  = {.iod_name = KEY("a"), .iod_type = DAOS_IOD_SINGLE, .iod_size = 5, .iod_nr = 1};
	char          value[5];
	daos_handle_t oh;
	daos_epoch_t  epoch  = 0;
	daos_anchor_t anchor = DAOS_ANCHOR_INIT;
	uint32_t      count  = 2;
	tse_task_t   *open   = TASK(OBJ_OPEN, NULL, daos_obj_open_t, coh, new_oid(DAOS_OT_DKEY_UINT64), DAOS_OO_RW, &oh);
	tse_task_t   *update = TASK(OBJ_UPDATE, open, daos_obj_update_t, .dkey = &dkey, .nr = 1, .iods = &iod, .sgls = SGL("text", 5));
	tse_task_t   *fetch  = TASK(OBJ_FETCH, update, daos_obj_fetch_t, .dkey = &dkey, .nr = 1, .iods = &iod, .sgls = SGL(value, 5));

	for (tse_task_t **task = (tse_task_t *[]){fetch, update, NULL}; *task != NULL; task++) {
		daos_task_set_priv(*task, &oh);
		OK(tse_task_register_cbs(*task, use_handle, NULL, 0, NULL, NULL, 0));
		OK(tse_task_schedule(*task, false));
	}
	OK(run(open));
	OK(strcmp(value, "text"));

	OK(RUN(OBJ_QUERY_KEY, daos_obj_query_key_t, .oh = oh, .dkey = &(daos_key_t){&highest, 8, 8}, .flags = DAOS_GET_DKEY | DAOS_GET_MAX,
	       .max_epoch = &epoch));
	HOLDS(highest == 7 && epoch > 0);
	OK(RUN(OBJ_LIST_AKEY, daos_obj_list_akey_t, .oh = oh, .dkey = &dkey, .nr = &count, .kds = (daos_key_desc_t[2]){0},
	       .sgl = SGL(value, 5), .akey_anchor = &anchor));
	HOLDS(count == 1 && value[0] == 'a' && daos_anchor_is_eof(&anchor));
	OK(RUN(OBJ_PUNCH_DKEYS, daos_obj_punch_t, .oh = oh, .dkey = &dkey));
	EQUAL(RUN(OBJ_PUNCH_DKEYS, daos_obj_punch_t, .oh = oh, .dkey = &dkey, .flags = DAOS_COND_PUNCH), -DER_NONEXIST);
	EQUAL(RUN(OBJ_FETCH, daos_obj_fetch_t, .oh = oh), -DER_INVAL);
	OK(RUN(OBJ_CLOSE, daos_obj_close_t, oh));
	EQUAL(RUN(OBJ_CLOSE, daos_obj_close_t, oh), -DER_NO_HDL);
}

static void
transaction_is_aborted_or_committed(void)
{
	daos_handle_t kv, th;
	daos_anchor_t anchor = DAOS_ANCHOR_INIT;
	daos_epoch_t  snapshot;
	uint32_t      count = 4;
	char          keys[8];

	OK(RUN(KV_OPEN, daos_kv_open_t, coh, new_oid(DAOS_OT_KV_HASHED), DAOS_OO_RW, &kv));
	OK(RUN(TX_OPEN, daos_tx_open_t, coh, &th));
	OK(RUN(KV_PUT, daos_kv_put_t, kv, th, 0, "a", 1, "1"));
	OK(RUN(TX_ABORT, daos_tx_abort_t, th));
	OK(RUN(TX_CLOSE, daos_tx_close_t, th));
	OK(RUN(TX_OPEN, daos_tx_open_t, coh, &th));
	OK(RUN(KV_PUT, daos_kv_put_t, kv, th, 0, "b", 1, "2"));
	OK(RUN(TX_COMMIT, daos_tx_commit_t, th));
	OK(RUN(TX_CLOSE, daos_tx_close_t, th));
	OK(RUN(CONT_CREATE_SNAP, daos_cont_create_snap_t, coh, DAOS_SNAP_OPT_CR, &snapshot));
	OK(RUN(KV_REMOVE, daos_kv_remove_t, kv, DAOS_TX_NONE, DAOS_COND_KEY_REMOVE, "b"));
	OK(RUN(TX_OPEN_SNAP, daos_tx_open_snap_t, coh, snapshot, &th));
	OK(RUN(KV_LIST, daos_kv_list_t, kv, th, &count, (daos_key_desc_t[4]){0}, SGL(keys, sizeof(keys)), &anchor));
	HOLDS(count == 1 && keys[0] == 'b');
	OK(RUN(CONT_DESTROY_SNAP, daos_cont_destroy_snap_t, coh, {snapshot, snapshot}));
	OK(RUN(KV_CLOSE, daos_kv_close_t, kv));
}

static void
array_keeps_its_sizes_and_cells(void)
{
	daos_obj_id_t    oid = new_oid(DAOS_OT_ARRAY);
	daos_array_iod_t iod = {.arr_nr = 1, .arr_rgs = &(daos_range_t){.rg_idx = 3, .rg_len = 2}};
	daos_size_t      cell_size, chunk_size, size;
	daos_handle_t    oh;
	char             cells[4];

	OK(RUN(ARRAY_CREATE, daos_array_create_t, .coh = coh, .oid = oid, .cell_size = 2, .chunk_size = 4, .oh = &oh));
	OK(RUN(ARRAY_WRITE, daos_array_io_t, .oh = oh, .iod = &iod, .sgl = SGL("abc", 4)));
	OK(RUN(ARRAY_CLOSE, daos_array_close_t, oh));
	OK(RUN(ARRAY_OPEN, daos_array_open_t, coh, oid, DAOS_TX_NONE, DAOS_OO_RW, false, &cell_size, &chunk_size, &oh));
	OK(RUN(ARRAY_READ, daos_array_io_t, .oh = oh, .iod = &iod, .sgl = SGL(cells, 4)));
	OK(RUN(ARRAY_SET_SIZE, daos_array_set_size_t, .oh = oh, .size = 9));
	OK(RUN(ARRAY_GET_SIZE, daos_array_get_size_t, .oh = oh, .size = &size));
	HOLDS(cell_size == 2 && chunk_size == 4 && size == 9 && strcmp(cells, "abc") == 0);
	EQUAL(RUN(ARRAY_OPEN, daos_array_open_t, .coh = coh, .oid = oid, .open_with_attr = true, .oh = &oh), -DER_INVAL);
}

/* Pools and containers have the same four tasks, with the handle as the first argument. */
#define ATTRIBUTES_COME_AND_GO(OWNER, owner, handle)                                                                                 \
	do {                                                                                                                         \
		const char *names[] = {"of_task"};                                                                                   \
		char        value[4], list[1024];                                                                                    \
		size_t      size = sizeof(value), list_size = sizeof(list);                                                          \
                                                                                                                                     \
		OK(RUN(OWNER##_SET_ATTR, daos_##owner##_set_attr_t, handle, 1, names, (const void *[]){"ab"}, (size_t[]){3}));       \
		OK(RUN(OWNER##_GET_ATTR, daos_##owner##_get_attr_t, handle, 1, names, (void *[]){value}, &size));                    \
		OK(RUN(OWNER##_LIST_ATTR, daos_##owner##_list_attr_t, handle, list, &list_size));                                    \
		HOLDS(size == 3 && strcmp(value, "ab") == 0 && memmem(list, list_size, "of_task", 8) != NULL);                       \
		OK(RUN(OWNER##_DEL_ATTR, daos_##owner##_del_attr_t, handle, 1, names));                                              \
		EQUAL(RUN(OWNER##_GET_ATTR, daos_##owner##_get_attr_t, handle, 1, names, (void *[]){value}, &size), -DER_NONEXIST);  \
	} while (0)

static void
pool_is_connected_and_queried(void)
{
	daos_pool_info_t   connected = {0}, queried = {0};
	daos_target_info_t target    = {0};
	daos_size_t        count     = 0;
	daos_handle_t      pool;

	OK(RUN(POOL_CONNECT, daos_pool_connect_t, .pool = pool_label, .flags = DAOS_PC_RW, .poh = &pool, .info = &connected));
	OK(RUN(POOL_QUERY, daos_pool_query_t, .poh = pool, .info = &queried));
	HOLDS(queried.pi_ntargets > 0 && memcmp(connected.pi_uuid, queried.pi_uuid, sizeof(uuid_t)) == 0);
	OK(RUN(POOL_QUERY_INFO, daos_pool_query_target_t, .poh = pool, .info = &target));
	EQUAL(target.ta_state, DAOS_TS_UP_IN);
	OK(RUN(POOL_LIST_CONT, daos_pool_list_cont_t, .poh = pool, .ncont = &count));
	HOLDS(count > 0);
	ATTRIBUTES_COME_AND_GO(POOL, pool, pool);
	OK(RUN(POOL_DISCONNECT, daos_pool_disconnect_t, pool));
	EQUAL(RUN(POOL_QUERY, daos_pool_query_t, .poh = pool, .info = &queried), -DER_NO_HDL);
}

static bool
has_entry_of_guest(void)
{
	daos_prop_t     *prop = daos_prop_alloc(1);
	struct daos_ace *entry;
	int              rc;

	prop->dpp_entries[0].dpe_type = DAOS_PROP_CO_ACL;
	OK(RUN(CONT_QUERY, daos_cont_query_t, .coh = coh, .prop = prop));
	rc = daos_acl_get_ace_for_principal(prop->dpp_entries[0].dpe_val_ptr, DAOS_ACL_USER, "guest@", &entry);
	daos_prop_free(prop);
	return rc == 0;
}

static void
container_metadata_changes(void)
{
	struct daos_prop_entry label = {.dpe_type = DAOS_PROP_CO_LABEL, .dpe_str = "renamed_by_task"};
	struct daos_ace       *entry;
	struct daos_acl       *acl;
	daos_handle_t          renamed;
	uint64_t               first, second;

	ATTRIBUTES_COME_AND_GO(CONT, cont, coh);
	OK(RUN(CONT_SET_PROP, daos_cont_set_prop_t, coh, &(daos_prop_t){.dpp_nr = 1, .dpp_entries = &label}));
	OK(daos_cont_open(poh, label.dpe_str, DAOS_COO_RO, &renamed, NULL, NULL));

	OK(daos_ace_from_str("A::guest@:r", &entry));
	acl = daos_acl_create(&entry, 1);
	OK(RUN(CONT_UPDATE_ACL, daos_cont_update_acl_t, coh, acl));
	HOLDS(has_entry_of_guest());
	OK(RUN(CONT_DELETE_ACL, daos_cont_delete_acl_t, coh, DAOS_ACL_USER, "guest@"));
	HOLDS(!has_entry_of_guest());
	daos_acl_free(acl);
	daos_ace_free(entry);

	OK(RUN(CONT_ALLOC_OIDS, daos_cont_alloc_oids_t, coh, 10, &first));
	OK(RUN(CONT_ALLOC_OIDS, daos_cont_alloc_oids_t, coh, 1, &second));
	HOLDS(second >= first + 10);
}

static void
snapshot_is_listed_and_indexed(void)
{
	daos_epoch_t  snapshot, listed[2];
	daos_handle_t oit;
	int           count = ARRAY_SIZE(listed);

	OK(RUN(CONT_CREATE_SNAP, daos_cont_create_snap_t, coh, DAOS_SNAP_OPT_CR, &snapshot));
	OK(RUN(CONT_LIST_SNAP, daos_cont_list_snap_t, coh, &count, listed, NULL, &(daos_anchor_t){0}));
	HOLDS(count == 1 && listed[0] == snapshot);
	OK(RUN(CONT_SNAP_OIT_CREATE, daos_cont_snap_oit_create_t, coh, snapshot));
	OK(daos_oit_open(coh, snapshot, &oit, NULL));
	OK(daos_oit_close(oit, NULL));
	OK(RUN(CONT_AGGREGATE, daos_cont_aggregate_t, coh, snapshot));
	OK(RUN(CONT_ROLLBACK, daos_cont_rollback_t, coh, snapshot));
	EQUAL(RUN(CONT_ROLLBACK, daos_cont_rollback_t, coh, snapshot + 1), -DER_NONEXIST);
}

static uint32_t
count_dkeys(daos_handle_t oh, daos_anchor_t anchor)
{
	uint32_t count = 4;
	char     keys[16];

	OK(RUN(OBJ_LIST_DKEY, daos_obj_list_dkey_t, .oh = oh, .nr = &count, .kds = (daos_key_desc_t[4]){0}, .sgl = SGL(keys, sizeof(keys)),
	       .dkey_anchor = &anchor));
	return count;
}

static void
object_is_listed_and_punched(void)
{
	daos_iod_t    iod    = {.iod_name = KEY("a"), .iod_type = DAOS_IOD_ARRAY, .iod_size = 2, .iod_nr = 1, .iod_recxs = &(daos_recx_t){5, 2}};
	daos_obj_id_t oid    = {.lo = new_oid(DAOS_OT_MULTI_LEXICAL).lo};
	daos_anchor_t anchor = DAOS_ANCHOR_INIT;
	daos_recx_t   extents[2];
	daos_size_t   size;
	uint32_t      count = ARRAY_SIZE(extents);
	daos_handle_t oh;

	OK(daos_obj_generate_oid(coh, &oid, DAOS_OT_MULTI_LEXICAL, OC_S1, 0, 0));
	OK(daos_obj_open(coh, oid, DAOS_OO_RW, &oh, NULL));
	for (const char **dkey = (const char *[]){"x", "y", "z", NULL}; *dkey != NULL; dkey++)
		OK(daos_obj_update(oh, DAOS_TX_NONE, 0, &KEY(*dkey), 1, &iod, SGL("abc", 4), NULL));
	OK(RUN(OBJ_LIST_RECX, daos_obj_list_recx_t, .oh = oh, .dkey = &KEY("x"), .akey = &KEY("a"), .size = &size, .nr = &count, .recxs = extents,
	       .eprs = (daos_epoch_range_t[2]){0}, .anchor = &(daos_anchor_t){0}, .incr_order = true));
	HOLDS(count == 1 && size == 2 && extents[0].rx_idx == 5 && extents[0].rx_nr == 2);
	EQUAL(count_dkeys(oh, anchor), 3);
	OK(RUN(OBJ_KEY2ANCHOR, daos_obj_key2anchor_t, .oh = oh, .dkey = &KEY("y"), .anchor = &anchor));
	EQUAL(count_dkeys(oh, anchor), 2);

	OK(RUN(OBJ_PUNCH_AKEYS, daos_obj_punch_t, .oh = oh, .dkey = &KEY("x"), .akeys = &KEY("a"), .akey_nr = 1));
	EQUAL(daos_obj_punch_akeys(oh, DAOS_TX_NONE, DAOS_COND_PUNCH, &KEY("x"), 1, &KEY("a"), NULL), -DER_NONEXIST);
	OK(RUN(OBJ_PUNCH, daos_obj_punch_t, .oh = oh));
	EQUAL(count_dkeys(oh, (daos_anchor_t){0}), 0);
}

static void
restart_and_destruction_discard_data(void)
{
	daos_obj_id_t      oid = new_oid(DAOS_OT_ARRAY);
	daos_array_iod_t   iod = {.arr_nr = 1, .arr_rgs = &(daos_range_t){.rg_len = 3}};
	daos_array_stbuf_t attributes;
	daos_handle_t      array, th, kv = new_kv();
	daos_size_t        size = 0;
	char               cells[3] = "";

	OK(daos_array_create(coh, oid, DAOS_TX_NONE, 1, 16, &array, NULL));
	OK(daos_array_write(array, DAOS_TX_NONE, &iod, SGL("abc", 3), NULL));
	OK(RUN(ARRAY_PUNCH, daos_array_io_t, .oh = array, .iod = &(daos_array_iod_t){.arr_nr = 1, .arr_rgs = &(daos_range_t){.rg_idx = 1, .rg_len = 1}}));
	OK(daos_array_read(array, DAOS_TX_NONE, &iod, SGL(cells, 3), NULL));
	OK(RUN(ARRAY_STAT, daos_array_stat_t, .oh = array, .stbuf = &attributes));
	HOLDS(memcmp(cells, "a\0c", 3) == 0 && attributes.st_size == 3);
	OK(RUN(ARRAY_DESTROY, daos_array_destroy_t, .oh = array));
	EQUAL(daos_array_open(coh, oid, DAOS_TX_NONE, DAOS_OO_RO, &size, &size, &array, NULL), -DER_NONEXIST);

	OK(daos_tx_open(coh, &th, 0, NULL));
	OK(daos_kv_get(kv, th, 0, "k", &size, NULL, NULL));
	OK(daos_kv_put(kv, DAOS_TX_NONE, 0, "k", 1, "1", NULL));
	OK(daos_kv_put(kv, th, 0, "k", 2, "22", NULL));
	EQUAL(daos_tx_commit(th, NULL), -DER_TX_RESTART);
	OK(RUN(TX_RESTART, daos_tx_restart_t, th));
	OK(daos_kv_get(kv, th, 0, "k", &size, NULL, NULL));
	EQUAL(size, 1);
	OK(RUN(KV_DESTROY, daos_kv_destroy_t, .oh = kv));
	EQUAL(daos_kv_get(kv, DAOS_TX_NONE, DAOS_COND_KEY_GET, "k", &size, NULL, NULL), -DER_NONEXIST);
}

static void
task_outlives_its_operation(void)
{
	daos_handle_t kv   = new_kv();
	tse_task_t   *task = TASK(KV_PUT, NULL, daos_kv_put_t, .oh = kv, .key = "k", .buf_size = 2, .buf = "v");
	char          value[2] = "";
	daos_size_t   size     = sizeof(value);

	tse_task_addref(task);
	OK(tse_task_schedule(task, true));
	tse_task_complete(task, -DER_IO);
	EQUAL(tse_task_reinit(task), -DER_NO_PERM);
	HOLDS(!tse_sched_check_complete(&sched));
	while (daos_progress(&sched, DAOS_EQ_NOWAIT, &(bool){false}) == -DER_TIMEDOUT)
		;
	EQUAL(task->dt_result, -DER_IO);

	EQUAL(daos_task_reset(task, DAOS_OPC_PIPELINE_RUN), -DER_NOSYS);
	OK(daos_task_reset(task, DAOS_OPC_KV_GET));
	HOLDS(((daos_kv_get_t *)daos_task_get_args(task))->key == NULL);
	*(daos_kv_get_t *)daos_task_get_args(task) = (daos_kv_get_t){.oh = kv, .key = "k", .buf_size = &size, .buf = value};
	OK(tse_task_schedule(task, true));
	tse_sched_complete(&sched, 0, true);
	OK(strcmp(value, "v"));
}

TEST(tasks_run_operations_and_report_their_results)
{
	tse_task_t *task;

	OK(tse_sched_init(&sched, NULL, NULL));
	EQUAL(daos_task_create(DAOS_OPC_MAX, &sched, 0, NULL, &task), -DER_NOSYS);
	EQUAL(daos_task_create(DAOS_OPC_KV_GET, NULL, 0, NULL, &task), -DER_INVAL);
	container_gets_the_chosen_uuid_or_a_new_one();
	chain_passes_a_handle_on();
	transaction_is_aborted_or_committed();
	array_keeps_its_sizes_and_cells();
	pool_is_connected_and_queried();
	container_metadata_changes();
	snapshot_is_listed_and_indexed();
	object_is_listed_and_punched();
	restart_and_destruction_discard_data();
	task_outlives_its_operation();
}
