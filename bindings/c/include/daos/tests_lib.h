/* libdaos_tests: the one function of DAOS's test library that pydaos.raw calls. */
#include <daos_obj.h>

/* @declarations */
