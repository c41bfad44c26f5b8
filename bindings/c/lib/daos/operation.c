/* Ties the calls of one API function to its event, or to the thread that waits for it. */
#include "progress.h"

int
daos_op_begin(bool is_posix, daos_event_t *ev, struct daos_op **op)
{
	int rc = 0;

	*op = malloc(sizeof(**op));
	if (*op == NULL)
		return is_posix ? ENOMEM : -DER_NOMEM;
	**op = (struct daos_op){.holds = 1, .is_posix = is_posix, .ev = ev};
	if (ev != NULL) {
		daos_lock();
		rc = daos_event_launch(ev);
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
		daos_op_release(op);
	} else {
		daos_wait_until(has_no_calls, op, DAOS_EQ_WAIT);
		rc = op->rc;
		free(op);
	}
	daos_unlock();
	return rc;
}
