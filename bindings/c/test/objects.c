/* Objects, key-value objects, arrays and transactions. */
#include "check.h"

TEST(object_scatters_values_and_leaves_holes_untouched)
{
	daos_handle_t oh;
	daos_recx_t   written = {2, 3}, wanted = {0, 6}, found[2];
	daos_iod_t    iods[]  = {{.iod_name = KEY("one"), .iod_type = DAOS_IOD_SINGLE, .iod_size = 5, .iod_nr = 1},
				 {.iod_name = KEY("many"), .iod_type = DAOS_IOD_ARRAY, .iod_size = 1, .iod_nr = 1, .iod_recxs = &written}};
	char          head[2], tail[8], cells[] = "......";
	d_iov_t       parts[] = {{head, sizeof(head), 0}, {tail, sizeof(tail), 0}};
	d_sg_list_t   into[]  = {{.sg_nr = 2, .sg_iovs = parts}, *SGL(cells, 6)};
	daos_iom_t    maps[]  = {{0}, {.iom_nr = 2, .iom_recxs = found, .iom_flags = DAOS_IOMF_DETAIL}};
	daos_anchor_t anchor  = DAOS_ANCHOR_INIT;
	uint32_t      count   = 2;

	OK(daos_obj_open(coh, new_oid(DAOS_OT_MULTI_HASHED), DAOS_OO_RW, &oh, NULL));
	OK(daos_obj_update(oh, DAOS_TX_NONE, 0, &KEY("d"), 2, iods, (d_sg_list_t[]){*SGL("hello", 5), *SGL("abc", 3)}, NULL));
	iods[0].iod_size = DAOS_REC_ANY;
	EQUAL(daos_obj_fetch(oh, DAOS_TX_NONE, 0, &KEY("d"), 1, iods, SGL(head, 2), NULL, NULL), -DER_REC2BIG);
	EQUAL(iods[0].iod_size, 5);
	iods[1].iod_recxs = &wanted;
	iods[1].iod_size  = DAOS_REC_ANY;
	OK(daos_obj_fetch(oh, DAOS_TX_NONE, 0, &KEY("d"), 2, iods, NULL, NULL, NULL));
	EQUAL(iods[1].iod_size, 1);
	EQUAL(daos_obj_fetch(oh, DAOS_TX_NONE, 0, &KEY("d"), 1, &iods[1], SGL(head, 2), NULL, NULL), -DER_REC2BIG);
	OK(daos_obj_fetch(oh, DAOS_TX_NONE, 0, &KEY("d"), 2, iods, into, maps, NULL));
	HOLDS(memcmp(head, "he", 2) == 0 && memcmp(tail, "llo", 3) == 0 && parts[1].iov_len == 3 && into[0].sg_nr_out == 2);
	OK(strcmp(cells, "..abc."));
	HOLDS(maps[1].iom_nr_out == 1 && found[0].rx_idx == 2 && found[0].rx_nr == 3);
	OK(daos_obj_list_recx(oh, DAOS_TX_NONE, &KEY("d"), &KEY("many"), NULL, &count, found, NULL, &anchor, true, NULL));
	EQUAL(count, 1);
	OK(daos_obj_punch_dkeys(oh, DAOS_TX_NONE, 0, 1, &KEY("d"), NULL));
	EQUAL(daos_obj_fetch(oh, DAOS_TX_NONE, DAOS_COND_DKEY_FETCH, &KEY("d"), 1, iods, NULL, NULL, NULL), -DER_NONEXIST);
}

TEST(anchors_hold_the_position_among_long_ordered_keys_with_erasure_coding)
{
	daos_obj_id_t   oid = {.lo = 1000};
	daos_prop_t    *props;
	daos_handle_t   kv;
	daos_anchor_t   anchor = DAOS_ANCHOR_INIT;
	daos_key_desc_t kds[4];
	char            key[101] = {0}, page[150];
	uint32_t        count    = ARRAY_SIZE(kds);
	size_t          length;

	OK(daos_prop_from_str("rd_lvl:rank", 100, &props));
	OK(daos_cont_create_with_label(poh, "by_rank", props, NULL, NULL));
	daos_prop_free(props);
	OK(daos_cont_open(poh, "by_rank", DAOS_COO_RW, &coh, NULL, NULL));
	OK(daos_obj_generate_oid(coh, &oid, DAOS_OT_KV_LEXICAL, OC_EC_2P1G1, 0, 0));
	OK(daos_kv_open(coh, oid, DAOS_OO_RW, &kv, NULL));
	for (length = 92; length < sizeof(key); length++)
		OK(daos_kv_put(kv, DAOS_TX_NONE, 0, memset(key, 'k', length), 1, "v", NULL));
	EQUAL(daos_kv_list(kv, DAOS_TX_NONE, &count, kds, SGL(page, 10), &anchor, NULL), -DER_KEY2BIG);
	EQUAL(kds[0].kd_key_len, 92);
	for (length = 92; !daos_anchor_is_eof(&anchor); length += count) {
		count = ARRAY_SIZE(kds);
		OK(daos_kv_list(kv, DAOS_TX_NONE, &count, kds, SGL(page, sizeof(page)), &anchor, NULL));
		HOLDS(count == 0 || (count == 1 && kds[0].kd_key_len == length));
	}
	EQUAL(length, sizeof(key));
}

TEST(many_values_are_stored_removed_and_fetched_in_one_call)
{
	daos_handle_t kv = new_kv();
	daos_key_t    keys[4];
	d_iov_t       values[4];
	int64_t       sizes[4];
	char          found[5];
	char         *texts[] = {"one", "", "too long", "4"};

	for (int i = 0; i < 4; i++) {
		d_iov_set(&keys[i], &"abcd"[i], 1);
		d_iov_set(&values[i], texts[i], strlen(texts[i]));
	}
	OK(daos_kv_put(kv, DAOS_TX_NONE, 0, "b", 3, "old", NULL));
	OK(daos_kv_put_many(kv, DAOS_TX_NONE, 4, keys, values, NULL));
	OK(daos_kv_get_many(kv, DAOS_TX_NONE, 4, keys, sizes, sizeof(found), found, NULL));
	HOLDS(sizes[0] == 3 && sizes[1] == -1 && sizes[2] == 8 && sizes[3] == 1);
	HOLDS(memcmp(found, "one4", 4) == 0);
}

TEST(transaction_commits_copies_of_its_values_and_restarts_after_a_conflict)
{
	daos_handle_t kv = new_kv(), th;
	char          value[4];
	daos_size_t   size = sizeof(value);

	EQUAL(daos_kv_get(kv, DAOS_TX_NONE, DAOS_COND_KEY_GET, "a", &size, value, NULL), -DER_NONEXIST);
	OK(daos_tx_open(coh, &th, DAOS_TF_ZERO_COPY, NULL));
	OK(daos_kv_get(kv, th, 0, "a", &size, NULL, NULL));
	EQUAL(size, 0);
	OK(daos_kv_put(kv, DAOS_TX_NONE, DAOS_COND_KEY_INSERT, "a", 4, "else", NULL));
	OK(daos_kv_put(kv, th, 0, "a", 4, "lost", NULL));
	EQUAL(daos_tx_commit(th, NULL), -DER_TX_RESTART);
	OK(daos_tx_restart(th, NULL));
	OK(daos_kv_put(kv, th, 0, "a", 4, "aaaa", NULL));
	OK(daos_kv_put(kv, th, 0, "b", 4, "bbbb", NULL));
	OK(daos_tx_commit(th, NULL));
	OK(daos_tx_close(th, NULL));
	size = 2;
	EQUAL(daos_kv_get(kv, DAOS_TX_NONE, 0, "a", &size, value, NULL), -DER_REC2BIG);
	OK(daos_kv_get(kv, DAOS_TX_NONE, 0, "a", &size, value, NULL));
	OK(memcmp(value, "aaaa", 4));
}

TEST(array_transfers_are_cut_between_cells)
{
	const size_t     cell = 3000, cells = 3500, bytes = cell * cells;
	daos_obj_id_t    oid      = new_oid(DAOS_OT_ARRAY);
	daos_range_t     ranges[] = {{5000, 3000}, {10, 500}};
	daos_array_iod_t iod      = {.arr_nr = 2, .arr_rgs = ranges};
	char            *data = pattern(bytes), *back = calloc(1, bytes), exported[256];
	d_iov_t          parts[] = {{back, 7, 7}, {back + 7, bytes - 7, bytes - 7}}, glob = {exported, sizeof(exported), 0};
	daos_handle_t    oh, imported;
	daos_size_t      size;

	OK(daos_array_create(coh, oid, DAOS_TX_NONE, cell, 300, &oh, NULL));
	EQUAL(daos_array_write(oh, DAOS_TX_NONE, &iod, SGL(data, cells), NULL), -DER_INVAL);
	OK(daos_array_write(oh, DAOS_TX_NONE, &iod, SGL(data, bytes), NULL));
	OK(daos_array_local2global(oh, &glob));
	OK(daos_array_global2local(coh, glob, DAOS_OO_RO, &imported));
	OK(daos_array_read(imported, DAOS_TX_NONE, &iod, &(d_sg_list_t){.sg_nr = 2, .sg_iovs = parts}, NULL));
	OK(memcmp(data, back, bytes));
	EQUAL(daos_array_set_size(imported, DAOS_TX_NONE, 0, NULL), -DER_NO_PERM);
	OK(daos_array_get_size(oh, DAOS_TX_NONE, &size, NULL));
	EQUAL(size, 8000);
	free(data);
	free(back);
}

TEST(object_lists_queries_and_punches_its_keys)
{
	daos_obj_id_t   oid  = new_oid(DAOS_OT_MULTI_UINT64);
	uint64_t        dkey = 0, akey = 0, listed[8];
	daos_key_t      dkey_iov = {&dkey, 8, 8}, akey_iov = {&akey, 8, 8};
	daos_recx_t     recx = {5, 2};
	daos_iod_t      iod  = {.iod_name = akey_iov, .iod_type = DAOS_IOD_ARRAY, .iod_size = 1, .iod_nr = 1, .iod_recxs = &recx};
	daos_key_desc_t kds[ARRAY_SIZE(listed)];
	daos_anchor_t   anchor;
	daos_handle_t   oh;
	daos_epoch_t    before, after;
	uint32_t        parts = 0, count, total = 0;

	OK(daos_obj_open(coh, oid, DAOS_OO_RW, &oh, NULL));
	for (dkey = 1; dkey <= 3; dkey++) {
		for (akey = 1; akey <= 3; akey++)
			OK(daos_obj_update(oh, DAOS_TX_NONE, 0, &dkey_iov, 1, &iod, SGL("ab", 2), NULL));
	}
	OK(daos_obj_anchor_split(oh, &parts, NULL));
	for (uint32_t part = 0; part < parts; part++, total += count) {
		count = ARRAY_SIZE(kds);
		OK(daos_obj_anchor_set(oh, part, &anchor));
		OK(daos_obj_list_dkey(oh, DAOS_TX_NONE, &count, kds, SGL(listed, sizeof(listed)), &anchor, NULL));
	}
	HOLDS(parts > 1 && total == 3);
	recx = (daos_recx_t){0};
	OK(daos_obj_query_key(oh, DAOS_TX_NONE, DAOS_GET_MAX | DAOS_GET_DKEY | DAOS_GET_AKEY | DAOS_GET_RECX, &dkey_iov, &akey_iov, &recx, NULL));
	HOLDS(dkey == 3 && akey == 3 && recx.rx_idx == 5 && recx.rx_nr == 2);
	OK(daos_obj_query_max_epoch(oh, DAOS_TX_NONE, &before, NULL));
	OK(daos_obj_punch_akeys(oh, DAOS_TX_NONE, 0, &dkey_iov, 1, &akey_iov, NULL));
	OK(daos_obj_query_max_epoch(oh, DAOS_TX_NONE, &after, NULL));
	HOLDS(before > 0 && after > before);
	akey  = 2;
	count = ARRAY_SIZE(kds);
	OK(daos_obj_key2anchor(oh, DAOS_TX_NONE, &dkey_iov, &akey_iov, &anchor, NULL));
	OK(daos_obj_list_akey(oh, DAOS_TX_NONE, &dkey_iov, &count, kds, SGL(listed, sizeof(listed)), &anchor, NULL));
	HOLDS(count == 1 && listed[0] == 2);
	OK(daos_obj_verify(coh, oid, DAOS_EPOCH_MAX));
	OK(daos_obj_punch(oh, DAOS_TX_NONE, DAOS_COND_PUNCH, NULL));
	EQUAL(daos_obj_punch(oh, DAOS_TX_NONE, DAOS_COND_PUNCH, NULL), -DER_NONEXIST);
	OK(daos_obj_close(oh, NULL));
	EQUAL(daos_obj_close(oh, NULL), -DER_NO_HDL);
}

TEST(aborted_and_destroyed_values_are_gone)
{
	daos_handle_t kv = new_kv(), th;
	daos_epoch_t  epoch = 0;

	OK(daos_tx_open(coh, &th, 0, NULL));
	OK(daos_kv_put(kv, th, DAOS_COND_KEY_INSERT, "k", 1, "v", NULL));
	OK(daos_tx_hdl2epoch(th, &epoch));
	HOLDS(epoch > 0);
	OK(daos_tx_abort(th, NULL));
	EQUAL(daos_tx_commit(th, NULL), -DER_NO_PERM);
	OK(daos_kv_put(kv, DAOS_TX_NONE, DAOS_COND_KEY_INSERT, "k", 1, "v", NULL));
	OK(daos_kv_destroy(kv, DAOS_TX_NONE, NULL));
	EQUAL(daos_kv_remove(kv, DAOS_TX_NONE, DAOS_COND_KEY_REMOVE, "k", NULL), -DER_NONEXIST);
}

TEST(array_keeps_its_sizes_until_it_is_destroyed)
{
	daos_obj_id_t      oid = new_oid(DAOS_OT_ARRAY);
	daos_array_iod_t   all = {.arr_nr = 1, .arr_rgs = &(daos_range_t){0, 3}}, middle = {.arr_nr = 1, .arr_rgs = &(daos_range_t){1, 1}};
	daos_array_stbuf_t st;
	daos_handle_t      oh;
	daos_size_t        cell, chunk;
	char               text[] = "......";

	OK(daos_array_create(coh, oid, DAOS_TX_NONE, 2, 16, &oh, NULL));
	OK(daos_array_write(oh, DAOS_TX_NONE, &all, SGL("aabbcc", 6), NULL));
	OK(daos_array_open(coh, oid, DAOS_TX_NONE, DAOS_OO_RW, &cell, &chunk, &oh, NULL));
	HOLDS(cell == 2 && chunk == 16);
	cell = chunk = 0;
	OK(daos_array_get_attr(oh, &chunk, &cell));
	HOLDS(cell == 2 && chunk == 16);
	OK(daos_array_punch(oh, DAOS_TX_NONE, &middle, NULL));
	OK(daos_array_read(oh, DAOS_TX_NONE, &all, SGL(text, 6), NULL));
	OK(strcmp(text, "aa..cc"));
	OK(daos_array_stat(oh, DAOS_TX_NONE, &st, NULL));
	HOLDS(st.st_size == 3 && st.st_max_epoch > 0);
	OK(daos_array_destroy(oh, DAOS_TX_NONE, NULL));
	EQUAL(daos_array_open(coh, oid, DAOS_TX_NONE, DAOS_OO_RO, &cell, &chunk, &oh, NULL), -DER_NONEXIST);
}

TEST(objects_can_be_closed_after_their_container)
{
	daos_handle_t own, object, kv, array;

	OK(daos_cont_open(poh, container_label, DAOS_COO_RW, &own, NULL, NULL));
	OK(daos_obj_open(own, new_oid(DAOS_OT_MULTI_HASHED), DAOS_OO_RW, &object, NULL));
	OK(daos_kv_open(own, new_oid(DAOS_OT_KV_HASHED), DAOS_OO_RW, &kv, NULL));
	OK(daos_array_create(own, new_oid(DAOS_OT_ARRAY), DAOS_TX_NONE, 1, 1024, &array, NULL));
	OK(daos_cont_close(own, NULL));
	EQUAL(daos_kv_put(kv, DAOS_TX_NONE, 0, "k", 1, "v", NULL), -DER_NO_HDL);
	OK(daos_obj_close(object, NULL));
	OK(daos_kv_close(kv, NULL));
	OK(daos_array_close(array, NULL));
}
