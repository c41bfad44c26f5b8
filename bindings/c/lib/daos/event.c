/* Events: READY, then RUNNING from the launch of an operation, then COMPLETED until a poll or a test makes them READY again. */
#include "event.h"

#define EVENT_MAGIC     0x746e6576655f6164ULL
#define FINALIZED_MAGIC 0x696e6966655f6164ULL

_Static_assert(sizeof(struct event) <= sizeof(((daos_event_t *)0)->ev_private), "the private state must fit the public event");

struct callback {
	d_list_t             link;
	daos_event_comp_cb_t function;
	void                *arg;
};

/* NULL unless the event is initialized. */
static struct event *
event_of(daos_event_t *ev)
{
	struct event *event = ev ? (void *)&ev->ev_private : NULL;

	return event && event->magic == EVENT_MAGIC ? event : NULL;
}

static bool
has_child_in(struct event *event, daos_ev_status_t status)
{
	struct event *child;

	d_list_for_each_entry(child, &event->children, sibling) {
		if (child->status == status)
			return true;
	}
	return false;
}

/* DAOS launches an event also after daos_event_fini, on its former queue. A finalized event owns nothing, so it is as good as new. */
static struct event *
event_to_launch(daos_event_t *ev)
{
	struct event *event = ev ? (void *)&ev->ev_private : NULL;

	if (event != NULL && event->magic == FINALIZED_MAGIC) {
		event->magic  = EVENT_MAGIC;
		event->status = DAOS_EVS_READY;
	}
	return event_of(ev);
}

int
daos_event_launch(daos_event_t *ev)
{
	struct event *event = event_to_launch(ev);
	struct queue *queue;

	if (event == NULL)
		return -DER_INVAL;
	/* An event without a queue need not be tested before it is used again. */
	if (event->status == DAOS_EVS_COMPLETED && daos_handle_is_inval(event->eqh) && event->parent == NULL)
		event_reap(event);
	if (event->status != DAOS_EVS_READY || has_child_in(event, DAOS_EVS_READY))
		return -DER_NO_PERM;
	if (daos_handle_is_valid(event->eqh) && event->parent == NULL) {
		queue = queue_find(event->eqh);
		if (queue == NULL || queue->is_closing)
			return -DER_NONEXIST;
		d_list_add_tail(&event->in_queue, &queue->running);
	}
	event->status = DAOS_EVS_RUNNING;
	ev->ev_error  = 0;
	return 0;
}

static void
run_callbacks(struct event *event)
{
	daos_event_t    *ev = event_public(event);
	struct callback *callback;

	while ((callback = d_list_pop_entry(&event->callbacks, struct callback, link)) != NULL) {
		int rc = ev->ev_error;
		int returned;

		daos_unlock();
		returned = callback->function(callback->arg, ev, rc);
		free(callback);
		daos_lock();
		ev->ev_error = rc != 0 ? rc : returned;
	}
}

static void
finish_unless_children_run(struct event *event)
{
	daos_event_t *ev = event_public(event);
	struct event *child;

	if (!event->is_waiting_for_children || has_child_in(event, DAOS_EVS_RUNNING))
		return;
	event->is_waiting_for_children = false;
	d_list_for_each_entry(child, &event->children, sibling) {
		if (ev->ev_error == 0)
			ev->ev_error = event_public(child)->ev_error;
	}
	run_callbacks(event);
	event->status = DAOS_EVS_COMPLETED;
	if (!d_list_empty(&event->in_queue))
		d_list_move_tail(&event->in_queue, &queue_find(event->eqh)->completed);
	daos_wake_all();
	if (event->parent != NULL)
		finish_unless_children_run(event->parent);
}

void
daos_event_complete(daos_event_t *ev, int rc)
{
	struct event *event = (void *)&ev->ev_private;

	ev->ev_error                   = rc;
	event->is_waiting_for_children = true;
	finish_unless_children_run(event);
}

void
event_reap(struct event *event)
{
	struct event *child;

	d_list_del_init(&event->in_queue);
	event->status = DAOS_EVS_READY;
	d_list_for_each_entry(child, &event->children, sibling)
		child->status = DAOS_EVS_READY;
}

static int
initialize(struct event *event, daos_handle_t eqh, daos_event_t *parent_ev)
{
	struct event *parent = event_of(parent_ev);

	if (!library_is_initialized())
		return -DER_UNINIT;
	if (parent_ev != NULL && (parent == NULL || parent->status != DAOS_EVS_READY))
		return -DER_INVAL;
	if (parent != NULL && parent->parent != NULL)
		return -DER_NO_PERM;
	if (parent == NULL && daos_handle_is_valid(eqh) && queue_find(eqh) == NULL)
		return -DER_NONEXIST;
	*event = (struct event){.magic = EVENT_MAGIC, .status = DAOS_EVS_READY, .eqh = parent ? parent->eqh : eqh, .parent = parent};
	event_public(event)->ev_error = 0;
	D_INIT_LIST_HEAD(&event->in_queue);
	D_INIT_LIST_HEAD(&event->children);
	D_INIT_LIST_HEAD(&event->sibling);
	D_INIT_LIST_HEAD(&event->callbacks);
	if (parent != NULL)
		d_list_add_tail(&event->sibling, &parent->children);
	return 0;
}

int
daos_event_init(daos_event_t *ev, daos_handle_t eqh, daos_event_t *parent)
{
	int rc;

	daos_lock();
	rc = ev == NULL ? -DER_INVAL : initialize((void *)&ev->ev_private, eqh, parent);
	daos_unlock();
	return rc;
}

static void
finalize(struct event *event)
{
	struct event    *child;
	struct callback *callback;

	while ((child = d_list_pop_entry(&event->children, struct event, sibling)) != NULL)
		finalize(child);
	while ((callback = d_list_pop_entry(&event->callbacks, struct callback, link)) != NULL)
		free(callback);
	d_list_del_init(&event->in_queue);
	d_list_del_init(&event->sibling);
	/* The parent of a child may be freed from now on. */
	event->magic = event->parent == NULL ? FINALIZED_MAGIC : 0;
}

int
daos_event_fini(daos_event_t *ev)
{
	struct event *event;
	int           rc = 0;

	daos_lock();
	event = event_of(ev);
	if (event == NULL)
		rc = ev == NULL ? -DER_INVAL : 0; /* a child has ended with its parent */
	else if (event->status == DAOS_EVS_RUNNING || has_child_in(event, DAOS_EVS_RUNNING))
		rc = -DER_BUSY;
	else if (event->parent != NULL && event->parent->status != DAOS_EVS_READY)
		rc = -DER_INVAL;
	else
		finalize(event);
	daos_unlock();
	return rc;
}

daos_event_t *
daos_event_next(daos_event_t *parent, daos_event_t *child)
{
	struct event *event, *previous;
	d_list_t     *next = NULL;

	daos_lock();
	event    = event_of(parent);
	previous = event_of(child);
	if (event != NULL)
		next = previous ? previous->sibling.next : event->children.next;
	daos_unlock();
	return next == NULL || next == &event->children ? NULL : event_public(d_list_entry(next, struct event, sibling));
}

static bool
is_not_running(void *event)
{
	return ((struct event *)event)->status != DAOS_EVS_RUNNING;
}

int
daos_event_test(struct daos_event *ev, int64_t timeout, bool *flag)
{
	struct event *event;
	int           rc = 0;

	daos_lock();
	event = event_of(ev);
	if (event == NULL) {
		rc = -DER_INVAL;
	} else if (event->parent != NULL) {
		rc = -DER_NO_PERM;
	} else {
		bool is_over = daos_wait_until(is_not_running, event, timeout);

		if (is_over && event->status == DAOS_EVS_COMPLETED)
			event_reap(event);
		if (flag != NULL)
			*flag = is_over;
	}
	daos_unlock();
	return rc;
}

int
daos_event_register_comp_cb(struct daos_event *ev, daos_event_comp_cb_t cb, void *arg)
{
	struct event    *event = event_of(ev);
	struct callback *callback;

	if (event == NULL || cb == NULL)
		return -DER_INVAL;
	callback = malloc(sizeof(*callback));
	if (callback == NULL)
		return -DER_NOMEM;
	*callback = (struct callback){.function = cb, .arg = arg};
	daos_lock();
	d_list_add_tail(&callback->link, &event->callbacks);
	daos_unlock();
	return 0;
}

int
daos_event_parent_barrier(struct daos_event *ev)
{
	struct event *event;
	int           rc;

	daos_lock();
	event = event_of(ev);
	rc    = event == NULL || d_list_empty(&event->children) ? -DER_INVAL : daos_event_launch(ev);
	if (rc == 0)
		daos_event_complete(ev, 0);
	daos_unlock();
	return rc;
}

int
daos_event_abort(daos_event_t *ev)
{
	struct event *event;
	int           rc;

	daos_lock();
	event = event_of(ev);
	rc    = event == NULL ? -DER_INVAL : event->status == DAOS_EVS_RUNNING ? 0 : -DER_NO_PERM;
	daos_unlock();
	return rc;
}
