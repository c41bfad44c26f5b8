/* The layouts of objects. */
#include <daos/object.h>

#include "call.h"

/* The bridge sends the structure and its groups in one block, with offsets in place of pointers. */
int
daos_deliver_layout(void *destination, const void *data, size_t size)
{
	struct daos_obj_layout *layout;
	int                     rc = daos_deliver_copy(&layout, data, size);

	if (rc != 0)
		return rc;
	for (uint32_t i = 0; i < layout->ol_nr; i++)
		layout->ol_shards[i] = (void *)((char *)layout + (uintptr_t)layout->ol_shards[i]);
	*(struct daos_obj_layout **)destination = layout;
	return 0;
}

int
daos_obj_layout_free(struct daos_obj_layout *layout)
{
	free(layout);
	return 0;
}
