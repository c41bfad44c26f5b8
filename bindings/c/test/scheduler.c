/* The task scheduler. Bodies and callbacks append letters to a trace, which each scenario compares with the order that it expects. */
#include <daos_task.h>

#include "check.h"

#define TRACED(expected) (HOLDS(strcmp(trace, expected) == 0), trace[0] = '\0')

static tse_sched_t sched;
static char        trace[64];

static int
note(tse_task_t *task, void *text)
{
	strcat(trace, text);
	return 0;
}

static int
note_and_complete(tse_task_t *task)
{
	note(task, tse_task_get_priv(task));
	tse_task_complete(task, 0);
	return 0;
}

static int
note_and_stay(tse_task_t *task)
{
	return note(task, tse_task_get_priv(task));
}

static int
note_result(tse_task_t *task, void *unused)
{
	return note(task, task->dt_result == 0 ? "+" : task->dt_result == -DER_CANCELED ? "x" : "-");
}

static tse_task_t *
new_task(tse_task_func_t body, char *letter)
{
	tse_task_t *task;

	OK(tse_task_create(body, &sched, letter, &task));
	return task;
}

static void
drain(void)
{
	bool is_empty;

	OK(daos_progress(&sched, DAOS_EQ_WAIT, &is_empty));
	HOLDS(is_empty);
}

static void
errors_reach_dependents_which_still_run(void)
{
	tse_task_t *first  = new_task(note_and_stay, "a");
	tse_task_t *heir   = new_task(note_and_complete, "b");
	tse_task_t *immune = new_task(note_and_complete, "c");
	char        text[] = "p";
	bool        is_empty;

	OK(tse_task_register_cbs(heir, note, text, sizeof(text), note_result, NULL, 0));
	text[0] = 'q';
	OK(tse_task_register_cbs(heir, note, text, sizeof(text), note, text, sizeof(text)));
	OK(tse_task_register_comp_cb(immune, note_result, NULL, 0));
	tse_disable_propagate(immune);
	OK(tse_task_schedule(heir, false));
	OK(tse_task_register_deps(heir, 1, &first));
	OK(tse_task_register_deps(immune, 1, &heir));
	OK(tse_task_schedule(immune, true));
	OK(tse_task_schedule(first, true));
	TRACED("a");
	EQUAL(daos_progress(&sched, 1000, &is_empty), -DER_TIMEDOUT);
	HOLDS(!is_empty && !tse_sched_check_complete(&sched));
	tse_task_complete(first, -DER_IO);
	TRACED("");
	tse_sched_progress(&sched);
	TRACED("pqbq-c+");
	HOLDS(tse_sched_check_complete(&sched) && sched.ds_result == -DER_IO);
}

static int
retry(tse_task_t *task, void *unused)
{
	return tse_task_reinit_with_delay(task, 100);
}

static int
add_subtask(tse_task_t *task, void *unused)
{
	tse_task_t *subtask = new_task(note_and_complete, "s");

	return tse_task_register_deps(task, 1, &subtask) || tse_task_schedule(subtask, false);
}

static int
fail_early(tse_task_t *task, void *unused)
{
	tse_task_complete(task, -DER_IO);
	return 0;
}

static void
callbacks_retry_postpone_and_skip(void)
{
	tse_task_t *task = new_task(note_and_complete, "a");

	OK(tse_task_register_comp_cb(task, note_result, NULL, 0));
	OK(tse_task_register_comp_cb(task, add_subtask, NULL, 0));
	OK(tse_task_register_cbs(task, retry, NULL, 0, retry, NULL, 0));
	tse_task_addref(task);
	OK(tse_task_schedule(task, false));
	drain();
	TRACED("aas+");

	OK(tse_task_register_comp_cb_and_reinit(task, note_result, NULL, 0, 0));
	drain();
	TRACED("a+");

	OK(tse_task_reset(task, note_and_complete, "b"));
	OK(tse_task_register_cbs(task, fail_early, NULL, 0, note_result, NULL, 0));
	OK(tse_task_register_cbs(task, note, "p", 2, NULL, NULL, 0));
	OK(tse_task_schedule(task, true));
	drain();
	TRACED("-");
}

static void
subtasks_nest_deeper_than_a_stack(void)
{
	tse_task_t *parent = new_task(NULL, NULL);

	OK(tse_task_register_comp_cb(parent, note_result, NULL, 0));
	OK(tse_task_schedule(parent, false));
	for (int depth = 0; depth < 50000; depth++) {
		tse_task_t *child = new_task(NULL, NULL);

		OK(tse_task_schedule(child, false));
		OK(tse_task_register_deps(parent, 1, &child));
		parent = child;
	}
	tse_task_complete(parent, -DER_IO);
	TRACED("-");
}

static void *
schedule_list(void *list)
{
	tse_task_list_sched(list, false);
	return NULL;
}

static void
progress_wakes_for_delays_and_other_threads(void)
{
	tse_task_t *delayed = new_task(note_and_complete, "d"), *last = new_task(note_and_complete, "z");
	D_LIST_HEAD(list);
	pthread_t thread;

	OK(tse_task_list_add(new_task(note_and_complete, "a"), &list));
	OK(tse_task_list_add(new_task(note_and_complete, "b"), &list));
	OK(tse_task_list_depend(&list, delayed));
	OK(tse_task_depend_list(last, &list));
	OK(tse_task_schedule(last, false));
	OK(tse_task_schedule_with_delay(delayed, false, 1000));
	OK(pthread_create(&thread, NULL, schedule_list, &list));
	drain();
	OK(pthread_join(thread, NULL));
	TRACED("dabz");
}

static int
note_own(tse_task_t *task, void *rc)
{
	note_and_stay(task);
	return *(int *)rc;
}

static int
abort_and_free_head(tse_task_t *task, void *head)
{
	tse_task_list_abort(head, -DER_IO);
	free(head);
	return 0;
}

static void
lists_are_traversed_and_aborted(void)
{
	tse_task_t *first = new_task(NULL, "a"), *second = new_task(NULL, "b");
	d_list_t   *head  = malloc(sizeof(*head));

	D_INIT_LIST_HEAD(head);
	OK(tse_task_list_add(first, head));
	OK(tse_task_list_add(second, head));
	EQUAL(tse_task_list_add(second, head), -DER_INVAL);
	OK(strcmp(tse_task_set_priv(second, "c"), "b"));
	EQUAL(tse_task_list_traverse(head, note_own, &(int){-DER_IO}), -DER_IO);
	TRACED("ac");
	tse_task_list_del(first);
	HOLDS(tse_task_list_first(head) == second && tse_task2sched(first) == &sched);
	tse_task_decref(first);
	OK(tse_task_register_comp_cb(second, note_result, NULL, 0));
	OK(tse_task_list_traverse_adv(head, abort_and_free_head, head));
	TRACED("-");
}

static void
misuse_is_refused(void)
{
	tse_task_t *task = new_task(note_and_stay, ""), *other;

	EQUAL(tse_task_create(NULL, &(tse_sched_t){0}, NULL, &other), -DER_INVAL);
	EQUAL(tse_task_schedule(NULL, false), -DER_INVAL);
	EQUAL(tse_task_register_deps(task, 1, &task), -DER_INVAL);
	EQUAL(tse_task_register_deps(task, 1, NULL), -DER_INVAL);
	EQUAL(tse_task_reinit(task), -DER_NO_PERM);
	HOLDS(tse_task_buf_embedded(task, TSE_TASK_ARG_LEN + 1) == NULL && daos_task_get_args(task) == NULL);
	HOLDS(tse_task2arg(task) == tse_task_buf_embedded(task, 1) && tse_task2arg(NULL) == NULL);
	OK(tse_task_schedule(task, true));
	EQUAL(tse_task_schedule(task, true), -DER_NO_PERM);
	EQUAL(tse_task_reset(task, NULL, NULL), -DER_NO_PERM);
	tse_task_addref(task);
	tse_task_complete(task, 0);
	tse_task_complete(task, -DER_IO);
	EQUAL(task->dt_result, 0);
	EQUAL(tse_task_register_comp_cb(task, note_result, NULL, 0), -DER_NO_PERM);
	tse_task_decref(task);
}

static int
note_end(void *text, int rc)
{
	return note(NULL, rc == -DER_CANCELED ? text : "?");
}

static void
cancellation_completes_every_task(void)
{
	tse_task_t *running = new_task(note_and_stay, "a"), *sleeping = new_task(note_and_complete, "b");

	OK(tse_sched_register_comp_cb(&sched, note_end, "."));
	OK(tse_task_register_comp_cb(running, note_result, NULL, 0));
	OK(tse_task_register_comp_cb(sleeping, note_result, NULL, 0));
	OK(tse_task_schedule(running, true));
	OK(tse_task_schedule_with_delay(sleeping, false, UINT64_MAX));
	tse_sched_progress(&sched);
	tse_sched_addref(&sched);
	tse_sched_complete(&sched, 0, true);
	TRACED("axx.");
	OK(daos_progress(&sched, 0, &(bool){false}));
	tse_sched_decref(&sched);
	EQUAL(daos_progress(&sched, 0, &(bool){false}), -DER_INVAL);
}

TEST(scheduler_runs_bodies_and_callbacks_in_order)
{
	void (*const scenarios[])(void) = {
	    errors_reach_dependents_which_still_run,
	    callbacks_retry_postpone_and_skip,
	    subtasks_nest_deeper_than_a_stack,
	    progress_wakes_for_delays_and_other_threads,
	    lists_are_traversed_and_aborted,
	    misuse_is_refused,
	    cancellation_completes_every_task,
	};

	for (size_t i = 0; i < ARRAY_SIZE(scenarios); i++) {
		OK(tse_sched_init(&sched, NULL, NULL));
		scenarios[i]();
		HOLDS(tse_sched_check_complete(&sched));
		tse_sched_fini(&sched);
	}
}
