/* Collects the arguments of a call. */
#include "progress.h"

#define ARGS_INITIAL 16

bool
daos_call_require(struct daos_call *call, bool condition)
{
	if (!condition && call->rc == 0)
		call->rc = -DER_INVAL;
	return call->rc == 0;
}

void
daos_call_add(struct daos_call *call, struct daos_arg arg)
{
	bool is_missing = arg.mode != 0 && arg.address == NULL && arg.size > 0;

	if (!daos_call_require(call, !is_missing || (arg.mode & ARG_OPTIONAL)))
		return;
	if (call->count == call->capacity) {
		unsigned int     capacity = call->capacity ? 2 * call->capacity : ARGS_INITIAL;
		struct daos_arg *args     = reallocarray(call->args, capacity, sizeof(*args));

		if (args == NULL) {
			call->rc = -DER_NOMEM;
			return;
		}
		call->args     = args;
		call->capacity = capacity;
	}
	if (is_missing)
		arg.size = 0;
	/* No result is larger, whatever room the caller offers. */
	if (arg.mode & ARG_OUT)
		arg.size = MIN(arg.size, DAOS_VALUE_BYTES_MAX);
	call->args[call->count++] = arg;
}

void
daos_call_number(struct daos_call *call, uint64_t value)
{
	daos_call_add(call, (struct daos_arg){.value = value});
}

void
daos_call_array(struct daos_call *call, const void *items, uint64_t count, size_t item_size, unsigned int mode)
{
	/* A negative count arrives as a huge one. */
	if (daos_call_require(call, count <= INT64_MAX / item_size))
		daos_call_add(call, (struct daos_arg){.mode = mode, .address = (void *)items, .size = count * item_size});
}

void
daos_call_string(struct daos_call *call, const char *text, unsigned int mode)
{
	daos_call_array(call, text, text ? strlen(text) : 1, 1, ARG_IN | mode);
}

void
daos_call_result(struct daos_call *call, void *destination, size_t size, daos_deliver_t deliver, unsigned int mode)
{
	daos_call_add(call, (struct daos_arg){.mode = ARG_OUT | mode, .address = destination, .size = size, .deliver = deliver});
}

int
daos_call_run(struct daos_call *call, daos_event_t *ev)
{
	struct daos_op *op = NULL;
	int             rc = call->is_posix ? daos_der2errno(call->rc) : call->rc;

	if (rc == 0)
		rc = daos_op_begin(call->is_posix, ev, &op);
	if (rc != 0) {
		free(call->args);
		return rc;
	}
	daos_channel_submit(call, op);
	return daos_op_end(op);
}
