/*
 * `files POOL CONTAINER OPERATION` makes the calls of mdtest and IOR through libdfs. For each number on its input it runs that many
 * operations, each on the next file or block, and then prints "done".
 */
#include <daos_fs.h>

/* As in the hard IOR job of IO500. */
#define BLOCK_BYTES 47008

static dfs_t     *dfs;
static dfs_obj_t *directory, *shared;

static void
check(int rc, const char *what)
{
	if (rc == 0)
		return;
	fprintf(stderr, "%s failed: %s\n", what, strerror(rc));
	exit(1);
}

static int
run(const char *operation, long index)
{
	static char block[BLOCK_BYTES];
	d_sg_list_t sgl = {.sg_nr = 1, .sg_iovs = &(d_iov_t){block, BLOCK_BYTES, BLOCK_BYTES}};
	struct stat status;
	dfs_obj_t  *file;
	char        name[32];
	int         rc;

	snprintf(name, sizeof(name), "file.%ld", index);
	if (strcmp(operation, "stat") == 0)
		return dfs_stat(dfs, directory, name, &status);
	if (strcmp(operation, "remove") == 0)
		return dfs_remove(dfs, directory, name, false, NULL);
	if (strcmp(operation, "write") == 0)
		return dfs_write(dfs, shared, &sgl, index * BLOCK_BYTES, NULL);
	rc = dfs_open(dfs, directory, name, S_IFREG | 0644, O_RDWR | O_CREAT | O_EXCL, 0, 0, NULL, &file);
	return rc == 0 ? dfs_release(file) : rc;
}

int
main(int argc, char **argv)
{
	long index = 0, count;

	check(argc == 4 ? dfs_init() : EINVAL, "the start");
	check(dfs_connect(argv[1], NULL, argv[2], O_RDWR, NULL, &dfs), "dfs_connect");
	check(dfs_open(dfs, NULL, "files", S_IFDIR | 0755, O_RDWR | O_CREAT, 0, 0, NULL, &directory), "opening the directory");
	check(dfs_open(dfs, NULL, "shared", S_IFREG | 0644, O_RDWR | O_CREAT, 0, 0, NULL, &shared), "opening the file");
	while (scanf("%ld", &count) == 1) {
		while (count-- > 0)
			check(run(argv[3], index++), argv[3]);
		D_PRINT("done\n");
	}
	return dfs_fini();
}
