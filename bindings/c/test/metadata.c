/* Pools, containers, properties, ACLs, attributes and snapshots. */
#include "check.h"

TEST(pool_reports_its_space_ranks_properties_and_containers)
{
	daos_pool_info_t           info  = {.pi_bits = DPI_ALL};
	daos_prop_t               *props = daos_prop_alloc(0);
	d_rank_list_t             *ranks;
	daos_target_info_t         target;
	daos_size_t                count = 0;
	struct daos_pool_cont_info one;

	OK(daos_pool_query(poh, &ranks, &info, props, NULL));
	EQUAL(ranks->rl_nr, info.pi_nnodes);
	EQUAL(props->dpp_nr, DAOS_PROP_PO_NUM);
	HOLDS(info.pi_ntargets > 0 && info.pi_space.ps_space.s_total[DAOS_MEDIA_SCM] > 0);
	OK(strcmp(daos_prop_entry_get(props, DAOS_PROP_PO_LABEL)->dpe_str, pool_label));
	OK(daos_pool_query_target(poh, 0, ranks->rl_ranks[0], &target, NULL));
	EQUAL(target.ta_state, DAOS_TS_UP_IN);
	count = 1;
	EQUAL(daos_pool_list_cont(poh, &count, &one, NULL), -DER_TRUNC);
	HOLDS(count > 1);
	d_rank_list_free(ranks);
	daos_prop_free(props);
}

TEST(container_keeps_its_properties_acl_and_attributes)
{
	const char                 *entries[] = {"A::OWNER@:rwdtTaAo", "A::alice@:r"}, *names[] = {"color", "missing"};
	daos_prop_t                *given, *all = daos_prop_alloc(0), *merged, *access;
	struct daos_prop_co_roots  *roots;
	struct daos_acl            *acl;
	daos_handle_t               other;
	char                      **texts, value[3], list[16];
	size_t                      count, sizes[] = {sizeof(value), 0};

	OK(daos_prop_from_str("cksum:crc64;layout_type:python", 100, &given));
	OK(daos_cont_create_with_label(poh, "properties", given, NULL, NULL));
	EQUAL(daos_cont_create_with_label(poh, "properties", NULL, NULL, NULL), -DER_EXIST);
	OK(daos_cont_open(poh, "properties", DAOS_COO_RW, &other, NULL, NULL));
	OK(daos_cont_query(other, NULL, all, NULL));
	merged = daos_prop_merge(all, given);
	EQUAL(merged->dpp_nr, DAOS_PROP_CO_NUM);
	EQUAL(daos_prop_entry_get(all, DAOS_PROP_CO_CSUM)->dpe_val, DAOS_PROP_CO_CSUM_CRC64);
	EQUAL(daos_prop_entry_get(all, DAOS_PROP_CO_LAYOUT_TYPE)->dpe_val, DAOS_PROP_CO_LAYOUT_PYTHON);
	roots = daos_prop_entry_get(merged, DAOS_PROP_CO_ROOTS)->dpe_val_ptr;
	HOLDS(daos_is_kv(roots->cr_oids[0]));

	OK(daos_acl_from_strs(entries, 2, &acl));
	OK(daos_cont_overwrite_acl(other, acl, NULL));
	EQUAL(daos_cont_delete_acl(other, DAOS_ACL_USER, "alice", NULL), -DER_NONEXIST);
	OK(daos_cont_delete_acl(other, DAOS_ACL_USER, "alice@", NULL));
	OK(daos_cont_get_acl(other, &access, NULL));
	OK(daos_acl_to_strs(daos_prop_entry_get(access, DAOS_PROP_CO_ACL)->dpe_val_ptr, &texts, &count));
	EQUAL(count, 1);
	OK(strcmp(texts[0], entries[0]));

	OK(daos_cont_set_attr(other, 1, names, (const void *[]){"green"}, (size_t[]){5}, NULL));
	OK(daos_cont_get_attr(other, 2, names, (void *[]){value, NULL}, sizes, NULL));
	HOLDS(sizes[0] == 5 && sizes[1] == 0 && memcmp(value, "gre", 3) == 0);
	count = sizeof(list);
	OK(daos_cont_list_attr(other, list, &count, NULL));
	HOLDS(count == 6 && strcmp(list, "color") == 0);

	EQUAL(daos_cont_destroy(poh, "properties", 0, NULL), -DER_BUSY);
	OK(daos_cont_close(other, NULL));
	OK(daos_cont_destroy(poh, "properties", 0, NULL));
	free(texts[0]);
	free(texts);
	daos_acl_free(acl);
	daos_prop_free(given);
	daos_prop_free(all);
	daos_prop_free(merged);
	daos_prop_free(access);
}

static int
is_marked_seen(daos_obj_id_t oid, d_iov_t *marker)
{
	return marker != NULL && marker->iov_len == 4 && memcmp(marker->iov_buf, "seen", 4) == 0;
}

TEST(snapshot_shows_old_values_and_lists_its_objects)
{
	daos_handle_t kv = new_kv(), th, oit;
	daos_epoch_t  epoch;
	daos_anchor_t anchor = DAOS_ANCHOR_INIT;
	daos_obj_id_t oids[8];
	uint32_t      all = ARRAY_SIZE(oids), unmarked = ARRAY_SIZE(oids);
	daos_size_t   size = 3;
	char          value[3];

	OK(daos_kv_put(kv, DAOS_TX_NONE, 0, "k", 3, "old", NULL));
	OK(daos_cont_create_snap_opt(coh, &epoch, NULL, DAOS_SNAP_OPT_CR | DAOS_SNAP_OPT_OIT, NULL));
	OK(daos_kv_put(kv, DAOS_TX_NONE, 0, "k", 3, "new", NULL));
	OK(daos_tx_open_snap(coh, epoch, &th, NULL));
	OK(daos_kv_get(kv, th, 0, "k", &size, value, NULL));
	OK(memcmp(value, "old", 3));
	OK(daos_oit_open(coh, epoch, &oit, NULL));
	OK(daos_oit_list(oit, oids, &all, &anchor, NULL));
	HOLDS(all >= 2 && daos_anchor_is_eof(&anchor));
	OK(daos_oit_mark(oit, oids[0], &KEY("seen"), NULL));
	daos_anchor_init(&anchor, 0);
	OK(daos_oit_list_unmarked(oit, oids, &unmarked, &anchor, NULL));
	EQUAL(unmarked, all - 1);
	daos_anchor_init(&anchor, 0);
	OK(daos_oit_list_filter(oit, oids, &all, &anchor, is_marked_seen, NULL));
	HOLDS(all == 1 && daos_anchor_is_eof(&anchor));
	OK(daos_cont_snap_oit_destroy(coh, oit, NULL));
	OK(daos_oit_close(oit, NULL));
	EQUAL(daos_oit_open(coh, epoch, &oit, NULL), -DER_NONEXIST);
	OK(daos_cont_snap_oit_create(coh, epoch, NULL, NULL));
	OK(daos_oit_open(coh, epoch, &oit, NULL));
	OK(daos_cont_destroy_snap(coh, (daos_epoch_range_t){epoch, epoch}, NULL));
}

TEST(null_pointers_stale_handles_and_short_buffers_are_errors)
{
	daos_handle_t kv = new_kv(), handle;
	dfs_obj_t    *file = new_file("f");
	char          bytes[8] = {0};
	d_iov_t       glob = {bytes, sizeof(bytes), sizeof(bytes)};
	daos_size_t   size;

	EQUAL(daos_pool_connect(NULL, NULL, DAOS_PC_RW, &handle, NULL, NULL), -DER_INVAL);
	EQUAL(daos_pool_connect(pool_label, NULL, DAOS_PC_RW, NULL, NULL, NULL), -DER_INVAL);
	EQUAL(daos_pool_connect("missing", NULL, DAOS_PC_RW, &handle, NULL, NULL), -DER_NONEXIST);
	EQUAL(daos_pool_global2local(glob, &handle), -DER_INVAL);
	EQUAL(daos_pool_local2global(poh, &glob), -DER_TRUNC);
	HOLDS(glob.iov_buf_len > sizeof(bytes));
	EQUAL(daos_pool_disconnect(poh, NULL), -DER_BUSY);
	EQUAL(daos_cont_close(poh, NULL), -DER_NO_HDL);
	EQUAL(daos_cont_set_attr(coh, -1, NULL, NULL, NULL, NULL), -DER_INVAL);
	EQUAL(daos_kv_put(kv, DAOS_TX_NONE, 0, "k", 1, NULL, NULL), -DER_INVAL);
	EQUAL(daos_kv_get(kv, DAOS_TX_NONE, 0, "k", NULL, bytes, NULL), -DER_INVAL);
	OK(daos_kv_close(kv, NULL));
	EQUAL(daos_kv_remove(kv, DAOS_TX_NONE, 0, "k", NULL), -DER_NO_HDL);
	EQUAL(dfs_write(dfs, file, SGL(NULL, 1), 0, NULL), EINVAL);
	EQUAL(dfs_read(dfs, file, NULL, 0, &size, NULL), EINVAL);
	OK(dfs_release(file));
	EQUAL(dfs_get_size(dfs, file, &size), EINVAL);
	EQUAL(dfs_release(NULL), EINVAL);
	EQUAL(daos_pool_stop_svc(poh, NULL), -DER_NOSYS);
	EQUAL(dfs_cont_scan(poh, "c", 0, NULL), ENOSYS);
	OK(strcmp(d_errstr(-DER_NOSYS), "DER_NOSYS"));
}
