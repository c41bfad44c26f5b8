/* Property lists on their way to and from the bridge. A reply is a sequence of `struct daos_wire_prop`, each followed by its data. */
#include "prop.h"
#include "wire.h"

/* Adds the length of a list, and returns it; 0 for a malformed one. */
static uint32_t
add_count(struct daos_call *call, const daos_prop_t *props)
{
	uint32_t count = props ? props->dpp_nr : 0;

	daos_call_number(call, count);
	return daos_call_require(call, count == 0 || (props->dpp_entries != NULL && count <= DAOS_PROP_ENTRIES_MAX_NR)) ? count : 0;
}

/* The values of a list that is to be filled may be uninitialized. */
void
daos_call_prop_types(struct daos_call *call, const daos_prop_t *props)
{
	for (uint32_t i = 0, count = add_count(call, props); i < count; i++)
		daos_call_number(call, props->dpp_entries[i].dpe_type);
}

void
daos_call_props(struct daos_call *call, const daos_prop_t *props)
{
	for (uint32_t i = 0, count = add_count(call, props); i < count; i++) {
		struct daos_prop_entry *entry = &props->dpp_entries[i];
		size_t                  size;
		const void             *data = prop_entry_data(entry, &size);

		daos_call_number(call, entry->dpe_type);
		daos_call_number(call, entry->dpe_val);
		daos_call_array(call, data, size, 1, ARG_IN);
	}
}

static const struct daos_wire_prop *
next_prop(const struct daos_wire_prop *prop)
{
	return (const void *)((const char *)(prop + 1) + D_ALIGNUP(prop->size, sizeof(uint64_t)));
}

/* The reply has one property for each entry of the list, in its order; an empty list gets entries for all. */
int
daos_deliver_props(void *destination, const void *data, size_t size)
{
	daos_prop_t                 *props = destination;
	const struct daos_wire_prop *end   = (const void *)((const char *)data + size);
	const struct daos_wire_prop *prop  = data;
	int                          rc    = 0;

	if (props->dpp_nr == 0 && size > 0) {
		uint32_t count = 0;

		for (const struct daos_wire_prop *each = data; each < end; each = next_prop(each))
			count++;
		props->dpp_entries = calloc(count, sizeof(*props->dpp_entries));
		if (props->dpp_entries == NULL)
			return -DER_NOMEM;
		props->dpp_nr = count;
	}
	for (uint32_t i = 0; i < props->dpp_nr && prop < end && rc == 0; i++, prop = next_prop(prop)) {
		props->dpp_entries[i] = (struct daos_prop_entry){.dpe_type = prop->type, .dpe_flags = prop->flags};
		rc                    = prop_entry_assign(&props->dpp_entries[i], prop->number, prop->size ? prop + 1 : NULL, prop->size);
	}
	return rc;
}

int
daos_deliver_new_props(void *destination, const void *data, size_t size)
{
	daos_prop_t *props = daos_prop_alloc(0);
	int          rc    = props ? daos_deliver_props(props, data, size) : -DER_NOMEM;

	if (rc == 0)
		*(daos_prop_t **)destination = props;
	else
		daos_prop_free(props);
	return rc;
}
