/*
 * The C side of c_perf: `worker POOL CONTAINER FILE FILE_BYTES`. It prints the ID of its bridge and the seconds that its first call took.
 * Then, for each line `IS_WRITE BYTES DEPTH MS` of its input, it runs one round and prints operations, seconds and CPU seconds.
 */
#include <daos_fs.h>
#include <sys/prctl.h>

#define DEPTH_MAX 64

static dfs_t     *dfs;
static dfs_obj_t *file;
static size_t     file_bytes;
static clockid_t  bridge_clock;

struct round {
	int    is_write;
	size_t bytes;
	int    depth; /* 1: blocking calls */
	double ms;
};

static void
check(int rc, const char *what)
{
	if (rc == 0)
		return;
	fprintf(stderr, "%s failed: %s\n", what, rc < 0 ? d_errstr(rc) : strerror(rc));
	exit(1);
}

static double
seconds_of(clockid_t clock)
{
	struct timespec now;

	clock_gettime(clock, &now);
	return now.tv_sec + now.tv_nsec / 1e9;
}

static double
cpu_seconds(void)
{
	return seconds_of(CLOCK_PROCESS_CPUTIME_ID) + seconds_of(bridge_clock);
}

static void
transfer(const struct round *round, long index, char *buffer, daos_size_t *size, daos_event_t *ev)
{
	d_sg_list_t sgl    = {.sg_nr = 1, .sg_iovs = &(d_iov_t){buffer, round->bytes, round->bytes}};
	daos_off_t  offset = index * round->bytes % file_bytes;

	check(round->is_write ? dfs_write(dfs, file, &sgl, offset, ev) : dfs_read(dfs, file, &sgl, offset, size, ev), "a transfer");
}

static long
run(const struct round *round, char *buffers, double deadline)
{
	daos_event_t  events[DEPTH_MAX], *done[DEPTH_MAX];
	daos_size_t   sizes[DEPTH_MAX];
	daos_handle_t eq;
	long          count = 0;
	int           polled;

	if (round->depth == 1) {
		while (count == 0 || seconds_of(CLOCK_MONOTONIC) < deadline)
			transfer(round, count++, buffers, sizes, NULL);
		return count;
	}
	check(daos_eq_create(&eq), "daos_eq_create");
	for (polled = 0; polled < round->depth; polled++)
		check(daos_event_init(done[polled] = &events[polled], eq, NULL), "daos_event_init");
	for (; polled > 0; polled = daos_eq_poll(eq, 1, DAOS_EQ_WAIT, DEPTH_MAX, done)) {
		for (int i = 0; i < polled; i++) {
			long slot = done[i] - events;

			check(done[i]->ev_error, "a transfer");
			if (count == 0 || seconds_of(CLOCK_MONOTONIC) < deadline)
				transfer(round, count++, buffers + slot * round->bytes, &sizes[slot], done[i]);
		}
	}
	check(daos_eq_destroy(eq, 0), "daos_eq_destroy");
	return count;
}

/* The bridge is an orphan, which this process adopts to learn its ID. */
static pid_t
adopted_child(void)
{
	FILE *children = fopen("/proc/thread-self/children", "r");
	pid_t child    = 0;

	check(children != NULL && fscanf(children, "%d", &child) == 1 ? 0 : ECHILD, "finding the bridge");
	fclose(children);
	return child;
}

int
main(int argc, char **argv)
{
	double       started = seconds_of(CLOCK_MONOTONIC), first_call;
	struct round round;
	pid_t        bridge;

	check(argc == 5 && prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 ? dfs_init() : EINVAL, "the start");
	check(dfs_connect(argv[1], NULL, argv[2], O_RDWR, NULL, &dfs), "dfs_connect");
	first_call = seconds_of(CLOCK_MONOTONIC) - started;
	check(dfs_lookup(dfs, argv[3], O_RDWR, &file, NULL, NULL), "dfs_lookup");
	file_bytes = atol(argv[4]);
	bridge     = adopted_child();
	check(clock_getcpuclockid(bridge, &bridge_clock), "clock_getcpuclockid");
	D_PRINT("%d %f\n", bridge, first_call);
	while (scanf("%d %zu %d %lf", &round.is_write, &round.bytes, &round.depth, &round.ms) == 4) {
		char  *buffers = malloc(round.depth * round.bytes);
		double cpu;
		long   count;

		check(buffers != NULL && round.depth <= DEPTH_MAX ? 0 : ENOMEM, "a round");
		memset(buffers, 1, round.depth * round.bytes);
		cpu     = cpu_seconds();
		started = seconds_of(CLOCK_MONOTONIC);
		count   = run(&round, buffers, started + round.ms / 1e3);
		D_PRINT("%ld %f %f\n", count, seconds_of(CLOCK_MONOTONIC) - started, cpu_seconds() - cpu);
		free(buffers);
	}
	return dfs_fini();
}
