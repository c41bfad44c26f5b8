/* Access control lists. The text of an entry is TYPES:FLAGS:PRINCIPAL:PERMISSIONS, such as A::alice@:rw. */
#include <stdio.h>
#include <daos_types.h>

/* @declarations */
