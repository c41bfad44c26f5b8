/* Results that describe the system, and conversions of ranks and epochs. */
#include "call.h"
#include "wire.h"

/* The bridge sends the structure and all that it points to in one block, with offsets in place of pointers. */
int
daos_deliver_sys_info(void *destination, const void *data, size_t size)
{
	struct daos_sys_info *info;
	int                   rc = daos_deliver_copy(&info, data, size);

	if (rc != 0)
		return rc;
	info->dsi_ranks    = (void *)((char *)info + (uintptr_t)info->dsi_ranks);
	info->dsi_ms_ranks = (void *)((char *)info + (uintptr_t)info->dsi_ms_ranks);
	for (uint32_t i = 0; i < info->dsi_nr_ranks; i++)
		info->dsi_ranks[i].dru_uri = (char *)info + (uintptr_t)info->dsi_ranks[i].dru_uri;
	*(struct daos_sys_info **)destination = info;
	return 0;
}

void
daos_mgmt_put_sys_info(struct daos_sys_info *info)
{
	free(info);
}

int
daos_deliver_pools(void *destination, const void *data, size_t size)
{
	const struct daos_wire_pool *from = data;
	daos_mgmt_pool_info_t       *to   = destination;

	for (size_t i = 0; i < size / sizeof(*from); i++) {
		to[i] = (daos_mgmt_pool_info_t){.mgpi_label = strdup(from[i].label), .mgpi_ldr = UINT32_MAX};
		memcpy(to[i].mgpi_uuid, from[i].uuid, sizeof(from[i].uuid));
		if (to[i].mgpi_label != NULL && daos_deliver_ranks(&to[i].mgpi_svc, from[i].ranks, from[i].rank_count * sizeof(d_rank_t)) == 0)
			continue;
		for (size_t made = 0; made <= i; made++) {
			free(to[made].mgpi_label);
			d_rank_list_free(to[made].mgpi_svc);
			to[made] = (daos_mgmt_pool_info_t){0};
		}
		return -DER_NOMEM;
	}
	return 0;
}

d_rank_list_t *
daos_rank_list_parse(const char *str, const char *sep)
{
	d_rank_list_t *list = str && sep ? d_rank_list_alloc(strlen(str)) : NULL;

	if (list == NULL)
		return NULL;
	for (list->rl_nr = 0; *(str += strspn(str, sep)) != '\0';) {
		char         *end;
		unsigned long rank = strtoul(str, &end, 10);

		if (end != str + strcspn(str, sep) || rank > UINT32_MAX) {
			d_rank_list_free(list);
			return NULL;
		}
		list->rl_ranks[list->rl_nr++] = rank;
		str                           = end;
	}
	return list;
}

int
daos_hlc2timespec(uint64_t hlc, struct timespec *ts)
{
	return d_hlc2timespec(hlc, ts);
}

int
daos_hlc2timestamp(uint64_t hlc, time_t *ts)
{
	struct timespec exact;
	int             rc = ts ? d_hlc2timespec(hlc, &exact) : -DER_INVAL;

	if (rc == 0)
		*ts = exact.tv_sec;
	return rc;
}
