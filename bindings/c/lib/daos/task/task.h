/*
 * The private state of tasks and schedulers. The library's lock protects all of it, so dependencies may cross schedulers.
 *
 *  1. NEW: created or reset, with one reference, which completion drops.
 *  2. Scheduled: SLEEPING until its delay is over, BLOCKED while it has dependencies, then READY.
 *  3. RUNNING from its preparation callbacks on. Dependencies that it gains now are subtasks: it completes with the last.
 *  4. COMPLETED after its last completion callback. A callback that reinitializes the task or adds a subtask postpones the others.
 */
#ifndef DAOS_TASK_PRIVATE_H
#define DAOS_TASK_PRIVATE_H

#include <daos_task.h>

#include "progress.h"

enum task_state { TASK_NEW, TASK_SLEEPING, TASK_BLOCKED, TASK_READY, TASK_RUNNING, TASK_COMPLETED };

/* Lies in ds_private of the caller's tse_sched_t. */
struct __attribute__((may_alias)) scheduler {
	uint64_t     magic;
	unsigned int refs;
	bool         is_completing;
	bool         is_canceling;
	uint64_t     changes; /* of the states of its tasks: a waiting thread reconsiders after each */
	d_list_t     tasks; /* all that are scheduled and have not completed */
	d_list_t     sleeping; /* by wake_us */
	d_list_t     ready;
	d_list_t     operating; /* running tasks that wait for their event */
	d_list_t     callbacks;
};

/* Only the library allocates tasks, so all of dt_private is left to the embedded buffer. */
struct task {
	tse_task_t        public;
	struct scheduler *scheduler;
	enum task_state   state;
	unsigned int      refs;
	unsigned int      dependency_count;
	unsigned int      postponements; /* incremented by whatever interrupts a series of callbacks */
	bool              ignores_failed_dependencies;
	int64_t           wake_us;
	tse_task_func_t   body;
	void             *priv;
	d_list_t          in_scheduler;
	d_list_t          in_queue; /* sleeping, ready or operating */
	d_list_t          in_user_list;
	d_list_t          dependents;
	d_list_t          preparations;
	d_list_t          completions;

	/* Of a task of daos_task_create. */
	daos_opc_t   opcode;
	void        *daos_priv;
	daos_event_t event;
};

/* NULL for NULL. */
static inline struct task *
task_of(tse_task_t *public)
{
	return (struct task *)public;
}

static inline tse_sched_t *
scheduler_public(struct scheduler *scheduler)
{
	return container_of((void *)scheduler, tse_sched_t, ds_private);
}

static inline void
keep_first_error(int *result, int rc)
{
	if (*result == 0)
		*result = rc;
}

/* All of these need the lock. Those that run callbacks or a body release it meanwhile. */

/* scheduler.c. NULL unless the scheduler is initialized. */
struct scheduler *scheduler_of(tse_sched_t *sched);
/* Puts a task into a state, and into the scheduler's lists for that state. */
void              scheduler_move(struct task *task, enum task_state state);
/* Makes a task SLEEPING, BLOCKED or READY. */
void              scheduler_enqueue(struct task *task, uint64_t delay_us);

/* lifecycle.c. Runs a task's preparation callbacks and body. False if a callback has put it back into the queue. */
bool task_start(struct task *task);
void task_complete(struct task *task, int rc);
void task_release(struct task *task);

/* The operation may still write to the caller's buffers, so the task can neither complete nor start again. */
static inline bool
task_is_operating(const struct task *task)
{
	return task->state == TASK_RUNNING && !d_list_empty(&task->in_queue);
}

/* A callback with its own copy of the caller's data. */
struct task_callback {
	d_list_t      link;
	tse_task_cb_t function;
	_Alignas(max_align_t) char data[];
};

/* An entry of a task's `dependents`. It holds a reference to the dependent task. */
struct task_edge {
	d_list_t     link;
	struct task *dependent;
	int          result; /* of the dependency, once that has completed */
};

#endif
