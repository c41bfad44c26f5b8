/* Fault injection, for programs that ask for it. */
#include <stdbool.h>

struct d_fault_attr_t;

/* @declarations */
