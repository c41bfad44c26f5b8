/* The conditions of daos_pool_filter_cont. A filter owns its array, and the caller owns the parts. */
#include "call.h"

int
daos_pool_cont_filter_init(daos_pool_cont_filter_t *filter, uint32_t combine_func)
{
	if (filter == NULL || combine_func > PCF_COMBINE_LOGICAL_OR)
		return -DER_INVAL;
	*filter = (daos_pool_cont_filter_t){.pcf_combine_func = combine_func};
	return 0;
}

int
daos_pool_cont_filter_add(daos_pool_cont_filter_t *filter, daos_pool_cont_filter_part_t *part)
{
	daos_pool_cont_filter_part_t **parts;

	if (filter == NULL || part == NULL || part->pcfp_key >= PCF_KEY_MAX || part->pcfp_func >= PCF_FUNC_MAX)
		return -DER_INVAL;
	parts = reallocarray(filter->pcf_parts, filter->pcf_nparts + 1, sizeof(*parts));
	if (parts == NULL)
		return -DER_NOMEM;
	parts[filter->pcf_nparts++] = part;
	filter->pcf_parts           = parts;
	return 0;
}

void
daos_pool_cont_filter_fini(daos_pool_cont_filter_t *filter)
{
	if (filter == NULL)
		return;
	D_FREE(filter->pcf_parts);
	filter->pcf_nparts = 0;
}

void
daos_call_filter(struct daos_call *call, const daos_pool_cont_filter_t *filter)
{
	uint32_t count = filter ? filter->pcf_nparts : 0;

	daos_call_number(call, filter ? filter->pcf_combine_func : PCF_COMBINE_LOGICAL_AND);
	daos_call_number(call, count);
	for (uint32_t i = 0; i < count && daos_call_require(call, filter->pcf_parts != NULL && count <= DAOS_POOL_CONT_FILTER_MAX_NPARTS); i++)
		daos_call_array(call, filter->pcf_parts[i], 1, sizeof(*filter->pcf_parts[i]), ARG_IN);
}
