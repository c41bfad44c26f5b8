/* Pools. */
#include <daos_prop.h>

/* @declarations */
