/* Ties the calls of one API function to its event, or to the thread that waits for it. */
#include "progress.h"

static D_LIST_HEAD(submitting);
/* In a forked child, those whose thread does not exist there. */
static D_LIST_HEAD(orphans);

int
daos_op_begin(bool is_posix, daos_event_t *ev, struct daos_op **op)
{
	int rc = 0;

	*op = malloc(sizeof(**op));
	if (*op == NULL)
		return is_posix ? ENOMEM : -DER_NOMEM;
	**op = (struct daos_op){.submitter = pthread_self(), .holds = 1, .is_posix = is_posix, .ev = ev};
	if (ev != NULL) {
		daos_lock();
		rc = daos_event_launch(ev);
		if (rc == 0)
			d_list_add(&(*op)->link, &submitting);
		daos_unlock();
	}
	if (rc != 0)
		D_FREE(*op);
	return is_posix ? daos_der2errno(rc) : rc;
}

void
daos_op_fail(struct daos_op *op, int der)
{
	if (op->rc == 0)
		op->rc = op->is_posix ? daos_der2errno(der) : der;
}

void
daos_op_release(struct daos_op *op)
{
	if (--op->holds > 0)
		return;
	daos_event_complete(op->ev, op->rc);
	free(op);
}

static bool
has_no_calls(void *op)
{
	return ((struct daos_op *)op)->holds == 1;
}

int
daos_op_end(struct daos_op *op)
{
	int rc = 0;

	daos_lock();
	if (op->ev != NULL) {
		d_list_del(&op->link);
		daos_op_release(op);
	} else {
		daos_wait_until(has_no_calls, op, DAOS_EQ_WAIT);
		rc = op->rc;
		free(op);
	}
	daos_unlock();
	return rc;
}

bool
daos_op_fail_orphan(void)
{
	struct daos_op *op = d_list_pop_entry(&orphans, struct daos_op, link);

	if (op == NULL)
		return false;
	daos_op_fail(op, -DER_UNREACH);
	daos_op_release(op);
	return true;
}

void
operations_reset_in_child(void)
{
	struct daos_op *op, *next;

	d_list_for_each_entry_safe(op, next, &submitting, link) {
		if (!pthread_equal(op->submitter, pthread_self()))
			d_list_move(&op->link, &orphans);
	}
}
