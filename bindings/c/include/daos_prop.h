/* Properties of pools and containers. */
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
