/* Handles, epochs, anchors and events. */
#include <daos_errno.h>
#include <daos_version.h>
#include <gurt/types.h>

/* @declarations */

#define DAOS_HDL_INVAL   ((daos_handle_t){0})
/* In place of a transaction: the operation is atomic on its own. */
#define DAOS_TX_NONE     DAOS_HDL_INVAL
#define DAOS_ANCHOR_INIT {0, 0, 0, 0, {0}}

static inline bool
daos_handle_is_valid(daos_handle_t handle)
{
	return handle.cookie != 0;
}

static inline bool
daos_handle_is_inval(daos_handle_t handle)
{
	return handle.cookie == 0;
}
