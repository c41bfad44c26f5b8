/* Two forked processes that each create a directory once they can read a byte, and die of SIGALRM if that blocks. */
#include <daos_fs.h>

int
main(void)
{
	dfs_t      *dfs;
	struct stat root;
	bool        is_child;
	char        byte;

	if (dfs_init() || dfs_connect("tank", NULL, "job", O_RDWR | O_CREAT, NULL, &dfs) || dfs_mkdir(dfs, NULL, "before", 0755, 0))
		return 1;
	is_child = fork() == 0;
	if (dfs_stat(dfs, NULL, NULL, &root) || write(STDOUT_FILENO, "r", 1) != 1 || read(STDIN_FILENO, &byte, 1) != 1)
		return 1;
	alarm(is_child ? 1 : 2);
	return dfs_mkdir(dfs, NULL, is_child ? "child" : "parent", 0755, 0);
}
