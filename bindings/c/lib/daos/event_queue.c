/* Event queues. They exist only in this process; the bridge knows nothing of them. */
#include "event.h"

static D_LIST_HEAD(queues);
static uint64_t last_cookie;

struct queue *
queue_find(daos_handle_t eqh)
{
	struct queue *queue;

	d_list_for_each_entry(queue, &queues, link) {
		if (queue->cookie == eqh.cookie)
			return queue;
	}
	return NULL;
}

int
daos_eq_create(daos_handle_t *eqh)
{
	struct queue *queue = NULL;
	int           rc    = 0;

	daos_lock();
	if (eqh == NULL) {
		rc = -DER_INVAL;
	} else if (!library_is_initialized()) {
		rc = -DER_UNINIT;
	} else if ((queue = calloc(1, sizeof(*queue))) == NULL) {
		rc = -DER_NOMEM;
	} else {
		eqh->cookie = queue->cookie = ++last_cookie;
		D_INIT_LIST_HEAD(&queue->running);
		D_INIT_LIST_HEAD(&queue->completed);
		d_list_add(&queue->link, &queues);
	}
	daos_unlock();
	return rc;
}

static bool
is_unused(void *arg)
{
	struct queue *queue = arg;

	return d_list_empty(&queue->running) && queue->pollers == 0;
}

int
daos_eq_destroy(daos_handle_t eqh, int flags)
{
	struct queue *queue;
	int           rc = 0;

	daos_lock();
	queue = queue_find(eqh);
	if (queue == NULL || queue->is_closing) {
		rc = -DER_NONEXIST;
	} else if (!(flags & DAOS_EQ_DESTROY_FORCE) && !(d_list_empty(&queue->running) && d_list_empty(&queue->completed))) {
		rc = -DER_BUSY;
	} else {
		queue->is_closing = true;
		daos_wake_all();
		daos_wait_until(is_unused, queue, DAOS_EQ_WAIT);
		while (!d_list_empty(&queue->completed))
			event_reap(d_list_entry(queue->completed.next, struct event, in_queue));
		d_list_del(&queue->link);
		free(queue);
	}
	daos_unlock();
	return rc;
}

static bool
has_completed(void *arg)
{
	struct queue *queue = arg;

	return !d_list_empty(&queue->completed) || queue->is_closing;
}

static bool
has_completed_or_is_idle(void *queue)
{
	return has_completed(queue) || d_list_empty(&((struct queue *)queue)->running);
}

int
daos_eq_poll(daos_handle_t eqh, int wait_running, int64_t timeout, unsigned int nevents, daos_event_t **events)
{
	struct queue *queue;
	unsigned int  count = 0;

	if (nevents == 0 || events == NULL)
		return -DER_INVAL;
	daos_lock();
	queue = queue_find(eqh);
	if (queue == NULL) {
		daos_unlock();
		return -DER_NONEXIST;
	}
	queue->pollers++;
	daos_wait_until(wait_running ? has_completed_or_is_idle : has_completed, queue, timeout);
	queue->pollers--;
	while (count < nevents && !d_list_empty(&queue->completed)) {
		struct event *event = d_list_entry(queue->completed.next, struct event, in_queue);

		event_reap(event);
		events[count++] = event_public(event);
	}
	if (queue->is_closing)
		daos_wake_all();
	daos_unlock();
	return count;
}

static unsigned int
collect(d_list_t *list, unsigned int count, unsigned int capacity, daos_event_t **events)
{
	struct event *event;

	d_list_for_each_entry(event, list, in_queue) {
		if (events != NULL && count == capacity)
			break;
		if (events != NULL)
			events[count] = event_public(event);
		count++;
	}
	return count;
}

int
daos_eq_query(daos_handle_t eqh, daos_eq_query_t query, unsigned int nevents, daos_event_t **events)
{
	struct queue *queue;
	int           count = 0;

	if (nevents == 0)
		events = NULL;
	daos_lock();
	queue = queue_find(eqh);
	if (queue != NULL && (query & DAOS_EQR_COMPLETED))
		count = collect(&queue->completed, count, nevents, events);
	if (queue != NULL && (query & DAOS_EQR_WAITING))
		count = collect(&queue->running, count, nevents, events);
	daos_unlock();
	return queue == NULL ? -DER_NONEXIST : count;
}

/* daos_eq_destroy must not wait for the parent's threads. */
void
queues_reset_in_child(void)
{
	struct queue *queue;

	d_list_for_each_entry(queue, &queues, link)
		queue->pollers = 0;
}
