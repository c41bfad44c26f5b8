/* Lists of tasks that an application keeps for itself, and protects itself. */
#include "task.h"

static tse_task_t *
task_at(d_list_t *link)
{
	return &d_list_entry(link, struct task, in_user_list)->public;
}

int
tse_task_list_add(tse_task_t *task, d_list_t *head)
{
	if (task == NULL || head == NULL || !d_list_empty(&task_of(task)->in_user_list))
		return -DER_INVAL;
	d_list_add_tail(&task_of(task)->in_user_list, head);
	return 0;
}

void
tse_task_list_del(tse_task_t *task)
{
	if (task != NULL)
		d_list_del_init(&task_of(task)->in_user_list);
}

tse_task_t *
tse_task_list_first(d_list_t *head)
{
	return head == NULL || d_list_empty(head) ? NULL : task_at(head->next);
}

void
tse_task_list_sched(d_list_t *head, bool instant)
{
	for (tse_task_t *task; (task = tse_task_list_first(head)) != NULL;) {
		int rc;

		tse_task_list_del(task);
		rc = tse_task_schedule(task, instant);
		if (rc != 0)
			tse_task_complete(task, rc);
	}
}

void
tse_task_list_abort(d_list_t *head, int rc)
{
	for (tse_task_t *task; (task = tse_task_list_first(head)) != NULL;) {
		tse_task_list_del(task);
		tse_task_complete(task, rc);
	}
}

/* Reads nothing after the last callback, which may free the head. */
int
tse_task_list_traverse(d_list_t *head, tse_task_cb_t cb, void *arg)
{
	int last_error = 0;

	if (head == NULL || cb == NULL)
		return -DER_INVAL;
	for (d_list_t *link = head->next, *next; link != head; link = next) {
		int rc;

		next = link->next;
		rc   = cb(task_at(link), arg);
		if (rc != 0)
			last_error = rc;
	}
	return last_error;
}

int
tse_task_list_traverse_adv(d_list_t *head, tse_task_cb_t cb, void *arg)
{
	return tse_task_list_traverse(head, cb, arg);
}

static int
depend_on(tse_task_t *member, void *dependency)
{
	return tse_task_register_deps(member, 1, &(tse_task_t *){dependency});
}

int
tse_task_list_depend(d_list_t *head, tse_task_t *task)
{
	return tse_task_list_traverse(head, depend_on, task);
}

static int
precede(tse_task_t *member, void *dependent)
{
	return depend_on(dependent, member);
}

int
tse_task_depend_list(tse_task_t *task, d_list_t *head)
{
	return tse_task_list_traverse(head, precede, task);
}
