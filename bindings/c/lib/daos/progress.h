/*
 * Waiting and completion. The library has no thread of its own: one of the threads that wait reads the replies for all.
 * One lock protects the channel, all events and all queues. It is never held while data is copied or a callback runs.
 */
#ifndef DAOS_PROGRESS_H
#define DAOS_PROGRESS_H

#include "call.h"

void daos_lock(void);
void daos_unlock(void);

/* The monotonic clock of all timeouts. */
int64_t daos_now_us(void);

/* With the lock held: completes calls until `is_done` holds, and returns false if the timeout expires first. */
bool daos_wait_until(bool (*is_done)(void *arg), void *arg, int64_t timeout_us);
/* With the lock held: makes all waiting threads evaluate their conditions again. */
void daos_wake_all(void);

/* A socket of the library. `fd` is -1 when there is none. */
struct descriptor {
	int   fd;
	dev_t device;
	ino_t inode;
};

/* descriptor.c. Creates two connected sockets, and returns 0 or an errno. */
int  descriptor_pair(int type, struct descriptor *one, struct descriptor *other);
/* -1 once the application has closed it. */
int  descriptor_get(struct descriptor *descriptor);
void descriptor_close(struct descriptor *descriptor);

/* One API call, which consists of any number of calls to the bridge. */
struct daos_op {
	d_list_t      link; /* among those that have an event and are still being submitted */
	pthread_t     submitter;
	int           rc; /* the first error */
	unsigned int  holds; /* calls in flight, plus one until daos_op_end */
	bool          is_posix;
	daos_event_t *ev; /* NULL: the caller waits */
};

/* operation.c. All errors are in the convention that `is_posix` selects, except that of daos_op_fail. */
int  daos_op_begin(bool is_posix, daos_event_t *ev, struct daos_op **op);
int  daos_op_end(struct daos_op *op);
/* With the lock held: records a DER code; drops a hold, and completes the event with the last. */
void daos_op_fail(struct daos_op *op, int der);
void daos_op_release(struct daos_op *op);
/* With the lock held: after a fork, fails one operation that another thread was submitting. False if there is none. */
bool daos_op_fail_orphan(void);
void operations_reset_in_child(void);

/* channel.c. Without the lock: sends a call as part of an operation, and frees its arguments. */
void daos_channel_submit(struct daos_call *call, struct daos_op *op);
/* Without the lock: the size of the memory for calls in flight. */
uint64_t channel_memory_bytes(void);
/* With the lock held: the socket, or -1; reading the replies that it has; completing one call whose reply was read. */
int  channel_socket(void);
void channel_receive(void);
bool channel_complete_one(void);
/* With the lock held: true if the application has closed the socket since the last call. The calls in flight then fail. */
bool channel_notice_loss(void);
/* With the lock held: waits until the bridge has closed this process's handles. The next call opens a new channel. */
void channel_close(void);
void channel_wait_for_close(void);
void channel_reset_in_child(void);

/* frame.c */
uint64_t frame_size(const struct daos_call *call);
void     frame_write(const struct daos_call *call, char *memory, uint32_t offset);
/* Copies the results out. Returns 0 or a DER code; `status` is what the bridge reported. */
int      frame_read(const struct daos_call *call, const char *memory, uint32_t offset, int *status);

/* bridge.c. With the lock held: hands a channel to the bridge, which is started if there is none. */
int  bridge_attach(int socket_fd, int memory_fd);
void bridge_detach(void);
/* True if the bridge was started with another effective user than the caller has now. */
bool bridge_is_of_other_user(void);

/* event.c. With the lock held. Whoever launches an event completes it; callbacks run inside, with the lock released. */
int  daos_event_launch(daos_event_t *ev);
void daos_event_complete(daos_event_t *ev, int rc);

/* event_queue.c */
void queues_reset_in_child(void);

/* library.c. With the lock held. */
bool library_is_initialized(void);

#endif
