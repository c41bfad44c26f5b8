/* Starts, completes and frees tasks. */
#include "task.h"

static void
drop_callbacks(d_list_t *callbacks)
{
	struct task_callback *callback;

	while ((callback = d_list_pop_entry(callbacks, struct task_callback, link)) != NULL)
		free(callback);
}

void
task_release(struct task *task)
{
	if (--task->refs > 0)
		return;
	D_ASSERTF(d_list_empty(&task->in_scheduler) && d_list_empty(&task->dependents),
		  "tse_task_decref dropped the last reference to a task that is scheduled or has dependents: complete it instead\n");
	drop_callbacks(&task->preparations);
	drop_callbacks(&task->completions);
	free(task);
}

/* False if there is none. The caller holds a reference. */
static bool
run_next_callback(struct task *task, d_list_t *callbacks)
{
	struct task_callback *callback = d_list_pop_entry(callbacks, struct task_callback, link);
	int                   rc;

	if (callback == NULL)
		return false;
	daos_unlock();
	rc = callback->function(&task->public, callback->data);
	free(callback);
	daos_lock();
	keep_first_error(&task->public.dt_result, rc);
	return true;
}

bool
task_start(struct task *task)
{
	bool has_started;

	scheduler_move(task, TASK_RUNNING);
	task->refs++;
	while (task->state == TASK_RUNNING && run_next_callback(task, &task->preparations))
		;
	has_started = task->state == TASK_RUNNING || task->state == TASK_COMPLETED;
	if (task->state == TASK_RUNNING && task->body != NULL) {
		tse_task_func_t body = task->body;

		daos_unlock();
		body(&task->public);
		daos_lock();
	}
	task_release(task);
	return has_started;
}

/* Moves the edges to the task's dependents to `resolved`, unless its completion is postponed. The caller holds a reference. */
static void
finish(struct task *task, d_list_t *resolved)
{
	unsigned int      postponements = task->postponements;
	struct task_edge *edge;

	if (task_is_operating(task))
		return;
	while (task->postponements == postponements && run_next_callback(task, &task->completions))
		;
	if (task->postponements != postponements || task->state == TASK_COMPLETED)
		return;
	drop_callbacks(&task->preparations);
	keep_first_error(&scheduler_public(task->scheduler)->ds_result, task->public.dt_result);
	scheduler_move(task, TASK_COMPLETED);
	while ((edge = d_list_pop_entry(&task->dependents, struct task_edge, link)) != NULL) {
		edge->result = task->public.dt_result;
		d_list_add_tail(&edge->link, resolved);
	}
	task->refs--;
}

/* A work list instead of recursion: subtasks may nest to any depth. */
void
task_complete(struct task *task, int rc)
{
	D_LIST_HEAD(resolved);
	struct task_edge *edge;

	if (task->state == TASK_COMPLETED)
		return;
	keep_first_error(&task->public.dt_result, rc);
	task->refs++;
	finish(task, &resolved);
	task_release(task);
	while ((edge = d_list_pop_entry(&resolved, struct task_edge, link)) != NULL) {
		struct task *dependent = edge->dependent;

		if (!dependent->ignores_failed_dependencies)
			keep_first_error(&dependent->public.dt_result, edge->result);
		free(edge);
		dependent->dependency_count--;
		if (dependent->dependency_count == 0 && dependent->state == TASK_BLOCKED)
			scheduler_move(dependent, TASK_READY);
		else if (dependent->dependency_count == 0 && dependent->state == TASK_RUNNING)
			finish(dependent, &resolved);
		task_release(dependent);
	}
}
