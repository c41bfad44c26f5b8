/* This process's connection to the bridge: shared memory that holds the frames, and a socket that carries their offsets. */
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "progress.h"
#include "wire.h"

/* Bounds the list that each submission and reply searches. */
#define CALLS_MAX        1024
#define REPLIES_PER_READ 256
#define MEMORY_BYTES_MIN (64u << 10)

/* A call that occupies a frame. */
struct request {
	d_list_t         by_offset;
	d_list_t         replied; /* unlinked until then */
	struct daos_call call;
	struct daos_op  *op;
	uint32_t         offset;
	uint32_t         size;
	bool             is_sent;
	bool             is_lost; /* there will be no reply */
};

static struct {
	struct descriptor socket;
	bool         is_open; /* as far as is known: the application may have closed the socket */
	uint32_t     memory_bytes;
	char        *memory; /* outlives the socket: other threads copy from it without the lock */
	bool         has_replied;
	bool         is_draining; /* daos_fini waits for the calls in flight, and then for the bridge */
	bool         is_closing;
	bool         is_broken; /* until daos_fini, so that no call pretends that nothing was lost */
	unsigned int request_count;
	d_list_t     requests;
	d_list_t     replied;
} channel = {.socket.fd = -1, .requests = D_LIST_HEAD_INIT(channel.requests), .replied = D_LIST_HEAD_INIT(channel.replied)};

int
channel_socket(void)
{
	return descriptor_get(&channel.socket);
}

/* The memory is a file, so `ulimit -f` applies to it. */
static uint32_t
allowed_memory_bytes(void)
{
	struct rlimit limit = {.rlim_cur = RLIM_INFINITY};

	getrlimit(RLIMIT_FSIZE, &limit);
	return MIN(limit.rlim_cur, DAOS_WIRE_MEMORY_BYTES);
}

uint64_t
channel_memory_bytes(void)
{
	uint32_t bytes = __atomic_load_n(&channel.memory_bytes, __ATOMIC_RELAXED);

	return bytes > 0 ? bytes : allowed_memory_bytes();
}

static void
unmap_memory(void)
{
	if (channel.memory != NULL)
		munmap(channel.memory, channel.memory_bytes);
	channel.memory = NULL;
	__atomic_store_n(&channel.memory_bytes, 0, __ATOMIC_RELAXED);
}

/* Returns the descriptor of the memory, or -1. */
static int
map_memory(void)
{
	uint32_t bytes  = allowed_memory_bytes();
	void    *memory = MAP_FAILED;
	int      fd;

	if (bytes < MEMORY_BYTES_MIN) {
		D_ERROR("libdaos needs a file size limit (ulimit -f) of at least %u bytes\n", MEMORY_BYTES_MIN);
		return -1;
	}
	fd = memfd_create("daos_channel", MFD_CLOEXEC);
	if (fd >= 0 && ftruncate(fd, bytes) == 0)
		memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (memory == MAP_FAILED) {
		D_ERROR("cannot create the memory that libdaos shares with its bridge: %m\n");
		if (fd >= 0)
			close(fd);
		return -1;
	}
	channel.memory = memory;
	__atomic_store_n(&channel.memory_bytes, bytes, __ATOMIC_RELAXED);
	return fd;
}

static bool
is_idle(void *unused)
{
	return channel.request_count == 0;
}

/* Each channel has memory of its own: the bridge may still use that of the last. */
static int
ensure_open(void)
{
	struct descriptor other_end;
	int               memory_fd;
	int               rc;

	channel_notice_loss();
	if (channel.is_broken || channel.is_closing)
		return -DER_UNREACH;
	if (channel.is_open)
		return 0;
	if (channel.memory != NULL && !is_idle(NULL))
		return -DER_UNREACH;
	unmap_memory();
	memory_fd = map_memory();
	if (memory_fd < 0)
		return -DER_NOMEM;
	rc = descriptor_pair(SOCK_STREAM, &channel.socket, &other_end);
	if (rc != 0) {
		D_ERROR("cannot create a socket to the bridge of libdaos: %s\n", strerror(rc));
		close(memory_fd);
		return -DER_NOMEM;
	}
	rc = bridge_attach(other_end.fd, memory_fd);
	descriptor_close(&other_end);
	close(memory_fd);
	if (rc != 0) {
		descriptor_close(&channel.socket);
		return rc;
	}
	channel.is_open     = true;
	channel.has_replied = false;
	daos_wake_all();
	return 0;
}

/* First fit, which keeps the memory in use, and thus resident, at the low end. */
static bool
place(void *arg)
{
	struct request *request = arg;
	struct request *next;
	uint32_t        offset = 0;

	if (channel.request_count == CALLS_MAX)
		return false;
	d_list_for_each_entry(next, &channel.requests, by_offset) {
		if (next->offset - offset >= request->size)
			break;
		offset = next->offset + next->size;
	}
	if (channel.memory_bytes - offset < request->size)
		return false;
	request->offset = offset;
	d_list_add_tail(&request->by_offset, &next->by_offset);
	channel.request_count++;
	return true;
}

static void
mark_replied(struct request *request, bool is_lost)
{
	request->is_sent = false;
	request->is_lost = is_lost;
	d_list_add_tail(&request->replied, &channel.replied);
}

/* The bridge reads whatever else it does, so this cannot block for long. A failure shows as the end of the socket. */
static void
send_request(struct request *request)
{
	if (channel_socket() < 0) {
		mark_replied(request, true);
		daos_wake_all();
		return;
	}
	request->is_sent = true;
	if (TEMP_FAILURE_RETRY(send(channel.socket.fd, &request->offset, sizeof(request->offset), MSG_NOSIGNAL)) < 0)
		shutdown(channel.socket.fd, SHUT_RDWR);
}

void
daos_channel_submit(struct daos_call *call, struct daos_op *op)
{
	struct request *request = malloc(sizeof(*request));
	uint64_t        size    = frame_size(call);
	int             rc      = call->rc;

	daos_lock();
	if (rc == 0)
		rc = request == NULL ? -DER_NOMEM : ensure_open();
	if (rc == 0 && size > channel.memory_bytes)
		rc = -DER_OVERFLOW;
	if (rc != 0) {
		daos_op_fail(op, rc);
		daos_unlock();
		free(call->args);
		free(request);
		return;
	}
	*request = (struct request){.call = *call, .op = op, .size = size};
	/* Completing earlier calls frees their frames, so an application that submits without polling cannot get stuck. */
	daos_wait_until(place, request, DAOS_EQ_WAIT);
	op->holds++;
	daos_unlock();

	frame_write(call, channel.memory, request->offset);

	daos_lock();
	send_request(request);
	daos_unlock();
}

static void
lose_requests(void)
{
	struct request *request;

	descriptor_close(&channel.socket);
	channel.is_open = false;
	d_list_for_each_entry(request, &channel.requests, by_offset) {
		if (request->is_sent)
			mark_replied(request, true);
	}
}

/* The bridge then closes this process's handles, so that calls with them fail. New ones can be opened. */
bool
channel_notice_loss(void)
{
	if (!channel.is_open || channel_socket() >= 0)
		return false;
	lose_requests();
	daos_wake_all();
	return true;
}

void
daos_cancel_all(void)
{
	daos_lock();
	/* A thread that polls the socket would keep it open. */
	if (channel_socket() >= 0)
		shutdown(channel.socket.fd, SHUT_RDWR);
	channel.is_broken = true;
	lose_requests();
	daos_wake_all();
	daos_unlock();
}

void
channel_receive(void)
{
	uint32_t        offsets[REPLIES_PER_READ];
	struct request *request;
	ssize_t         got;

	if (channel_notice_loss() || !channel.is_open)
		return;
	/* The bridge writes whole offsets, and a Unix socket splits a write only at multiples of their size. */
	got = recv(channel.socket.fd, offsets, sizeof(offsets), MSG_DONTWAIT);
	if (got < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (got <= 0) {
		/* A bridge that fails to start has said why. */
		if (channel.has_replied && !channel.is_closing)
			D_ERROR("the bridge process of libdaos has died; its handles are lost: call daos_fini and daos_init to start again\n");
		channel.is_broken = true;
		lose_requests();
		return;
	}
	channel.has_replied = true;
	for (size_t i = 0; i < got / sizeof(*offsets); i++) {
		d_list_for_each_entry(request, &channel.requests, by_offset) {
			if (request->offset == offsets[i] && request->is_sent) {
				mark_replied(request, false);
				break;
			}
		}
	}
}

bool
channel_complete_one(void)
{
	struct request *request = d_list_pop_entry(&channel.replied, struct request, replied);
	struct daos_op *op;
	int             status = 0;
	int             rc     = -DER_UNREACH;

	if (request == NULL)
		return false;
	if (!request->is_lost) {
		daos_unlock();
		rc = frame_read(&request->call, channel.memory, request->offset, &status);
		daos_lock();
	}
	op = request->op;
	if (op->rc == 0)
		op->rc = status;
	daos_op_fail(op, rc);
	d_list_del(&request->by_offset);
	channel.request_count--;
	free(request->call.args);
	free(request);
	daos_wake_all();
	daos_op_release(op);
	return true;
}

static bool
is_closed(void *unused)
{
	return !channel.is_open;
}

static bool
is_not_draining(void *unused)
{
	return !channel.is_draining;
}

void
channel_wait_for_close(void)
{
	daos_wait_until(is_not_draining, NULL, DAOS_EQ_WAIT);
}

void
channel_close(void)
{
	channel.is_draining = true;
	daos_wait_until(is_idle, NULL, DAOS_EQ_WAIT);
	channel.is_closing = true;
	if (channel_socket() >= 0)
		shutdown(channel.socket.fd, SHUT_WR);
	daos_wait_until(is_closed, NULL, DAOS_EQ_WAIT);
	bridge_detach();
	channel.is_draining = false;
	channel.is_closing  = false;
	channel.is_broken   = false;
	daos_wake_all();
}

/* The calls in flight are the parent's. Their events fail in the child, the next time it waits. */
void
channel_reset_in_child(void)
{
	struct request *request;

	D_INIT_LIST_HEAD(&channel.replied);
	d_list_for_each_entry(request, &channel.requests, by_offset)
		mark_replied(request, true);
	descriptor_close(&channel.socket);
	unmap_memory();
	channel.is_open     = false;
	channel.is_draining = false;
	channel.is_closing  = false;
}
