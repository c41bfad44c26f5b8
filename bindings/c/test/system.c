/* The system, and lists of pools and containers. */
#include "check.h"

TEST(system_lists_its_ranks_and_pools)
{
	struct daos_sys_info *info;
	daos_mgmt_pool_info_t pool;
	daos_pool_info_t      own   = {0};
	daos_size_t           count = 0;
	uint32_t              version[3] = {0};
	char                 *tag;

	OK(daos_mgmt_get_sys_info(NULL, &info));
	OK(daos_pool_query(poh, NULL, &own, NULL, NULL));
	HOLDS(strcmp(info->dsi_system_name, "daos_server") == 0 && info->dsi_nr_ranks == own.pi_nnodes);
	HOLDS(info->dsi_ms_ranks[0] < own.pi_nnodes && strstr(info->dsi_ranks[own.pi_nnodes - 1].dru_uri, "://") != NULL);
	daos_mgmt_put_sys_info(info);
	EQUAL(daos_mgmt_list_pools(NULL, &count, &pool, NULL), -DER_OVERFLOW);
	EQUAL(count, 1);
	OK(daos_mgmt_list_pools(NULL, &count, &pool, NULL));
	HOLDS(strcmp(pool.mgpi_label, pool_label) == 0 && memcmp(pool.mgpi_uuid, own.pi_uuid, sizeof(uuid_t)) == 0 && pool.mgpi_svc->rl_nr > 0);
	free(pool.mgpi_label);
	d_rank_list_free(pool.mgpi_svc);
	OK(dc_mgmt_srv_version(&version[0], &version[1], &version[2], &tag));
	HOLDS(version[0] + version[1] > 0 && *tag == '\0');
	OK(daos_debug_add_mark("a mark from C"));
	EQUAL(daos_debug_set_params(NULL, -1, DMG_KEY_NUM, 0, 0, NULL), -DER_INVAL);
	EQUAL(daos_debug_set_params(NULL, 0, DMG_KEY_FAIL_VALUE, 1, 0, NULL), -DER_NOSYS); /* the engines have no D_FI_CONFIG */
}

TEST(pool_keeps_attributes_and_filters_its_containers)
{
	const char                  *names[] = {"site"};
	daos_pool_cont_filter_part_t three   = {.pcfp_func = PCF_FUNC_EQ, .pcfp_key = PCF_KEY_NUM_SNAPSHOTS, .pcfp_val64 = 3};
	daos_pool_cont_filter_t      filter;
	struct daos_pool_cont_info2  found[2];
	daos_epoch_t                 epochs[3], listed[2];
	daos_size_t                  count = ARRAY_SIZE(found);
	char                         text[8], name[DAOS_SNAPSHOT_MAX_LEN] = "stale", second[DAOS_SNAPSHOT_MAX_LEN], monday[] = "monday";
	size_t                       size = sizeof(text);
	int                          nr   = ARRAY_SIZE(listed);
	struct timespec              exact;
	time_t                       seconds;

	OK(daos_pool_set_attr(poh, 1, names, (const void *[]){"lab"}, (size_t[]){4}, NULL));
	OK(daos_pool_list_attr(poh, text, &size, NULL));
	OK(strcmp(text, "site"));
	OK(daos_pool_get_attr(poh, 1, names, (void *[]){text}, &size, NULL));
	OK(strcmp(text, "lab"));
	OK(daos_pool_del_attr(poh, 1, names, NULL));
	EQUAL(daos_pool_get_attr(poh, 1, names, NULL, &size, NULL), -DER_NONEXIST);

	for (size_t i = 0; i < ARRAY_SIZE(epochs); i++)
		OK(daos_cont_create_snap(coh, &epochs[i], i == 1 ? monday : NULL, NULL));
	EQUAL(daos_cont_create_snap(coh, listed, monday, NULL), -DER_EXIST);
	OK(daos_cont_list_snap(coh, &nr, listed, (char *[]){name, second}, NULL, NULL));
	HOLDS(nr == 3 && listed[1] == epochs[1] && name[0] == '\0' && strcmp(second, monday) == 0);
	HOLDS(daos_hlc2timestamp(epochs[0], &seconds) == 0 && daos_hlc2timespec(epochs[0], &exact) == 0 && exact.tv_sec == seconds);
	HOLDS(labs(time(NULL) - seconds) < 3600);
	OK(daos_pool_cont_filter_init(&filter, PCF_COMBINE_LOGICAL_AND));
	OK(daos_pool_cont_filter_add(&filter, &three));
	OK(daos_pool_filter_cont(poh, &filter, &count, found, NULL));
	HOLDS(count == 1 && strcmp(found->pci_id.pci_label, container_label) == 0 && found->pci_cinfo.ci_lsnapshot == epochs[2]);
	daos_pool_cont_filter_fini(&filter);
	EQUAL(filter.pcf_nparts, 0);
}

TEST(container_changes_its_properties_and_attributes)
{
	const char             *names[] = {"color"};
	daos_prop_t            *props = daos_prop_alloc(1), *merged;
	struct daos_prop_entry *entry = props->dpp_entries;
	daos_cont_info_t        info;
	daos_handle_t           other;
	uuid_t                  uuid;

	entry->dpe_type = DAOS_PROP_CO_LABEL;
	OK(daos_prop_set_str(props, DAOS_PROP_CO_LABEL, "first-label", 100));
	OK(daos_cont_create(poh, &uuid, props, NULL));
	OK(daos_cont_open(poh, "first-label", DAOS_COO_RW, &other, NULL, NULL));
	OK(daos_prop_entry_set_str(entry, entry->dpe_str, strlen("first")));
	OK(daos_prop_merge2(props, props, &merged));
	OK(daos_cont_set_prop(other, merged, NULL));
	OK(daos_cont_open(poh, "first", DAOS_COO_RW, &other, &info, NULL));
	OK(memcmp(info.ci_uuid, uuid, sizeof(uuid)));
	OK(daos_cont_set_attr(other, 1, names, (const void *[]){"red"}, (size_t[]){3}, NULL));
	OK(daos_cont_del_attr(other, 1, names, NULL));
	EQUAL(daos_cont_del_attr(other, 1, names, NULL), -DER_NONEXIST);
	OK(daos_cont_status_clear(other, NULL));
	OK(daos_cont_aggregate(other, 0, NULL));
	OK(daos_cont_open(poh, "first", DAOS_COO_RO, &other, NULL, NULL));
	EQUAL(daos_cont_status_clear(other, NULL), -DER_NO_PERM);
	daos_prop_free(props);
	daos_prop_free(merged);
}

TEST(property_lists_own_copies_of_their_values)
{
	struct daos_prop_entry    entries[] = {{.dpe_type = DAOS_PROP_CO_ACL}, {.dpe_type = DAOS_PROP_CO_ACL}, {.dpe_type = DAOS_PROP_CO_ROOTS},
					       {.dpe_type = DAOS_PROP_CO_ROOTS}};
	daos_prop_t               props     = {.dpp_nr = ARRAY_SIZE(entries), .dpp_entries = memcpy(malloc(sizeof(entries)), entries, sizeof(entries))};
	struct daos_prop_entry   *acl = props.dpp_entries, *roots = acl + 2;
	struct daos_prop_co_roots given = {.cr_oids = {[3] = {7, 8}}};
	struct daos_acl           empty = {.dal_ver = DAOS_ACL_VERSION};

	HOLDS(daos_prop_has_ptr(acl) && !daos_prop_has_str(acl) && !daos_prop_has_byteval(acl));
	OK(daos_prop_set_ptr(&props, DAOS_PROP_CO_ACL, &empty, sizeof(empty)));
	EQUAL(daos_prop_entry_cmp_acl(acl, acl + 1), -DER_MISMATCH);
	OK(daos_prop_entry_dup_ptr(acl + 1, acl, sizeof(empty)));
	OK(daos_prop_entry_cmp_acl(acl, acl + 1));
	EQUAL(daos_prop_entry_set_ptr(roots, &given, sizeof(daos_obj_id_t)), -DER_INVAL);
	OK(daos_prop_entry_set_ptr(roots, &given, sizeof(given)));
	OK(daos_prop_entry_dup_co_roots(roots + 1, roots));
	OK(memcmp(roots[1].dpe_val_ptr, &given, sizeof(given)));
	daos_prop_fini(&props);
	HOLDS(props.dpp_nr == 0 && props.dpp_entries == NULL);
}

TEST(inline_functions_name_filters_and_check_domains_and_versions)
{
	daos_version_t version;

	OK(strcmp(daos_pool_cont_filter_func_str(PCF_FUNC_LE), "<="));
	OK(strcmp(daos_pool_cont_filter_func_str(PCF_FUNC_MAX), "UNKNOWN"));
	OK(strcmp(daos_pool_cont_filter_key_str(PCF_KEY_NUM_HANDLES), "num_handles"));
	OK(strcmp(daos_pool_cont_filter_key_str(PCF_KEY_MAX), "UNKNOWN"));
	HOLDS(daos_pa_domain_is_valid(DAOS_PROP_CO_REDUN_RANK) && daos_pa_domain_is_valid(DAOS_PROP_CO_REDUN_NODE));
	HOLDS(!daos_pa_domain_is_valid(0) && daos_perf_domain_is_valid("group") && !daos_perf_domain_is_valid("two words"));
	daos_version_pack(&version);
	HOLDS(version.major == DAOS_VERSION_MAJOR && version.minor == DAOS_VERSION_MINOR && version.patch == DAOS_VERSION_FIX);
	EQUAL(daos_version_get_protocol(&version), DAOS_VERSION_PROTOCAL);
}
