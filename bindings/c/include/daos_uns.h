/* libduns: paths that lead to containers. Its functions return 0 or a positive errno. */
#include <daos.h>

/* @declarations */
