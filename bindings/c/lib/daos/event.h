/* The private state of events and queues. All of it is protected by the library's lock. */
#ifndef DAOS_EVENT_PRIVATE_H
#define DAOS_EVENT_PRIVATE_H

#include "progress.h"

struct queue {
	d_list_t     link;
	uint64_t     cookie;
	d_list_t     running;
	d_list_t     completed;
	unsigned int pollers;
	bool         is_closing;
};

/* Lies in ev_private of the caller's daos_event_t. */
struct __attribute__((may_alias)) event {
	uint64_t         magic;
	daos_ev_status_t status;
	bool             is_waiting_for_children; /* its own operation is over, or it is a barrier */
	daos_handle_t    eqh; /* not a pointer: the queue may be destroyed first */
	d_list_t         in_queue;
	struct event    *parent;
	d_list_t         children;
	d_list_t         sibling;
	d_list_t         callbacks;
};

static inline daos_event_t *
event_public(struct event *event)
{
	return container_of((void *)event, daos_event_t, ev_private);
}

/* NULL if the handle is not that of a queue. */
struct queue *queue_find(daos_handle_t eqh);
/* Takes a completed event from its queue, and makes it and its children ready for their next operations. */
void          event_reap(struct event *event);

#endif
