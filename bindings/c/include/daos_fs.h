/* libdfs: files and directories in a container. Its functions return 0 or a positive errno. A NULL parent is the root. */
#include <dirent.h>
#include <daos.h>

/* @declarations */
