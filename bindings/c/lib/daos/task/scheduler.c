/* Schedulers. Bodies and callbacks run only in threads that drive their scheduler or complete a task, never inside an unrelated call. */
#include "event.h"
#include "task.h"

#define SCHEDULER_MAGIC 0x64656863735f6164ULL
/* Longer delays, which could overflow the time of waking, never end anyway. */
#define DELAY_US_MAX (INT64_MAX / 2)

_Static_assert(sizeof(struct scheduler) <= sizeof(((tse_sched_t *)0)->ds_private), "the private state must fit the public scheduler");

struct scheduler_callback {
	d_list_t            link;
	tse_sched_comp_cb_t function;
	void               *arg;
};

struct scheduler *
scheduler_of(tse_sched_t *sched)
{
	struct scheduler *scheduler = sched ? (void *)&sched->ds_private : NULL;

	return scheduler && scheduler->magic == SCHEDULER_MAGIC ? scheduler : NULL;
}

static struct task *
queued_at(d_list_t *link)
{
	return d_list_entry(link, struct task, in_queue);
}

void
scheduler_move(struct task *task, enum task_state state)
{
	struct scheduler *scheduler = task->scheduler;

	task->state = state;
	d_list_del_init(&task->in_queue);
	if (state == TASK_READY) {
		d_list_add_tail(&task->in_queue, &scheduler->ready);
	} else if (state == TASK_SLEEPING) {
		d_list_t *earlier = scheduler->sleeping.prev;

		while (earlier != &scheduler->sleeping && queued_at(earlier)->wake_us > task->wake_us)
			earlier = earlier->prev;
		d_list_add(&task->in_queue, earlier);
	}
	if (state == TASK_COMPLETED)
		d_list_del_init(&task->in_scheduler);
	else if (d_list_empty(&task->in_scheduler))
		d_list_add_tail(&task->in_scheduler, &scheduler->tasks);
	scheduler->changes++;
	daos_wake_all();
}

void
scheduler_enqueue(struct task *task, uint64_t delay_us)
{
	if (delay_us > 0)
		task->wake_us = daos_now_us() + MIN(delay_us, DELAY_US_MAX);
	scheduler_move(task, delay_us > 0 ? TASK_SLEEPING : task->dependency_count > 0 ? TASK_BLOCKED : TASK_READY);
}

/* A task whose operation is over, or NULL. The channel bounds the number of those whose operation is not. */
static struct task *
find_replied(struct scheduler *scheduler)
{
	struct task *task;

	d_list_for_each_entry(task, &scheduler->operating, in_queue) {
		if (((struct event *)&task->event.ev_private)->status == DAOS_EVS_COMPLETED)
			return task;
	}
	return NULL;
}

static void
complete_replied(struct scheduler *scheduler)
{
	for (struct task *task; (task = find_replied(scheduler)) != NULL;) {
		d_list_del_init(&task->in_queue);
		task_complete(task, task->event.ev_error);
	}
}

/* Starts the tasks that are ready now. False if all of them put themselves back, as those that poll for something do. */
static bool
run_round(struct scheduler *scheduler)
{
	D_LIST_HEAD(round);
	bool has_advanced = false;

	complete_replied(scheduler);
	while (!d_list_empty(&scheduler->sleeping) && queued_at(scheduler->sleeping.next)->wake_us <= daos_now_us())
		scheduler_enqueue(queued_at(scheduler->sleeping.next), 0);
	while (!d_list_empty(&scheduler->ready))
		d_list_move_tail(scheduler->ready.next, &round);
	while (!d_list_empty(&round))
		has_advanced |= task_start(queued_at(round.next));
	return has_advanced;
}

static void
run(struct scheduler *scheduler)
{
	while (!scheduler->is_canceling && run_round(scheduler))
		;
}

struct watch {
	struct scheduler *scheduler;
	uint64_t          changes;
};

static bool
has_changed(void *arg)
{
	struct watch *watch = arg;

	return watch->scheduler->changes != watch->changes || find_replied(watch->scheduler) != NULL;
}

static void
wait_for_change(struct scheduler *scheduler, int64_t timeout_us)
{
	daos_wait_until(has_changed, &(struct watch){scheduler, scheduler->changes}, timeout_us);
}

static int64_t
time_until_next_start_us(struct scheduler *scheduler)
{
	if (!d_list_empty(&scheduler->ready))
		return 0;
	if (d_list_empty(&scheduler->sleeping))
		return INT64_MAX;
	return queued_at(scheduler->sleeping.next)->wake_us - daos_now_us();
}

/* False if the timeout expires before the last task completes. Even a timeout of 0 reads the replies that have arrived. */
static bool
drain(struct scheduler *scheduler, int64_t timeout_us)
{
	int64_t start_us = daos_now_us();
	int64_t limit_us = timeout_us < 0 ? INT64_MAX : timeout_us;
	int64_t left_us  = limit_us;

	run(scheduler);
	while (!d_list_empty(&scheduler->tasks) && left_us >= 0) {
		int64_t idle_us = time_until_next_start_us(scheduler);

		wait_for_change(scheduler, MAX(MIN(idle_us, left_us), 0));
		run(scheduler);
		left_us = limit_us - (daos_now_us() - start_us);
	}
	return d_list_empty(&scheduler->tasks);
}

static void
cancel_tasks(struct scheduler *scheduler)
{
	scheduler->is_canceling = true;
	while (!d_list_empty(&scheduler->tasks)) {
		if (d_list_empty(&scheduler->operating)) {
			task_complete(d_list_entry(scheduler->tasks.next, struct task, in_scheduler), -DER_CANCELED);
		} else {
			wait_for_change(scheduler, DAOS_EQ_WAIT);
			complete_replied(scheduler);
		}
	}
}

static void
finalize(struct scheduler *scheduler)
{
	struct scheduler_callback *callback;

	cancel_tasks(scheduler);
	while ((callback = d_list_pop_entry(&scheduler->callbacks, struct scheduler_callback, link)) != NULL)
		free(callback);
	scheduler->magic = 0;
}

/* Takes the lock, if the scheduler is initialized. */
static struct scheduler *
lock_scheduler(tse_sched_t *sched)
{
	struct scheduler *scheduler;

	daos_lock();
	scheduler = scheduler_of(sched);
	if (scheduler == NULL)
		daos_unlock();
	return scheduler;
}

int
tse_sched_init(tse_sched_t *sched, tse_sched_comp_cb_t comp_cb, void *udata)
{
	struct scheduler *scheduler;

	if (sched == NULL)
		return -DER_INVAL;
	*sched     = (tse_sched_t){.ds_udata = udata};
	scheduler  = (void *)&sched->ds_private;
	*scheduler = (struct scheduler){.magic = SCHEDULER_MAGIC, .refs = 1};
	D_INIT_LIST_HEAD(&scheduler->tasks);
	D_INIT_LIST_HEAD(&scheduler->sleeping);
	D_INIT_LIST_HEAD(&scheduler->ready);
	D_INIT_LIST_HEAD(&scheduler->operating);
	D_INIT_LIST_HEAD(&scheduler->callbacks);
	return comp_cb ? tse_sched_register_comp_cb(sched, comp_cb, udata) : 0;
}

void
tse_sched_fini(tse_sched_t *sched)
{
	struct scheduler *scheduler = lock_scheduler(sched);

	if (scheduler == NULL)
		return;
	finalize(scheduler);
	daos_unlock();
}

void
tse_sched_addref(tse_sched_t *sched)
{
	struct scheduler *scheduler = lock_scheduler(sched);

	if (scheduler == NULL)
		return;
	scheduler->refs++;
	daos_unlock();
}

void
tse_sched_decref(tse_sched_t *sched)
{
	struct scheduler *scheduler = lock_scheduler(sched);

	if (scheduler == NULL)
		return;
	if (--scheduler->refs == 0)
		finalize(scheduler);
	daos_unlock();
}

int
tse_sched_register_comp_cb(tse_sched_t *sched, tse_sched_comp_cb_t comp_cb, void *arg)
{
	struct scheduler          *scheduler = comp_cb ? lock_scheduler(sched) : NULL;
	struct scheduler_callback *callback;

	if (scheduler == NULL)
		return -DER_INVAL;
	callback = malloc(sizeof(*callback));
	if (callback != NULL) {
		*callback = (struct scheduler_callback){.function = comp_cb, .arg = arg};
		d_list_add(&callback->link, &scheduler->callbacks);
	}
	daos_unlock();
	return callback ? 0 : -DER_NOMEM;
}

void
tse_sched_complete(tse_sched_t *sched, int rc, bool cancel)
{
	struct scheduler          *scheduler = lock_scheduler(sched);
	struct scheduler_callback *callback;

	if (scheduler == NULL)
		return;
	keep_first_error(&sched->ds_result, rc);
	if (scheduler->is_completing) {
		daos_unlock();
		return;
	}
	scheduler->is_completing = true;
	if (cancel)
		cancel_tasks(scheduler);
	else
		drain(scheduler, DAOS_EQ_WAIT);
	while ((callback = d_list_pop_entry(&scheduler->callbacks, struct scheduler_callback, link)) != NULL) {
		daos_unlock();
		rc = callback->function(callback->arg, sched->ds_result);
		free(callback);
		daos_lock();
		keep_first_error(&sched->ds_result, rc);
	}
	sched->ds_udata = NULL;
	daos_unlock();
	tse_sched_decref(sched);
}

void
tse_sched_progress(tse_sched_t *sched)
{
	struct scheduler *scheduler = lock_scheduler(sched);

	if (scheduler == NULL)
		return;
	run(scheduler);
	daos_unlock();
}

bool
tse_sched_check_complete(tse_sched_t *sched)
{
	struct scheduler *scheduler = lock_scheduler(sched);
	bool              is_empty;

	if (scheduler == NULL)
		return true;
	is_empty = d_list_empty(&scheduler->tasks);
	daos_unlock();
	return is_empty;
}

int
daos_progress(tse_sched_t *sched, int64_t timeout_us, bool *is_empty)
{
	struct scheduler *scheduler = is_empty ? lock_scheduler(sched) : NULL;

	if (scheduler == NULL)
		return -DER_INVAL;
	*is_empty = drain(scheduler, timeout_us);
	daos_unlock();
	return *is_empty ? 0 : -DER_TIMEDOUT;
}
