/* Properties of pools and containers. */
#include <string.h>
#include <daos_types.h>

/* @declarations */

#define DAOS_PROP_CO_STATUS_VAL(status, flags, version) ((uint64_t)(flags) << 48 | (uint64_t)(status) << 32 | (uint64_t)(version))

static inline uint64_t
daos_prop_co_status_2_val(struct daos_co_status *status)
{
	return DAOS_PROP_CO_STATUS_VAL(status->dcs_status, status->dcs_flags, status->dcs_pm_ver);
}

static inline void
daos_prop_val_2_co_status(uint64_t value, struct daos_co_status *status)
{
	status->dcs_flags  = (uint16_t)(value >> 48);
	status->dcs_status = (uint16_t)(value >> 32);
	status->dcs_pm_ver = (uint32_t)value;
}

static inline bool
daos_prop_is_set(struct daos_prop_entry *entry)
{
	return !(entry->dpe_flags & DAOS_PROP_ENTRY_NOT_SET);
}

static inline bool
daos_rf_is_valid(unsigned long long rf)
{
	return rf <= DAOS_PROP_PO_REDUN_FAC_MAX;
}

static inline bool
daos_svc_rf_is_valid(uint64_t rf)
{
	return rf <= DAOS_PROP_PO_SVC_REDUN_FAC_MAX;
}

/* Letters, digits and any of ".:_-", but not a UUID. */
static inline bool
daos_label_is_valid(const char *label)
{
	size_t length = 0;

	if (label == NULL)
		return false;
	while (isalnum((unsigned char)label[length]) || (label[length] != '\0' && strchr(".:_-", label[length]) != NULL))
		length++;
	return label[length] == '\0' && length > 0 && length <= DAOS_PROP_LABEL_MAX_LEN && !daos_is_valid_uuid_string(label, UUID_SST_NONE);
}

/* A performance domain is named as a pool or a container is. */
static inline bool
daos_perf_domain_is_valid(const char *name)
{
	return daos_label_is_valid(name);
}
