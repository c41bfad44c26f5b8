/* The placement of objects. DAOS does not install this header, but its tools and pydaos.raw call these functions. */
#include <daos_obj.h>

/* @declarations */
