/* Preloaded into a process under test: adds up the bytes of its large memory copies in the file $DAOS_PROBE_DIR/PID.copied. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Headers, keys and the runtime's objects are smaller. */
#define PAYLOAD_BYTES_MIN 2048

static void *(*real_memmove)(void *, const void *, size_t);
static uint64_t *copied;

__attribute__((constructor)) static void
start(void)
{
	char  path[PATH_MAX];
	void *mapped;
	int   fd;

	snprintf(path, sizeof(path), "%s/%d.copied", getenv("DAOS_PROBE_DIR"), getpid());
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return;
	mapped = ftruncate(fd, sizeof(*copied)) == 0 ? mmap(NULL, sizeof(*copied), PROT_WRITE, MAP_SHARED, fd, 0) : MAP_FAILED;
	if (mapped != MAP_FAILED)
		copied = mapped;
	close(fd);
}

void *
memmove(void *to, const void *from, size_t bytes)
{
	if (real_memmove == NULL)
		real_memmove = dlsym(RTLD_NEXT, "memmove");
	if (bytes >= PAYLOAD_BYTES_MIN && copied != NULL)
		__atomic_fetch_add(copied, bytes, __ATOMIC_RELAXED);
	return real_memmove(to, from, bytes);
}

void *memcpy(void *to, const void *from, size_t bytes) __attribute__((alias("memmove")));
