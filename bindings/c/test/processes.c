/* Forks, global handles, and the death of either side. */
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "check.h"

static int
status_of(pid_t child)
{
	int status;

	EQUAL(waitpid(child, &status, 0), child);
	return status;
}

/* Ends the library's bridge and starts another that becomes a child of this process, so that its ID is known. */
static pid_t
restart_as_child(void)
{
	char  path[64];
	FILE *children;
	pid_t bridge = 0;

	OK(daos_fini());
	OK(prctl(PR_SET_CHILD_SUBREAPER, 1));
	OK(daos_init());
	OK(daos_pool_connect(pool_label, NULL, DAOS_PC_RW, &poh, NULL, NULL));
	snprintf(path, sizeof(path), "/proc/self/task/%d/children", getpid());
	children = fopen(path, "r");
	HOLDS(children != NULL && fscanf(children, "%d", &bridge) == 1 && bridge > 0);
	fclose(children);
	return bridge;
}

TEST(forked_child_borrows_handles_and_leaves_none_when_it_is_killed)
{
	dfs_obj_t       *file = new_file("f");
	daos_cont_info_t info;
	daos_event_t     ev;
	daos_size_t      size;
	pid_t            child;

	OK(daos_event_init(&ev, DAOS_HDL_INVAL, NULL));
	OK(dfs_write(dfs, file, SGL("parent", 6), 0, &ev));
	child = fork();
	if (child == 0) {
		daos_handle_t own;

		OK(daos_event_test(&ev, DAOS_EQ_WAIT, NULL));
		EQUAL(ev.ev_error, EHOSTUNREACH);
		OK(dfs_write(dfs, file, SGL("child", 5), 6, NULL));
		OK(dfs_release(file));
		OK(daos_cont_open(poh, container_label, DAOS_COO_RO, &own, &info, NULL));
		EQUAL(info.ci_nhandles, 2);
		raise(SIGKILL);
	}
	EQUAL(status_of(child), SIGKILL);
	EQUAL(wait(NULL), -1);
	OK(daos_event_test(&ev, DAOS_EQ_WAIT, NULL));
	OK(ev.ev_error);
	OK(dfs_get_size(dfs, file, &size));
	EQUAL(size, 11);
	do
		OK(daos_cont_query(coh, &info, NULL, NULL));
	while (info.ci_nhandles > 1);
}

TEST(global_handles_work_in_a_process_with_another_bridge)
{
	static char bytes[2][4096];
	d_iov_t     mount = {0}, entry = {bytes[1], sizeof(bytes[1]), 0};
	dfs_obj_t  *file = new_file("f");
	daos_size_t size;
	pid_t       child;

	OK(dfs_local2global_all(dfs, &mount));
	HOLDS(mount.iov_buf_len > 0 && mount.iov_buf_len <= sizeof(bytes[0]));
	mount.iov_buf = bytes[0];
	OK(dfs_local2global_all(dfs, &mount));
	OK(dfs_obj_local2global(dfs, file, &entry));
	child = fork();
	if (child == 0) {
		OK(daos_fini());
		OK(dfs_init());
		EQUAL(dfs_sync(dfs), EINVAL);
		OK(dfs_global2local_all(0, mount, &dfs));
		OK(dfs_obj_global2local(dfs, 0, entry, &file));
		OK(dfs_write(dfs, file, SGL("shared", 6), 0, NULL));
		OK(dfs_chmod(dfs, NULL, "f", 0600));
		OK(dfs_disconnect(dfs));
		_exit(dfs_fini());
	}
	OK(status_of(child));
	OK(dfs_get_size(dfs, file, &size));
	EQUAL(size, 6);
}

TEST(dead_bridge_fails_pending_and_later_calls)
{
	pid_t        bridge = restart_as_child();
	daos_event_t ev;

	OK(daos_event_init(&ev, DAOS_HDL_INVAL, NULL));
	OK(kill(bridge, SIGSTOP));
	OK(daos_cont_create_with_label(poh, "never", NULL, NULL, &ev));
	OK(kill(bridge, SIGKILL));
	OK(daos_event_test(&ev, DAOS_EQ_WAIT, NULL));
	EQUAL(ev.ev_error, -DER_UNREACH);
	EQUAL(daos_pool_disconnect(poh, NULL), -DER_UNREACH);
	EQUAL(status_of(bridge), SIGKILL);

	bridge = restart_as_child();
	OK(daos_fini());
	OK(status_of(bridge));
	OK(daos_init());
}

TEST(killed_application_leaves_no_process_and_no_handle)
{
	pid_t child;

	OK(daos_fini());
	OK(prctl(PR_SET_CHILD_SUBREAPER, 1));
	child = fork();
	OK(daos_init());
	if (child == 0) {
		OK(daos_pool_connect(pool_label, NULL, DAOS_PC_RW, &poh, NULL, NULL));
		OK(daos_cont_open(poh, container_label, DAOS_COO_EX, &coh, NULL, NULL));
		raise(SIGKILL);
	}
	EQUAL(status_of(child), SIGKILL);
	HOLDS(wait(NULL) > 0);
	OK(daos_pool_connect(pool_label, NULL, DAOS_PC_RW, &poh, NULL, NULL));
	OK(daos_cont_destroy(poh, container_label, 0, NULL));
}

static void *
finalize(void *unused)
{
	OK(daos_fini());
	return NULL;
}

TEST(init_waits_for_the_last_fini_of_another_thread)
{
	pthread_t thread;

	OK(pthread_create(&thread, NULL, finalize, NULL));
	while (daos_event_init(&(daos_event_t){0}, DAOS_HDL_INVAL, NULL) != -DER_UNINIT)
		sched_yield();
	OK(daos_init());
	OK(daos_pool_connect(pool_label, NULL, DAOS_PC_RO, &poh, NULL, NULL));
	OK(pthread_join(thread, NULL));
	OK(daos_pool_disconnect(poh, NULL));
}

static void *
poll_until_destroyed(void *eq)
{
	daos_event_t *done;

	HOLDS(daos_eq_poll(*(daos_handle_t *)eq, 0, DAOS_EQ_WAIT, 1, &done) <= 0);
	return NULL;
}

TEST(forked_child_destroys_a_queue_that_a_thread_of_its_parent_polls)
{
	daos_handle_t eq;
	pthread_t     thread;
	pid_t         child;

	OK(daos_eq_create(&eq));
	OK(pthread_create(&thread, NULL, poll_until_destroyed, &eq));
	new_file("meanwhile");
	child = fork();
	if (child == 0)
		_exit(daos_reinit() != 0 || daos_eq_destroy(eq, 0) != 0);
	OK(status_of(child));
	OK(daos_eq_destroy(eq, 0));
	OK(pthread_join(thread, NULL));
}

static pthread_barrier_t forking;

static int
pause_for_fork(daos_obj_id_t oid, d_iov_t *marker)
{
	pthread_barrier_wait(&forking);
	pthread_barrier_wait(&forking);
	return -DER_CANCELED;
}

static void *
list_with_event(void *ev)
{
	daos_epoch_t  epoch;
	daos_handle_t oit;

	OK(daos_cont_create_snap_opt(coh, &epoch, NULL, DAOS_SNAP_OPT_CR | DAOS_SNAP_OPT_OIT, NULL));
	OK(daos_oit_open(coh, epoch, &oit, NULL));
	OK(daos_oit_list_filter(oit, &(daos_obj_id_t){0}, &(uint32_t){1}, &(daos_anchor_t){0}, pause_for_fork, ev));
	return NULL;
}

TEST(forked_child_fails_an_event_that_a_thread_of_its_parent_is_submitting)
{
	daos_event_t ev;
	pthread_t    thread;
	pid_t        child;

	OK(pthread_barrier_init(&forking, NULL, 2));
	OK(daos_event_init(&ev, DAOS_HDL_INVAL, NULL));
	OK(pthread_create(&thread, NULL, list_with_event, &ev));
	pthread_barrier_wait(&forking);
	child = fork();
	if (child == 0)
		_exit(daos_event_test(&ev, DAOS_EQ_NOWAIT, NULL) != 0 || ev.ev_error != -DER_UNREACH);
	OK(status_of(child));
	pthread_barrier_wait(&forking);
	OK(pthread_join(thread, NULL));
	EQUAL(ev.ev_error, -DER_CANCELED);
}

TEST(bridge_does_not_start_with_the_privileges_that_seteuid_gave_up)
{
	char  message[256] = {0};
	FILE *saved        = stderr;
	int   rc;

	OK(daos_fini());
	OK(daos_init());
	if (seteuid(getuid() + 1) != 0)
		return; /* only root can */
	stderr = fmemopen(message, sizeof(message), "w");
	rc     = daos_pool_connect(pool_label, NULL, DAOS_PC_RO, &poh, NULL, NULL);
	fclose(stderr);
	stderr = saved;
	OK(seteuid(getuid()));
	HOLDS(rc == -DER_NO_PERM && strstr(message, "use setuid") != NULL);
}

static int
mount_again(void)
{
	return daos_pool_connect(pool_label, NULL, DAOS_PC_RW, &poh, NULL, NULL) ||
	       daos_cont_open(poh, container_label, DAOS_COO_RW, &coh, NULL, NULL) || dfs_mount(poh, coh, O_RDWR, &dfs);
}

TEST(bridge_ignores_the_signals_of_a_job)
{
	const int signals[] = {SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2, SIGXCPU};
	pid_t     bridge    = restart_as_child();

	/* An opened debugger would announce itself on the standard error. */
	for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
		OK(kill(bridge, signals[i]));
		OK(daos_pool_query(poh, NULL, &(daos_pool_info_t){0}, NULL, NULL));
	}
}

TEST(writes_of_a_killed_child_are_not_sent)
{
	pid_t        bridge = restart_as_child();
	int          ready[2], stopped[2];
	dfs_obj_t   *file;
	daos_size_t  size;
	daos_event_t ev;
	pid_t        child;
	char         byte;

	OK(mount_again());
	file = new_file("f");
	OK(pipe(ready) | pipe(stopped));
	child = fork();
	if (child == 0) {
		OK(dfs_get_size(dfs, file, &size));
		HOLDS(write(ready[1], "", 1) == 1 && read(stopped[0], &byte, 1) == 1);
		OK(daos_event_init(&ev, DAOS_HDL_INVAL, NULL));
		OK(dfs_write(dfs, file, SGL("late", 4), 0, &ev));
		raise(SIGKILL);
	}
	HOLDS(read(ready[0], &byte, 1) == 1 && kill(bridge, SIGSTOP) == 0 && waitpid(bridge, NULL, WUNTRACED) == bridge);
	EQUAL(write(stopped[1], "", 1), 1);
	EQUAL(status_of(child), SIGKILL);
	OK(kill(bridge, SIGCONT));
	new_file("meanwhile");
	OK(dfs_get_size(dfs, file, &size));
	EQUAL(size, 0);
}

static int waiting_periods;

static void
cancel_in_second_period(void)
{
	if (++waiting_periods == 2)
		daos_cancel_all();
}

TEST(waiting_thread_can_cancel_its_call)
{
	pid_t       bridge = restart_as_child();
	dfs_obj_t  *file;
	struct stat attributes;

	OK(mount_again());
	file = new_file("f");
	HOLDS(kill(bridge, SIGSTOP) == 0 && waitpid(bridge, NULL, WUNTRACED) == bridge);
	daos_while_waiting(pthread_self(), cancel_in_second_period);
	EQUAL(dfs_write(dfs, file, SGL("late", 4), 0, NULL), EHOSTUNREACH);
	EQUAL(waiting_periods, 2);
	daos_while_waiting(pthread_self(), NULL);
	EQUAL(dfs_release(file), EHOSTUNREACH);

	OK(kill(bridge, SIGCONT) | daos_fini());
	OK(status_of(bridge));
	OK(daos_init());
	OK(daos_pool_connect(pool_label, NULL, DAOS_PC_RW, &poh, NULL, NULL));
	OK(mount_again());
	OK(dfs_stat(dfs, NULL, "f", &attributes));
	EQUAL(attributes.st_size, 0);
}

static void
close_all_from(int first)
{
	for (int fd = first; fd < 256; fd++)
		close(fd);
}

TEST(daemon_closes_all_descriptors_and_connects_again)
{
	struct stat st;
	int         own[8];
	int         report = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 256);

	close_all_from(STDERR_FILENO + 1);
	for (size_t i = 0; i < ARRAY_SIZE(own); i++)
		own[i] = open(".", O_TMPFILE | O_RDWR, 0600);
	EQUAL(dfs_sync(dfs), EINVAL);
	OK(mount_again());
	OK(daos_fini());
	for (size_t i = 0; i < ARRAY_SIZE(own); i++)
		HOLDS(fstat(own[i], &st) == 0 && S_ISREG(st.st_mode) && st.st_size == 0);

	close_all_from(0);
	if (daos_init() != 0 || mount_again() != 0)
		_exit(2);
	for (int fd = 0; fd <= STDERR_FILENO; fd++) {
		if (fstat(fd, &st) == 0)
			_exit(3);
	}
	dup2(report, STDERR_FILENO);
}

TEST(transfers_fit_a_small_file_size_limit)
{
	char       *data = pattern(3 << 20), *back = malloc(3 << 20);
	dfs_obj_t  *file;
	daos_size_t size;

	OK(daos_fini());
	OK(setrlimit(RLIMIT_FSIZE, &(struct rlimit){1 << 20, 1 << 20}));
	OK(daos_init());
	OK(mount_again());
	file = new_file("f");
	OK(dfs_write(dfs, file, SGL(data, 3 << 20), 0, NULL));
	OK(dfs_read(dfs, file, SGL(back, 3 << 20), 0, &size, NULL));
	HOLDS(size == 3 << 20 && memcmp(data, back, size) == 0);
	free(data);
	free(back);
}
