/* Starts the bridge process, and hands it channels over a control socket that forked children inherit. */
#include <dlfcn.h>
#include <libgen.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "progress.h"
#include "wire.h"

/* From the directory of this library: lib64 in the SDK, lib/TRIPLET in the Debian package. */
static const char *const LAUNCHERS[] = {"../lib/daos/bridge/daos_bridge", "../daos/bridge/daos_bridge"};
/* What the application was given is not meant for Node.js. CaRT trusts only its own CA, and parsing others triples Node's start time. */
static const char *const HIDDEN_VARIABLES[] = {"LD_PRELOAD=", "NODE_OPTIONS=", "NODE_EXTRA_CA_CERTS="};

static char  launcher[PATH_MAX];
static uid_t bridge_user;

static struct descriptor control = {.fd = -1};

/* At load time, because the library's path may be relative to a working directory that changes. */
__attribute__((constructor)) static void
find_launcher(void)
{
	Dl_info     library;
	char        path[PATH_MAX];
	const char *directory;

	if (dladdr(launcher, &library) == 0 || realpath(library.dli_fname, path) == NULL)
		return;
	directory = dirname(path);
	for (size_t i = 0; i < ARRAY_SIZE(LAUNCHERS); i++) {
		snprintf(launcher, sizeof(launcher), "%s/%s", directory, LAUNCHERS[i]);
		if (access(launcher, X_OK) == 0)
			return;
	}
}

static bool
is_hidden(const char *variable)
{
	for (size_t i = 0; i < ARRAY_SIZE(HIDDEN_VARIABLES); i++) {
		if (strncmp(variable, HIDDEN_VARIABLES[i], strlen(HIDDEN_VARIABLES[i])) == 0)
			return true;
	}
	return false;
}

static char **
bridge_environment(void)
{
	size_t count = 0;
	char **kept;

	while (environ != NULL && environ[count] != NULL)
		count++;
	kept = calloc(count + 1, sizeof(*kept));
	for (size_t i = 0, at = 0; kept != NULL && i < count; i++) {
		if (!is_hidden(environ[i]))
			kept[at++] = environ[i];
	}
	return kept;
}

/*
 * The launcher puts Node.js in the background and exits, so the application's wait() never meets the bridge. In a session of its own, the
 * bridge survives a Ctrl-C for as long as the application needs to save its state. Returns 0 or an errno.
 */
static int
launch(int control_end)
{
	char                      *argv[]      = {launcher, NULL};
	char                     **environment = bridge_environment();
	posix_spawn_file_actions_t files;
	posix_spawnattr_t          attributes;
	sigset_t                   none, all;
	pid_t                      pid;
	int                        rc;

	if (environment == NULL)
		return ENOMEM;
	sigemptyset(&none);
	sigfillset(&all);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setsigmask(&attributes, &none);
	posix_spawnattr_setsigdefault(&attributes, &all);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
	posix_spawn_file_actions_init(&files);
	posix_spawn_file_actions_adddup2(&files, control_end, DAOS_WIRE_CONTROL_FD);
#if __GLIBC_PREREQ(2, 34)
	posix_spawn_file_actions_addclosefrom_np(&files, DAOS_WIRE_CONTROL_FD + 1);
#endif
	rc = posix_spawn(&pid, launcher, &files, &attributes, argv, environment);
	if (rc == 0)
		TEMP_FAILURE_RETRY(waitpid(pid, NULL, 0));
	posix_spawn_file_actions_destroy(&files);
	posix_spawnattr_destroy(&attributes);
	free(environment);
	return rc;
}

static int
start(void)
{
	struct descriptor other_end;
	int               rc = descriptor_pair(SOCK_SEQPACKET, &control, &other_end);

	if (rc == 0) {
		rc = launch(other_end.fd);
		descriptor_close(&other_end);
		bridge_user = geteuid();
	}
	if (rc == 0)
		return 0;
	D_ERROR("cannot start the bridge of libdaos (%s): %s\n", launcher, strerror(rc));
	bridge_detach();
	return -DER_UNREACH;
}

bool
bridge_is_of_other_user(void)
{
	return control.fd >= 0 && bridge_user != geteuid();
}

int
bridge_attach(int socket_fd, int memory_fd)
{
	int           fds[] = {socket_fd, memory_fd};
	char          byte  = 0;
	struct iovec  iov   = {.iov_base = &byte, .iov_len = sizeof(byte)};
	_Alignas(struct cmsghdr) char rights[CMSG_SPACE(sizeof(fds))] = {0};
	struct msghdr   message = {.msg_iov = &iov, .msg_iovlen = 1, .msg_control = rights, .msg_controllen = sizeof(rights)};
	struct cmsghdr *header  = CMSG_FIRSTHDR(&message);

	/* A child that has changed its user must not act with its parent's credentials. */
	if (bridge_is_of_other_user())
		bridge_detach();
	*header = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof(fds)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
	memcpy(CMSG_DATA(header), fds, sizeof(fds));
	/* An inherited bridge may have ended with the parent. */
	if (descriptor_get(&control) >= 0 && TEMP_FAILURE_RETRY(sendmsg(control.fd, &message, MSG_NOSIGNAL)) >= 0)
		return 0;
	bridge_detach();
	/* The launcher's shell would switch to the real IDs, and what the environment selects must not run with other privileges. */
	if (getuid() != geteuid() || getgid() != getegid()) {
		D_ERROR("libdaos cannot start its bridge while the real and the effective user or group differ: use setuid, not seteuid\n");
		return -DER_NO_PERM;
	}
	if (start() == 0 && TEMP_FAILURE_RETRY(sendmsg(control.fd, &message, MSG_NOSIGNAL)) >= 0)
		return 0;
	bridge_detach();
	return -DER_UNREACH;
}

/* The bridge exits once every process has closed the control socket and its channel. */
void
bridge_detach(void)
{
	descriptor_close(&control);
}
