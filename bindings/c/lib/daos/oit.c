/* Lists a table of object IDs through a filter of the application, to which the bridge sends each ID with its marker. */
#include "progress.h"
#include "wire.h"

#define PAGE_IDS 128

static int
list_page(daos_handle_t oh, struct daos_wire_marked *page, uint32_t *count, daos_anchor_t *anchor)
{
	struct daos_call call = {.opcode = OP_daos_oit_list_filter};

	daos_call_number(&call, oh.cookie);
	daos_call_array(&call, page, *count, sizeof(*page), ARG_OUT);
	daos_call_array(&call, count, 1, sizeof(*count), ARG_INOUT);
	daos_call_array(&call, anchor, 1, sizeof(*anchor), ARG_INOUT);
	return daos_call_run(&call, NULL);
}

static int
list(daos_handle_t oh, daos_obj_id_t *oids, uint32_t *nr, daos_anchor_t *anchor, daos_oit_filter_cb *filter)
{
	struct daos_wire_marked page[PAGE_IDS];
	uint32_t                capacity = *nr;
	int                     rc;

	*nr = 0;
	do {
		uint32_t count = MIN(capacity - *nr, PAGE_IDS);

		rc = list_page(oh, page, &count, anchor);
		for (uint32_t i = 0; rc == 0 && i < count; i++) {
			daos_obj_id_t oid     = {.lo = page[i].lo, .hi = page[i].hi};
			d_iov_t       marker  = {page[i].marker, page[i].size, page[i].size};
			int           verdict = filter ? filter(oid, page[i].size ? &marker : NULL) : 1;

			if (verdict > 0)
				oids[(*nr)++] = oid;
			rc = MIN(verdict, 0);
		}
	} while (rc == 0 && *nr < capacity && !daos_anchor_is_eof(anchor));
	return rc;
}

int
daos_oit_list_filter(daos_handle_t oh, daos_obj_id_t *oids, uint32_t *nr, daos_anchor_t *anchor, daos_oit_filter_cb *filter, daos_event_t *ev)
{
	struct daos_op *op;
	int             rc = oids && nr && anchor ? daos_op_begin(false, ev, &op) : -DER_INVAL;

	if (rc != 0)
		return rc;
	op->rc = list(oh, oids, nr, anchor, filter);
	return daos_op_end(op);
}
