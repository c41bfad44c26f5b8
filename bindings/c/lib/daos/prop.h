#ifndef DAOS_PROP_PRIVATE_H
#define DAOS_PROP_PRIVATE_H

#include "call.h"

/* The bytes of a value that is not a number: a string without its zero, an ACL, root objects or ranks. NULL if there are none. */
const void *prop_entry_data(struct daos_prop_entry *entry, size_t *size);
/* Overwrites the value with the number or with a copy of such bytes, whichever the entry's type takes. */
int         prop_entry_assign(struct daos_prop_entry *entry, uint64_t number, const void *data, size_t size);

#endif
