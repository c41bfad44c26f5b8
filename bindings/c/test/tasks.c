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
	task_outlives_its_operation();
}
