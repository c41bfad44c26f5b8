/* Key-value objects: strings that map to values of any size up to 64 MiB. */
#include <daos_obj.h>

/* @declarations */
