/* This process's connection to the bridge: shared memory that holds the frames, and a socket that carries their offsets. */
#include <sys/mman.h>
#include <sys/socket.h>

#include "progress.h"
#include "wire.h"

/* Bounds the list that each submission and reply searches. */
#define CALLS_MAX        1024
#define REPLIES_PER_READ 256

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
	int          socket;
	int          memory_fd;
	char        *memory; /* outlives the socket: other threads copy from it without the lock */
	bool         has_replied;
	bool         is_draining; /* daos_fini waits for the calls in flight, and then for the bridge */
	bool         is_closing;
	bool         is_broken; /* until daos_fini, so that no call pretends that nothing was lost */
	unsigned int request_count;
	d_list_t     requests;
	d_list_t     replied;
} channel = {.socket = -1, .memory_fd = -1, .requests = D_LIST_HEAD_INIT(channel.requests), .replied = D_LIST_HEAD_INIT(channel.replied)};

int
channel_socket(void)
{
	return channel.socket;
}

static int
map_memory(void)
{
	int   fd     = memfd_create("daos_channel", MFD_CLOEXEC);
	void *memory = MAP_FAILED;

	if (fd >= 0 && ftruncate(fd, DAOS_WIRE_MEMORY_BYTES) == 0)
		memory = mmap(NULL, DAOS_WIRE_MEMORY_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (memory == MAP_FAILED) {
		D_ERROR("cannot create the memory that libdaos shares with its bridge: %m\n");
		if (fd >= 0)
			close(fd);
		return -DER_NOMEM;
	}
	channel.memory_fd = fd;
	channel.memory    = memory;
	return 0;
}

static int
ensure_open(void)
{
	int ends[2];
	int rc;

	if (channel.is_broken || channel.is_closing)
		return -DER_UNREACH;
	if (channel.socket >= 0)
		return 0;
	if (channel.memory == NULL && (rc = map_memory()) != 0)
		return rc;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
		D_ERROR("cannot create a socket to the bridge of libdaos: %m\n");
		return -DER_NOMEM;
	}
	rc = bridge_attach(ends[1], channel.memory_fd);
	close(ends[1]);
	if (rc != 0) {
		close(ends[0]);
		return rc;
	}
	channel.socket      = ends[0];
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
	if (DAOS_WIRE_MEMORY_BYTES - offset < request->size)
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
	if (channel.socket < 0) {
		mark_replied(request, true);
		daos_wake_all();
		return;
	}
	request->is_sent = true;
	if (TEMP_FAILURE_RETRY(send(channel.socket, &request->offset, sizeof(request->offset), MSG_NOSIGNAL)) < 0)
		shutdown(channel.socket, SHUT_RDWR);
}

void
daos_channel_submit(struct daos_call *call, struct daos_op *op)
{
	struct request *request = malloc(sizeof(*request));
	uint64_t        size    = frame_size(call);
	int             rc      = call->rc;

	daos_lock();
	if (rc == 0)
		rc = request == NULL ? -DER_NOMEM : size > DAOS_WIRE_MEMORY_BYTES ? -DER_OVERFLOW : ensure_open();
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

	close(channel.socket);
	channel.socket = -1;
	d_list_for_each_entry(request, &channel.requests, by_offset) {
		if (request->is_sent)
			mark_replied(request, true);
	}
}

void
channel_receive(void)
{
	uint32_t        offsets[REPLIES_PER_READ];
	struct request *request;
	/* The bridge writes whole offsets, and a Unix socket splits a write only at multiples of their size. */
	ssize_t         got = recv(channel.socket, offsets, sizeof(offsets), MSG_DONTWAIT);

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
is_idle(void *unused)
{
	return channel.request_count == 0;
}

static bool
is_closed(void *unused)
{
	return channel.socket < 0;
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
	if (channel.socket >= 0)
		shutdown(channel.socket, SHUT_WR);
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
	if (channel.socket >= 0)
		close(channel.socket);
	if (channel.memory != NULL) {
		munmap(channel.memory, DAOS_WIRE_MEMORY_BYTES);
		close(channel.memory_fd);
	}
	channel.socket      = -1;
	channel.memory      = NULL;
	channel.is_draining = false;
	channel.is_closing  = false;
}
