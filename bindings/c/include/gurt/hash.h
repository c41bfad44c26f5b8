/* A hash table of reference-counted records. */
#include <gurt/common.h>

/* @declarations */
