/* Handles, epochs, anchors and events. */
#include <ctype.h>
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

static inline bool
daos_key_is_null(daos_key_t key)
{
	return key.iov_buf == NULL || key.iov_buf_len == 0;
}

/* `letters`: UUID_SST_UPPER, UUID_SST_LOWER, or UUID_SST_NONE for either case. */
static inline bool
daos_is_valid_uuid_string(const char *uuid, int letters)
{
	const char *shape = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

	for (; *shape != '\0'; shape++, uuid++) {
		int c = (unsigned char)*uuid;

		if (*shape == '-' ? c != '-' : !isxdigit(c) || (letters > 0 && islower(c)) || (letters < 0 && isupper(c)))
			return false;
	}
	return true;
}
