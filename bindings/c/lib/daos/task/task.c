/* The functions tse_task_*, except those for lists. */
#include "task.h"

int
tse_task_create(tse_task_func_t body, tse_sched_t *sched, void *priv, tse_task_t **taskp)
{
	struct scheduler *scheduler = scheduler_of(sched);
	struct task      *task;

	if (scheduler == NULL || taskp == NULL)
		return -DER_INVAL;
	task = malloc(sizeof(*task));
	if (task == NULL)
		return -DER_NOMEM;
	*task = (struct task){.scheduler = scheduler, .state = TASK_NEW, .refs = 1, .body = body, .priv = priv};
	D_INIT_LIST_HEAD(&task->in_scheduler);
	D_INIT_LIST_HEAD(&task->in_queue);
	D_INIT_LIST_HEAD(&task->in_user_list);
	D_INIT_LIST_HEAD(&task->dependents);
	D_INIT_LIST_HEAD(&task->preparations);
	D_INIT_LIST_HEAD(&task->completions);
	*taskp = &task->public;
	return 0;
}

int
tse_task_reset(tse_task_t *public, tse_task_func_t body, void *priv)
{
	struct task *task = task_of(public);
	int          rc   = 0;

	if (task == NULL)
		return -DER_INVAL;
	daos_lock();
	if (task->state != TASK_COMPLETED || !d_list_empty(&task->in_user_list)) {
		rc = -DER_NO_PERM;
	} else {
		task->state                       = TASK_NEW;
		task->body                        = body;
		task->priv                        = priv;
		task->daos_priv                   = NULL;
		task->ignores_failed_dependencies = false;
		task->postponements++;
		public->dt_result = 0;
	}
	daos_unlock();
	return rc;
}

int
tse_task_schedule_with_delay(tse_task_t *public, bool instant, uint64_t delay_us)
{
	struct task *task = task_of(public);
	int          rc   = 0;

	if (task == NULL || (instant && delay_us > 0))
		return -DER_INVAL;
	daos_lock();
	if (task->state != TASK_NEW || task->scheduler->is_canceling)
		rc = -DER_NO_PERM;
	else if ((instant || task->body == NULL) && task->dependency_count == 0 && d_list_empty(&task->preparations))
		task_start(task);
	else
		scheduler_enqueue(task, delay_us);
	daos_unlock();
	return rc;
}

int
tse_task_schedule(tse_task_t *task, bool instant)
{
	return tse_task_schedule_with_delay(task, instant, 0);
}

static int
reinit(struct task *task, uint64_t delay_us)
{
	if (task->body == NULL)
		return -DER_INVAL;
	if ((task->state != TASK_RUNNING && task->state != TASK_COMPLETED) || task_is_operating(task) || task->scheduler->is_canceling)
		return -DER_NO_PERM;
	if (task->state == TASK_COMPLETED)
		task->refs++;
	task->postponements++;
	task->public.dt_result = 0;
	scheduler_enqueue(task, delay_us);
	return 0;
}

int
tse_task_reinit_with_delay(tse_task_t *task, uint64_t delay_us)
{
	int rc;

	daos_lock();
	rc = task == NULL ? -DER_INVAL : reinit(task_of(task), delay_us);
	daos_unlock();
	return rc;
}

int
tse_task_reinit(tse_task_t *task)
{
	return tse_task_reinit_with_delay(task, 0);
}

void
tse_task_complete(tse_task_t *task, int rc)
{
	daos_lock();
	if (task != NULL)
		task_complete(task_of(task), rc);
	daos_unlock();
}

static int
add_dependency(struct task *task, struct task *dependency)
{
	struct task_edge *edge;

	if (dependency == NULL || dependency == task)
		return -DER_INVAL;
	if (task->state == TASK_COMPLETED)
		return -DER_NO_PERM;
	if (dependency->state == TASK_COMPLETED)
		return 0;
	edge = malloc(sizeof(*edge));
	if (edge == NULL)
		return -DER_NOMEM;
	edge->dependent = task;
	d_list_add_tail(&edge->link, &dependency->dependents);
	task->refs++;
	task->dependency_count++;
	task->postponements++;
	if (task->state == TASK_READY)
		scheduler_move(task, TASK_BLOCKED);
	return 0;
}

int
tse_task_register_deps(tse_task_t *task, int count, tse_task_t **dependencies)
{
	int rc = task == NULL || count < 0 || (count > 0 && dependencies == NULL) ? -DER_INVAL : 0;

	daos_lock();
	for (int i = 0; rc == 0 && i < count; i++)
		rc = add_dependency(task_of(task), task_of(dependencies[i]));
	daos_unlock();
	return rc;
}

/* NULL without a function, or without memory. */
static struct task_callback *
new_callback(tse_task_cb_t function, const void *data, size_t size)
{
	struct task_callback *callback = function && size <= SSIZE_MAX ? calloc(1, sizeof(*callback) + size) : NULL;

	if (callback == NULL)
		return NULL;
	callback->function = function;
	if (data != NULL)
		memcpy(callback->data, data, size);
	return callback;
}

int
tse_task_register_cbs(tse_task_t *public, tse_task_cb_t prep_cb, void *prep_data, size_t prep_size, tse_task_cb_t comp_cb, void *comp_data,
		      size_t comp_size)
{
	struct task          *task        = task_of(public);
	struct task_callback *preparation = new_callback(prep_cb, prep_data, prep_size);
	struct task_callback *completion  = new_callback(comp_cb, comp_data, comp_size);
	int                   rc          = 0;

	daos_lock();
	if (task == NULL || (prep_cb == NULL && comp_cb == NULL))
		rc = -DER_INVAL;
	else if (task->state == TASK_COMPLETED)
		rc = -DER_NO_PERM;
	else if ((prep_cb != NULL && preparation == NULL) || (comp_cb != NULL && completion == NULL))
		rc = -DER_NOMEM;
	if (rc == 0 && preparation != NULL)
		d_list_add_tail(&preparation->link, &task->preparations);
	if (rc == 0 && completion != NULL)
		d_list_add(&completion->link, &task->completions);
	daos_unlock();
	if (rc != 0) {
		free(preparation);
		free(completion);
	}
	return rc;
}

int
tse_task_register_comp_cb(tse_task_t *task, tse_task_cb_t comp_cb, void *data, size_t size)
{
	return tse_task_register_cbs(task, NULL, NULL, 0, comp_cb, data, size);
}

int
tse_task_register_comp_cb_and_reinit(tse_task_t *task, tse_task_cb_t comp_cb, void *data, size_t size, uint64_t delay_us)
{
	struct task_callback *completion = new_callback(comp_cb, data, size);
	int                   rc;

	daos_lock();
	rc = task == NULL || comp_cb == NULL ? -DER_INVAL : completion == NULL ? -DER_NOMEM : reinit(task_of(task), delay_us);
	if (rc == 0)
		d_list_add(&completion->link, &task_of(task)->completions);
	else
		free(completion);
	daos_unlock();
	return rc;
}

void
tse_task_addref(tse_task_t *task)
{
	daos_lock();
	if (task != NULL)
		task_of(task)->refs++;
	daos_unlock();
}

void
tse_task_decref(tse_task_t *task)
{
	daos_lock();
	if (task != NULL)
		task_release(task_of(task));
	daos_unlock();
}

void
tse_disable_propagate(tse_task_t *task)
{
	daos_lock();
	if (task != NULL)
		task_of(task)->ignores_failed_dependencies = true;
	daos_unlock();
}

void *
tse_task_buf_embedded(tse_task_t *task, int size)
{
	return task == NULL || size < 0 || size > TSE_TASK_ARG_LEN ? NULL : &task->dt_private;
}

void *
tse_task2arg(tse_task_t *task)
{
	return tse_task_buf_embedded(task, 0);
}

void *
tse_task_get_priv(tse_task_t *task)
{
	return task ? task_of(task)->priv : NULL;
}

void *
tse_task_set_priv(tse_task_t *task, void *priv)
{
	return task ? __atomic_exchange_n(&task_of(task)->priv, priv, __ATOMIC_RELAXED) : NULL;
}

tse_sched_t *
tse_task2sched(tse_task_t *task)
{
	return task ? scheduler_public(task_of(task)->scheduler) : NULL;
}
