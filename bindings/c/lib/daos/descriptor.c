/*
 * The descriptors of the library. An application may close any descriptor, as daemons do, and then get its number for a file of its own.
 * So each is identified by its inode before it is used.
 */
#include <sys/socket.h>
#include <sys/stat.h>

#include "progress.h"

int
descriptor_get(struct descriptor *descriptor)
{
	struct stat now;

	if (descriptor->fd >= 0 && (fstat(descriptor->fd, &now) != 0 || now.st_dev != descriptor->device || now.st_ino != descriptor->inode))
		descriptor->fd = -1;
	return descriptor->fd;
}

void
descriptor_close(struct descriptor *descriptor)
{
	if (descriptor_get(descriptor) >= 0)
		close(descriptor->fd);
	descriptor->fd = -1;
}

/* A program that has closed its standard streams may still print to them. */
static bool
adopt(int fd, struct descriptor *descriptor)
{
	struct stat own;

	descriptor->fd = fd > STDERR_FILENO ? fd : fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	if (descriptor->fd != fd)
		close(fd);
	if (descriptor->fd < 0 || fstat(descriptor->fd, &own) != 0)
		return false;
	descriptor->device = own.st_dev;
	descriptor->inode  = own.st_ino;
	return true;
}

int
descriptor_pair(int type, struct descriptor *one, struct descriptor *other)
{
	int  ends[2];
	bool has_one;
	int  rc;

	if (socketpair(AF_UNIX, type | SOCK_CLOEXEC, 0, ends) != 0)
		return errno;
	has_one = adopt(ends[0], one);
	if (adopt(ends[1], other) && has_one)
		return 0;
	rc = errno;
	descriptor_close(one);
	descriptor_close(other);
	return rc;
}
