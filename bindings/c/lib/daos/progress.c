/* The lock, and the loop in which threads wait. One of them polls the socket; the others sleep on a condition variable. */
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>

#include "progress.h"

#define USEC_PER_SEC 1000000
/* Longer timeouts, which could overflow a deadline, are the same as none: 30 years. */
#define TIMEOUT_US_MAX 1000000000000000
/* How long the polling thread may miss a wake-up if there is no descriptor left for the sockets that wake it. */
#define POLL_US_WITHOUT_WAKER 1000
#define WAITING_CB_PERIOD_US  250000

static pthread_mutex_t lock    = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t  changed = PTHREAD_COND_INITIALIZER;
static bool            is_polled;
/* These interrupt the thread that polls. An eventfd has no inode of its own to be recognized by. */
static struct descriptor waker = {.fd = -1}, woken = {.fd = -1};

static struct {
	pthread_t         thread;
	daos_waiting_cb_t cb;
	bool              is_running; /* it may itself wait in a call */
} waiting;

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
	if (is_polled && descriptor_get(&waker) >= 0)
		send(waker.fd, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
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
close_waker(void)
{
	descriptor_close(&waker);
	descriptor_close(&woken);
}

static void
poll_channel(int socket_fd, int64_t timeout_us)
{
	if (waker.fd < 0 || descriptor_get(&woken) < 0) {
		close_waker();
		descriptor_pair(SOCK_STREAM, &waker, &woken);
	}

	struct pollfd   fds[]   = {{.fd = socket_fd, .events = POLLIN}, {.fd = woken.fd, .events = POLLIN}};
	struct timespec timeout = timespec_of(woken.fd < 0 ? MIN(timeout_us, POLL_US_WITHOUT_WAKER) : timeout_us);
	char            wakes[256];

	is_polled = true;
	daos_unlock();
	/* An application that spins on its queue may share its core with the bridge. */
	if (ppoll(fds, ARRAY_SIZE(fds), &timeout, NULL) == 0 && timeout_us == 0)
		sched_yield();
	daos_lock();
	is_polled = false;
	if (fds[1].revents != 0 && descriptor_get(&woken) >= 0 && recv(woken.fd, wakes, sizeof(wakes), MSG_DONTWAIT) == 0)
		close_waker();
	if (fds[0].revents != 0)
		channel_receive();
	/* Another thread has to take over if this one is done. */
	pthread_cond_broadcast(&changed);
}

void
daos_while_waiting(pthread_t thread, daos_waiting_cb_t cb)
{
	daos_lock();
	waiting.thread = thread;
	waiting.cb     = cb;
	daos_unlock();
}

static bool
has_waiting_cb(void)
{
	return waiting.cb != NULL && !waiting.is_running && pthread_equal(waiting.thread, pthread_self());
}

static void
run_waiting_cb(void)
{
	daos_waiting_cb_t cb = waiting.cb;

	waiting.is_running = true;
	daos_unlock();
	cb();
	daos_lock();
	waiting.is_running = false;
}

static bool
wait_until(bool (*is_done)(void *arg), void *arg, int64_t timeout_us)
{
	int64_t left_us     = timeout_us;
	int64_t deadline_us = daos_now_us() + left_us;

	for (bool is_first = true;; is_first = false) {
		int socket_fd;

		while (channel_complete_one() || daos_op_fail_orphan())
			;
		if (is_done(arg))
			return true;
		if (!is_first && (left_us = deadline_us - daos_now_us()) <= 0)
			return false;
		socket_fd = is_polled ? -1 : channel_socket();
		if (socket_fd >= 0) {
			poll_channel(socket_fd, left_us);
		} else if (is_polled || !channel_notice_loss()) {
			struct timespec deadline = timespec_of(deadline_us);

			pthread_cond_clockwait(&changed, &lock, CLOCK_MONOTONIC, &deadline);
		}
	}
}

bool
daos_wait_until(bool (*is_done)(void *arg), void *arg, int64_t timeout_us)
{
	int64_t left_us = timeout_us < 0 ? TIMEOUT_US_MAX : MIN(timeout_us, TIMEOUT_US_MAX);

	for (; left_us > WAITING_CB_PERIOD_US && has_waiting_cb(); left_us -= WAITING_CB_PERIOD_US) {
		if (wait_until(is_done, arg, WAITING_CB_PERIOD_US))
			return true;
		if (has_waiting_cb())
			run_waiting_cb();
	}
	return wait_until(is_done, arg, left_us);
}

/* The child has none of the other threads, and must not share a descriptor that wakes its parent. */
static void
reset_in_child(void)
{
	pthread_cond_init(&changed, NULL);
	close_waker();
	is_polled          = false;
	waiting.is_running = waiting.is_running && pthread_equal(waiting.thread, pthread_self());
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
