/* The functions daos_task_*. The body of such a task calls the function of its opcode, with the task's event. */
#include "task.h"

/* Unlike daos_cont_create, a task may choose the UUID. */
static int
create_container(daos_cont_create_t *a, daos_event_t *ev)
{
	struct daos_call call = {.opcode = OP_daos_cont_create_task};

	daos_call_number(&call, a->poh.cookie);
	daos_call_array(&call, a->uuid, 1, sizeof(uuid_t), ARG_INOUT);
	daos_call_props(&call, a->prop);
	daos_call_array(&call, a->cuuid, 1, sizeof(uuid_t), ARG_OUT | ARG_OPTIONAL);
	return daos_call_run(&call, ev);
}

/* No function returns both keys and the epoch, so a task that asks for both waits for the epoch first. */
static int
query_key(daos_obj_query_key_t *a, daos_event_t *ev)
{
	int rc = a->max_epoch ? daos_obj_query_max_epoch(a->oh, a->th, a->max_epoch, a->flags ? NULL : ev) : 0;

	if (rc != 0 || (a->max_epoch && a->flags == 0))
		return rc;
	return daos_obj_query_key(a->oh, a->th, a->flags, a->dkey, a->akey, a->recx, ev);
}

static int
open_array(daos_array_open_t *a, daos_event_t *ev)
{
	if (!a->open_with_attr)
		return daos_array_open(a->coh, a->oid, a->th, a->mode, a->cell_size, a->chunk_size, a->oh, ev);
	if (a->cell_size == NULL || a->chunk_size == NULL)
		return -DER_INVAL;
	return daos_array_open_with_attr(a->coh, a->oid, a->th, a->mode, *a->cell_size, *a->chunk_size, a->oh, ev);
}

/* Opcode, type of the arguments `a`, and the call that launches `ev`. */
#define FOREACH_OPERATION(X)                                                                                                            \
	X(POOL_CONNECT, daos_pool_connect_t, daos_pool_connect(a->pool, a->grp, a->flags, a->poh, a->info, ev))                         \
	X(POOL_DISCONNECT, daos_pool_disconnect_t, daos_pool_disconnect(a->poh, ev))                                                    \
	X(POOL_QUERY, daos_pool_query_t, daos_pool_query(a->poh, a->ranks, a->info, a->prop, ev))                                       \
	X(POOL_QUERY_INFO, daos_pool_query_target_t, daos_pool_query_target(a->poh, a->tgt_idx, a->rank, a->info, ev))                  \
	X(POOL_LIST_ATTR, daos_pool_list_attr_t, daos_pool_list_attr(a->poh, a->buf, a->size, ev))                                      \
	X(POOL_GET_ATTR, daos_pool_get_attr_t, daos_pool_get_attr(a->poh, a->n, a->names, a->values, a->sizes, ev))                     \
	X(POOL_SET_ATTR, daos_pool_set_attr_t, daos_pool_set_attr(a->poh, a->n, a->names, a->values, a->sizes, ev))                     \
	X(POOL_DEL_ATTR, daos_pool_del_attr_t, daos_pool_del_attr(a->poh, a->n, a->names, ev))                                          \
	X(POOL_LIST_CONT, daos_pool_list_cont_t, daos_pool_list_cont(a->poh, a->ncont, a->cont_buf, ev))                                \
	X(CONT_CREATE, daos_cont_create_t, create_container(a, ev))                                                                     \
	X(CONT_OPEN, daos_cont_open_t, daos_cont_open(a->poh, a->cont, a->flags, a->coh, a->info, ev))                                  \
	X(CONT_CLOSE, daos_cont_close_t, daos_cont_close(a->coh, ev))                                                                   \
	X(CONT_DESTROY, daos_cont_destroy_t, daos_cont_destroy(a->poh, a->cont, a->force, ev))                                          \
	X(CONT_QUERY, daos_cont_query_t, daos_cont_query(a->coh, a->info, a->prop, ev))                                                 \
	X(CONT_SET_PROP, daos_cont_set_prop_t, daos_cont_set_prop(a->coh, a->prop, ev))                                                 \
	X(CONT_UPDATE_ACL, daos_cont_update_acl_t, daos_cont_update_acl(a->coh, a->acl, ev))                                            \
	X(CONT_DELETE_ACL, daos_cont_delete_acl_t, daos_cont_delete_acl(a->coh, a->type, a->name, ev))                                  \
	X(CONT_AGGREGATE, daos_cont_aggregate_t, daos_cont_aggregate(a->coh, a->epoch, ev))                                             \
	X(CONT_ROLLBACK, daos_cont_rollback_t, daos_cont_rollback(a->coh, a->epoch, ev))                                                \
	X(CONT_LIST_ATTR, daos_cont_list_attr_t, daos_cont_list_attr(a->coh, a->buf, a->size, ev))                                      \
	X(CONT_GET_ATTR, daos_cont_get_attr_t, daos_cont_get_attr(a->coh, a->n, a->names, a->values, a->sizes, ev))                     \
	X(CONT_SET_ATTR, daos_cont_set_attr_t, daos_cont_set_attr(a->coh, a->n, a->names, a->values, a->sizes, ev))                     \
	X(CONT_DEL_ATTR, daos_cont_del_attr_t, daos_cont_del_attr(a->coh, a->n, a->names, ev))                                          \
	X(CONT_ALLOC_OIDS, daos_cont_alloc_oids_t, daos_cont_alloc_oids(a->coh, a->num_oids, a->oid, ev))                               \
	X(CONT_LIST_SNAP, daos_cont_list_snap_t, daos_cont_list_snap(a->coh, a->nr, a->epochs, a->names, a->anchor, ev))                \
	X(CONT_CREATE_SNAP, daos_cont_create_snap_t, daos_cont_create_snap_opt(a->coh, a->epoch, a->name, a->opts, ev))                 \
	X(CONT_DESTROY_SNAP, daos_cont_destroy_snap_t, daos_cont_destroy_snap(a->coh, a->epr, ev))                                      \
	X(CONT_SNAP_OIT_CREATE, daos_cont_snap_oit_create_t, daos_cont_snap_oit_create(a->coh, a->epoch, a->name, ev))                  \
	X(TX_OPEN, daos_tx_open_t, daos_tx_open(a->coh, a->th, a->flags, ev))                                                           \
	X(TX_COMMIT, daos_tx_commit_t, daos_tx_commit(a->th, ev))                                                                       \
	X(TX_ABORT, daos_tx_abort_t, daos_tx_abort(a->th, ev))                                                                          \
	X(TX_OPEN_SNAP, daos_tx_open_snap_t, daos_tx_open_snap(a->coh, a->epoch, a->th, ev))                                            \
	X(TX_CLOSE, daos_tx_close_t, daos_tx_close(a->th, ev))                                                                          \
	X(TX_RESTART, daos_tx_restart_t, daos_tx_restart(a->th, ev))                                                                    \
	X(OBJ_OPEN, daos_obj_open_t, daos_obj_open(a->coh, a->oid, a->mode, a->oh, ev))                                                 \
	X(OBJ_CLOSE, daos_obj_close_t, daos_obj_close(a->oh, ev))                                                                       \
	X(OBJ_PUNCH, daos_obj_punch_t, daos_obj_punch(a->oh, a->th, a->flags, ev))                                                      \
	X(OBJ_PUNCH_DKEYS, daos_obj_punch_t, daos_obj_punch_dkeys(a->oh, a->th, a->flags, 1, a->dkey, ev))                              \
	X(OBJ_PUNCH_AKEYS, daos_obj_punch_t, daos_obj_punch_akeys(a->oh, a->th, a->flags, a->dkey, a->akey_nr, a->akeys, ev))           \
	X(OBJ_QUERY_KEY, daos_obj_query_key_t, query_key(a, ev))                                                                        \
	X(OBJ_FETCH, daos_obj_rw_t, daos_obj_fetch(a->oh, a->th, a->flags, a->dkey, a->nr, a->iods, a->sgls, a->ioms, ev))              \
	X(OBJ_UPDATE, daos_obj_rw_t, daos_obj_update(a->oh, a->th, a->flags, a->dkey, a->nr, a->iods, a->sgls, ev))                     \
	X(OBJ_LIST_DKEY, daos_obj_list_t, daos_obj_list_dkey(a->oh, a->th, a->nr, a->kds, a->sgl, a->dkey_anchor, ev))                  \
	X(OBJ_LIST_AKEY, daos_obj_list_t, daos_obj_list_akey(a->oh, a->th, a->dkey, a->nr, a->kds, a->sgl, a->akey_anchor, ev))         \
	X(OBJ_LIST_RECX, daos_obj_list_t,                                                                                               \
	  daos_obj_list_recx(a->oh, a->th, a->dkey, a->akey, a->size, a->nr, a->recxs, a->eprs, a->anchor, a->incr_order, ev))          \
	X(OBJ_KEY2ANCHOR, daos_obj_list_t, daos_obj_key2anchor(a->oh, a->th, a->dkey, a->akey, a->anchor, ev))                          \
	X(ARRAY_CREATE, daos_array_create_t, daos_array_create(a->coh, a->oid, a->th, a->cell_size, a->chunk_size, a->oh, ev))          \
	X(ARRAY_OPEN, daos_array_open_t, open_array(a, ev))                                                                             \
	X(ARRAY_CLOSE, daos_array_close_t, daos_array_close(a->oh, ev))                                                                 \
	X(ARRAY_DESTROY, daos_array_destroy_t, daos_array_destroy(a->oh, a->th, ev))                                                    \
	X(ARRAY_READ, daos_array_io_t, daos_array_read(a->oh, a->th, a->iod, a->sgl, ev))                                               \
	X(ARRAY_WRITE, daos_array_io_t, daos_array_write(a->oh, a->th, a->iod, a->sgl, ev))                                             \
	X(ARRAY_PUNCH, daos_array_io_t, daos_array_punch(a->oh, a->th, a->iod, ev))                                                     \
	X(ARRAY_GET_SIZE, daos_array_get_size_t, daos_array_get_size(a->oh, a->th, a->size, ev))                                        \
	X(ARRAY_SET_SIZE, daos_array_set_size_t, daos_array_set_size(a->oh, a->th, a->size, ev))                                        \
	X(ARRAY_STAT, daos_array_stat_t, daos_array_stat(a->oh, a->th, a->stbuf, ev))                                                   \
	X(KV_OPEN, daos_kv_open_t, daos_kv_open(a->coh, a->oid, a->mode, a->oh, ev))                                                    \
	X(KV_CLOSE, daos_kv_close_t, daos_kv_close(a->oh, ev))                                                                          \
	X(KV_DESTROY, daos_kv_destroy_t, daos_kv_destroy(a->oh, a->th, ev))                                                             \
	X(KV_GET, daos_kv_get_t, daos_kv_get(a->oh, a->th, a->flags, a->key, a->buf_size, a->buf, ev))                                  \
	X(KV_PUT, daos_kv_put_t, daos_kv_put(a->oh, a->th, a->flags, a->key, a->buf_size, a->buf, ev))                                  \
	X(KV_REMOVE, daos_kv_remove_t, daos_kv_remove(a->oh, a->th, a->flags, a->key, ev))                                              \
	X(KV_LIST, daos_kv_list_t, daos_kv_list(a->oh, a->th, a->nr, a->kds, a->sgl, a->anchor, ev))

#define DEFINE_LAUNCH(name, type, call)                                                                                                 \
	static int launch_##name(void *args, daos_event_t *ev)                                                                          \
	{                                                                                                                               \
		type *a = args;                                                                                                         \
		return call;                                                                                                            \
	}
FOREACH_OPERATION(DEFINE_LAUNCH)

#define LAUNCH_ENTRY(name, type, call) [DAOS_OPC_##name] = launch_##name,
static int (*const launches[DAOS_OPC_MAX])(void *args, daos_event_t *ev) = {FOREACH_OPERATION(LAUNCH_ENTRY)};

static bool
is_supported(daos_opc_t opcode)
{
	return opcode > DAOS_OPC_INVALID && opcode < DAOS_OPC_MAX && launches[opcode] != NULL;
}

/* The scheduler completes the task after its event, also when the function has refused the arguments. */
static int
run_operation(tse_task_t *public)
{
	struct task *task = task_of(public);
	int          rc   = daos_event_init(&task->event, DAOS_HDL_INVAL, NULL);

	if (rc != 0) {
		tse_task_complete(public, rc);
		return rc;
	}
	daos_lock();
	/* Another thread may have canceled it since it was started. */
	if (task->state != TASK_RUNNING) {
		daos_unlock();
		return -DER_CANCELED;
	}
	/* As in DAOS, creating a container may follow a failed attempt to destroy or open it. The HDF5 connector relies on that. */
	if (task->opcode == DAOS_OPC_CONT_CREATE && public->dt_result == -DER_NONEXIST)
		public->dt_result = 0;
	d_list_add_tail(&task->in_queue, &task->scheduler->operating);
	daos_unlock();

	rc = launches[task->opcode](&public->dt_private, &task->event);
	if (rc != 0) {
		daos_lock();
		daos_event_launch(&task->event);
		daos_event_complete(&task->event, rc);
		daos_unlock();
	}
	return rc;
}

int
daos_task_create(daos_opc_t opcode, tse_sched_t *sched, unsigned int count, tse_task_t **dependencies, tse_task_t **taskp)
{
	tse_task_t *task;
	int         rc;

	if (taskp == NULL || (count == 0) != (dependencies == NULL))
		return -DER_INVAL;
	if (!is_supported(opcode))
		return -DER_NOSYS;
	rc = tse_task_create(run_operation, sched, NULL, &task);
	if (rc != 0)
		return rc;
	task_of(task)->opcode = opcode;
	rc                    = tse_task_register_deps(task, count, dependencies);
	if (rc == 0)
		*taskp = task;
	else
		tse_task_decref(task);
	return rc;
}

int
daos_task_reset(tse_task_t *task, daos_opc_t opcode)
{
	int rc = is_supported(opcode) ? tse_task_reset(task, run_operation, NULL) : -DER_NOSYS;

	if (rc == 0) {
		task_of(task)->opcode = opcode;
		memset(&task->dt_private, 0, sizeof(task->dt_private));
	}
	return rc;
}

void *
daos_task_get_args(tse_task_t *task)
{
	return task && task_of(task)->body == run_operation ? &task->dt_private : NULL;
}

void *
daos_task_get_priv(tse_task_t *task)
{
	return task ? task_of(task)->daos_priv : NULL;
}

void *
daos_task_set_priv(tse_task_t *task, void *priv)
{
	return task ? __atomic_exchange_n(&task_of(task)->daos_priv, priv, __ATOMIC_RELAXED) : NULL;
}
