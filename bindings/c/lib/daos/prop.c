/* Property lists. A list owns the strings and structures of its entries. */
#include "prop.h"

bool
daos_prop_has_str(struct daos_prop_entry *entry)
{
	switch (entry->dpe_type) {
	case DAOS_PROP_PO_LABEL:
	case DAOS_PROP_PO_OWNER:
	case DAOS_PROP_PO_OWNER_GROUP:
	case DAOS_PROP_CO_LABEL:
	case DAOS_PROP_CO_OWNER:
	case DAOS_PROP_CO_OWNER_GROUP:
		return true;
	default:
		return false;
	}
}

bool
daos_prop_has_ptr(struct daos_prop_entry *entry)
{
	uint32_t type = entry->dpe_type;

	return type == DAOS_PROP_PO_ACL || type == DAOS_PROP_PO_SVC_LIST || type == DAOS_PROP_CO_ACL || type == DAOS_PROP_CO_ROOTS;
}

bool
daos_prop_has_byteval(struct daos_prop_entry *entry)
{
	return false;
}

const void *
prop_entry_data(struct daos_prop_entry *entry, size_t *size)
{
	*size = 0;
	if (!(daos_prop_has_str(entry) || daos_prop_has_ptr(entry)) || entry->dpe_val_ptr == NULL)
		return NULL;
	if (entry->dpe_type == DAOS_PROP_PO_SVC_LIST) {
		const d_rank_list_t *list = entry->dpe_val_ptr;

		*size = list->rl_nr * sizeof(d_rank_t);
		return list->rl_ranks;
	}
	if (daos_prop_has_str(entry))
		*size = strlen(entry->dpe_str);
	else if (entry->dpe_type == DAOS_PROP_CO_ROOTS)
		*size = sizeof(struct daos_prop_co_roots);
	else
		*size = daos_acl_get_size(entry->dpe_val_ptr);
	return entry->dpe_val_ptr;
}

static void
clear(struct daos_prop_entry *entry)
{
	if (entry->dpe_type == DAOS_PROP_PO_SVC_LIST)
		d_rank_list_free(entry->dpe_val_ptr);
	else if (daos_prop_has_str(entry) || daos_prop_has_ptr(entry))
		free(entry->dpe_val_ptr);
	entry->dpe_val = 0;
}

int
prop_entry_assign(struct daos_prop_entry *entry, uint64_t number, const void *data, size_t size)
{
	entry->dpe_val = 0;
	if (!daos_prop_has_str(entry) && !daos_prop_has_ptr(entry)) {
		entry->dpe_val = number;
		return 0;
	}
	if (data == NULL)
		return 0;
	return (entry->dpe_type == DAOS_PROP_PO_SVC_LIST ? daos_deliver_ranks : daos_deliver_copy)(&entry->dpe_val_ptr, data, size);
}

daos_prop_t *
daos_prop_alloc(uint32_t entries_nr)
{
	daos_prop_t *prop = entries_nr <= DAOS_PROP_ENTRIES_MAX_NR ? calloc(1, sizeof(*prop)) : NULL;

	if (prop == NULL || entries_nr == 0)
		return prop;
	prop->dpp_nr      = entries_nr;
	prop->dpp_entries = calloc(entries_nr, sizeof(*prop->dpp_entries));
	if (prop->dpp_entries == NULL)
		D_FREE(prop);
	return prop;
}

void
daos_prop_fini(daos_prop_t *prop)
{
	if (prop == NULL)
		return;
	for (uint32_t i = 0; prop->dpp_entries != NULL && i < prop->dpp_nr; i++)
		clear(&prop->dpp_entries[i]);
	D_FREE(prop->dpp_entries);
	prop->dpp_nr = 0;
}

void
daos_prop_free(daos_prop_t *prop)
{
	daos_prop_fini(prop);
	free(prop);
}

struct daos_prop_entry *
daos_prop_entry_get(daos_prop_t *prop, uint32_t type)
{
	for (uint32_t i = 0; prop != NULL && prop->dpp_entries != NULL && i < prop->dpp_nr; i++) {
		if (prop->dpp_entries[i].dpe_type == type)
			return &prop->dpp_entries[i];
	}
	return NULL;
}

/* The data may be the entry's own, and the entry stays as it is if there is no memory. */
static int
replace(struct daos_prop_entry *entry, const void *data, size_t size)
{
	struct daos_prop_entry changed = *entry;
	int                    rc      = prop_entry_assign(&changed, 0, data, size);

	if (rc == 0) {
		clear(entry);
		*entry = changed;
	}
	return rc;
}

int
daos_prop_entry_set_str(struct daos_prop_entry *entry, const char *str, daos_size_t len)
{
	if (entry == NULL || !daos_prop_has_str(entry))
		return -DER_INVAL;
	return replace(entry, str, str ? strnlen(str, len) : 0);
}

int
daos_prop_set_str(daos_prop_t *prop, uint32_t type, const char *str, daos_size_t len)
{
	struct daos_prop_entry *entry = daos_prop_entry_get(prop, type);

	return entry ? daos_prop_entry_set_str(entry, str, len) : -DER_NONEXIST;
}

int
daos_prop_entry_set_ptr(struct daos_prop_entry *entry, const void *ptr, daos_size_t size)
{
	if (entry == NULL || !daos_prop_has_ptr(entry) || entry->dpe_type == DAOS_PROP_PO_SVC_LIST)
		return -DER_INVAL;
	if (ptr == NULL || size == 0)
		return replace(entry, NULL, 0);
	/* Whatever reads the value later goes by its type, not by this size. */
	if (entry->dpe_type == DAOS_PROP_CO_ROOTS ? size < sizeof(struct daos_prop_co_roots)
						  : size < sizeof(struct daos_acl) || size < (size_t)daos_acl_get_size((void *)ptr))
		return -DER_INVAL;
	return replace(entry, ptr, size);
}

int
daos_prop_set_ptr(daos_prop_t *prop, uint32_t type, const void *ptr, daos_size_t size)
{
	struct daos_prop_entry *entry = daos_prop_entry_get(prop, type);

	return entry ? daos_prop_entry_set_ptr(entry, ptr, size) : -DER_NONEXIST;
}

int
daos_prop_entry_dup_ptr(struct daos_prop_entry *dst, struct daos_prop_entry *src, size_t len)
{
	return dst && src && src->dpe_val_ptr ? daos_deliver_copy(&dst->dpe_val_ptr, src->dpe_val_ptr, len) : -DER_INVAL;
}

int
daos_prop_entry_dup_co_roots(struct daos_prop_entry *dst, struct daos_prop_entry *src)
{
	return daos_prop_entry_dup_ptr(dst, src, sizeof(struct daos_prop_co_roots));
}

int
daos_prop_entry_cmp_acl(struct daos_prop_entry *entry1, struct daos_prop_entry *entry2)
{
	ssize_t size;

	if (entry1 == NULL || entry2 == NULL)
		return -DER_INVAL;
	if (entry1->dpe_val_ptr == NULL || entry2->dpe_val_ptr == NULL)
		return entry1->dpe_val_ptr == entry2->dpe_val_ptr ? 0 : -DER_MISMATCH;
	size = daos_acl_get_size(entry1->dpe_val_ptr);
	return size == daos_acl_get_size(entry2->dpe_val_ptr) && memcmp(entry1->dpe_val_ptr, entry2->dpe_val_ptr, size) == 0 ? 0 : -DER_MISMATCH;
}

/* `merged` has room for all entries. */
static int
merge_into(daos_prop_t *merged, daos_prop_t *from)
{
	int rc = 0;

	for (uint32_t i = 0; i < from->dpp_nr && rc == 0; i++) {
		struct daos_prop_entry *source = &from->dpp_entries[i];
		struct daos_prop_entry *entry  = daos_prop_entry_get(merged, source->dpe_type);
		size_t                  size;
		const void             *data = prop_entry_data(source, &size);

		if (entry == NULL)
			entry = &merged->dpp_entries[merged->dpp_nr++];
		clear(entry);
		*entry = *source;
		rc     = prop_entry_assign(entry, source->dpe_val, data, size);
	}
	return rc;
}

int
daos_prop_merge2(daos_prop_t *old_prop, daos_prop_t *new_prop, daos_prop_t **out_prop)
{
	daos_prop_t *merged;

	if (old_prop == NULL || new_prop == NULL || out_prop == NULL)
		return -DER_INVAL;
	merged = daos_prop_alloc(old_prop->dpp_nr + new_prop->dpp_nr);
	if (merged == NULL)
		return -DER_NOMEM;
	merged->dpp_nr = 0;
	if (merge_into(merged, old_prop) != 0 || merge_into(merged, new_prop) != 0) {
		daos_prop_free(merged);
		return -DER_NOMEM;
	}
	*out_prop = merged;
	return 0;
}

daos_prop_t *
daos_prop_merge(daos_prop_t *old_prop, daos_prop_t *new_prop)
{
	daos_prop_t *merged = NULL;

	daos_prop_merge2(old_prop, new_prop, &merged);
	return merged;
}
