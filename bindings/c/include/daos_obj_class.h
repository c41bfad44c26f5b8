/* Object classes: the redundancy of an object and the number of its groups. */
#include <daos_types.h>

/* @declarations */
