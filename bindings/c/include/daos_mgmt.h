/* Queries of the whole system. */
#include <daos_pool.h>

/* @declarations */
