/* libdfs by absolute path. Its functions return 0 or a positive errno. */
#include <daos_fs.h>

/* @declarations */
