/* Transactions, and anchors: the position of a listing. */
#include <string.h>
#include <time.h>
#include <daos_types.h>

/* @declarations */

/* A zeroed anchor is at the beginning. */
static inline int
daos_anchor_init(daos_anchor_t *anchor, unsigned int opts)
{
	(void)opts;
	memset(anchor, 0, sizeof(*anchor));
	return 0;
}

/* An anchor holds no resources. */
static inline void
daos_anchor_fini(daos_anchor_t *anchor)
{
	(void)anchor;
}

static inline bool
daos_anchor_is_eof(daos_anchor_t *anchor)
{
	return anchor->da_type == DAOS_ANCHOR_TYPE_EOF;
}
