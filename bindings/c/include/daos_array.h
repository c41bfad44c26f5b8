/* Arrays of cells of one size. Indices, lengths and chunk sizes count cells. */
#include <daos_obj.h>

/* @declarations */

/* With `add_attr`, the array stores its cell and chunk size; without, daos_array_open_with_attr is told them. */
static inline int
daos_array_generate_oid(daos_handle_t coh, daos_obj_id_t *oid, bool add_attr, daos_oclass_id_t cid, daos_oclass_hints_t hints, uint32_t args)
{
	return daos_obj_generate_oid(coh, oid, add_attr ? DAOS_OT_ARRAY : DAOS_OT_ARRAY_ATTR, cid, hints, args);
}
