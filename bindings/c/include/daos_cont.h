/* Containers and their snapshots. */
#include <daos_prop.h>
#include <daos_security.h>

/* @declarations */
