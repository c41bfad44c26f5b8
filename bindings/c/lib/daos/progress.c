/* The lock, and the loop in which threads wait. One of them polls the socket; the others sleep on a condition variable. */
#include <poll.h>
#include <sched.h>
#include <sys/eventfd.h>

#include "progress.h"

#define USEC_PER_SEC 1000000
/* Longer timeouts, which could overflow a deadline, are the same as none: 30 years. */
#define TIMEOUT_US_MAX 1000000000000000
/* How long the polling thread may miss a wake-up if there is no descriptor left for an eventfd. */
#define POLL_US_WITHOUT_EVENTFD 1000

static pthread_mutex_t lock    = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t  changed = PTHREAD_COND_INITIALIZER;
static bool            is_polled;
static int             wake_fd = -1; /* interrupts the thread that polls */

void
daos_lock(void)
{
	pthread_mutex_lock(&lock);
}

void
daos_unlock(void)
{
	pthread_mutex_unlock(&lock);
}

void
daos_wake_all(void)
{
	pthread_cond_broadcast(&changed);
	if (is_polled && wake_fd >= 0)
		eventfd_write(wake_fd, 1);
}

int64_t
daos_now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * USEC_PER_SEC + now.tv_nsec / NSEC_PER_USEC;
}

static struct timespec
timespec_of(int64_t us)
{
	return (struct timespec){.tv_sec = us / USEC_PER_SEC, .tv_nsec = us % USEC_PER_SEC * NSEC_PER_USEC};
}

static void
poll_channel(int64_t timeout_us)
{
	if (wake_fd < 0)
		wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

	struct pollfd   fds[]   = {{.fd = channel_socket(), .events = POLLIN}, {.fd = wake_fd, .events = POLLIN}};
	struct timespec timeout = timespec_of(wake_fd < 0 ? MIN(timeout_us, POLL_US_WITHOUT_EVENTFD) : timeout_us);
	eventfd_t       wakes;

	is_polled = true;
	daos_unlock();
	/* An application that spins on its queue may share its core with the bridge. */
	if (ppoll(fds, ARRAY_SIZE(fds), &timeout, NULL) == 0 && timeout_us == 0)
		sched_yield();
	daos_lock();
	is_polled = false;
	if (fds[1].revents != 0)
		eventfd_read(wake_fd, &wakes);
	if (fds[0].revents != 0)
		channel_receive();
	/* Another thread has to take over if this one is done. */
	pthread_cond_broadcast(&changed);
}

bool
daos_wait_until(bool (*is_done)(void *arg), void *arg, int64_t timeout_us)
{
	int64_t left_us     = timeout_us < 0 ? TIMEOUT_US_MAX : MIN(timeout_us, TIMEOUT_US_MAX);
	int64_t deadline_us = daos_now_us() + left_us;

	for (bool is_first = true;; is_first = false) {
		while (channel_complete_one() || daos_op_fail_orphan())
			;
		if (is_done(arg))
			return true;
		if (!is_first && (left_us = deadline_us - daos_now_us()) <= 0)
			return false;
		if (!is_polled && channel_socket() >= 0) {
			poll_channel(left_us);
		} else {
			struct timespec deadline = timespec_of(deadline_us);

			pthread_cond_clockwait(&changed, &lock, CLOCK_MONOTONIC, &deadline);
		}
	}
}

/* The child has none of the other threads, and must not share a descriptor that wakes its parent. */
static void
reset_in_child(void)
{
	pthread_cond_init(&changed, NULL);
	if (wake_fd >= 0)
		close(wake_fd);
	wake_fd   = -1;
	is_polled = false;
	channel_reset_in_child();
	operations_reset_in_child();
	queues_reset_in_child();
	daos_unlock();
}

__attribute__((constructor)) static void
prepare_for_fork(void)
{
	pthread_atfork(daos_lock, daos_unlock, reset_in_child);
}
