/* DAOS does not install this header, but its own Python modules include it for functions that are public here. */
#include <daos.h>

/* @declarations */
