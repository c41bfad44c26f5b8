/* The IDs and layouts of objects. */
#include <daos/object.h>
#include <daos/tests_lib.h>

#include "check.h"

static struct daos_obj_layout *
layout_of(daos_handle_t container, daos_oclass_id_t class)
{
	daos_obj_id_t           oid = dts_oid_gen(0);
	struct daos_obj_layout *layout;

	OK(daos_obj_generate_oid(container, &oid, DAOS_OT_MULTI_HASHED, class, 0, 0));
	OK(daos_obj_layout_get(container, oid, &layout));
	return layout;
}

TEST(layout_of_a_striped_object_has_each_target_once)
{
	struct daos_obj_layout *layout = layout_of(coh, OC_SX);
	daos_pool_info_t        pool   = {0};
	daos_target_info_t      target;

	OK(daos_pool_query(poh, NULL, &pool, NULL, NULL));
	EQUAL(layout->ol_nr, pool.pi_ntargets);
	EQUAL(layout->ol_ver, pool.pi_map_ver);
	for (uint32_t i = 0; i < layout->ol_nr; i++) {
		struct daos_shard_loc *location = layout->ol_shards[i]->os_shard_loc;

		EQUAL(layout->ol_shards[i]->os_replica_nr, 1);
		OK(daos_pool_query_target(poh, location->sd_tgt_idx, location->sd_rank, &target, NULL));
		for (uint32_t earlier = 0; earlier < i; earlier++)
			HOLDS(memcmp(location, layout->ol_shards[earlier]->os_shard_loc, sizeof(*location)) != 0);
	}
	OK(daos_obj_layout_free(layout));
}

TEST(layout_of_a_replicated_object_has_each_rank_once)
{
	struct daos_obj_layout *layout;
	daos_prop_t            *props;
	daos_handle_t           by_rank;
	unsigned int            ranks = 0;

	OK(daos_prop_from_str("rd_lvl:rank", 100, &props));
	OK(daos_cont_create_with_label(poh, "replicated", props, NULL, NULL));
	daos_prop_free(props);
	OK(daos_cont_open(poh, "replicated", DAOS_COO_RO, &by_rank, NULL, NULL));
	layout = layout_of(by_rank, OC_RP_3G1);
	EQUAL(layout->ol_class, OC_RP_3G1);
	EQUAL(layout->ol_nr, 1);
	EQUAL(layout->ol_shards[0]->os_replica_nr, 3);
	for (int i = 0; i < 3; i++)
		ranks |= 1u << layout->ol_shards[0]->os_shard_loc[i].sd_rank;
	EQUAL(ranks, 7);
	OK(daos_obj_layout_free(layout));
}

TEST(layout_needs_a_container_an_object_class_and_a_result)
{
	daos_obj_id_t           oid    = new_oid(DAOS_OT_MULTI_HASHED);
	struct daos_obj_layout *layout = NULL;

	EQUAL(daos_obj_layout_get(poh, oid, &layout), -DER_NO_HDL);
	EQUAL(daos_obj_layout_get(coh, oid, NULL), -DER_INVAL);
	EQUAL(daos_obj_layout_get(coh, (daos_obj_id_t){.hi = OID_FMT_CLASS_MASK}, &layout), -DER_INVAL);
	HOLDS(layout == NULL);
}

TEST(generated_ids_have_the_seed_and_a_counter)
{
	EQUAL(dts_oid_gen(7).lo, 0x700000001);
	EQUAL(dts_oid_gen(7).lo, 0x700000002);
	EQUAL(dts_oid_gen(UINT32_MAX).lo, 0xffffffff00000003);
}
