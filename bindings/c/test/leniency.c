/* What DAOS permits or reports at the edges of its calls. */
#include "check.h"

TEST(read_only_handle_refuses_the_first_write_and_not_the_open)
{
	daos_obj_id_t oid = new_oid(DAOS_OT_KV_HASHED);
	daos_handle_t reader, kv;
	dfs_t        *mount;

	OK(daos_cont_open(poh, container_label, DAOS_COO_RO, &reader, NULL, NULL));
	OK(dfs_mount(poh, reader, O_RDWR, &mount));
	EQUAL(dfs_mkdir(mount, NULL, "d", 0755, 0), EPERM);
	OK(daos_kv_open(reader, oid, DAOS_OO_RW, &kv, NULL));
	EQUAL(daos_kv_put(kv, DAOS_TX_NONE, 0, "k", 1, "v", NULL), -DER_NO_PERM);
}

TEST(read_only_handle_opens_an_existing_file_for_writing_and_refuses_the_write)
{
	dfs_obj_t    *files[4];
	daos_handle_t reader;
	dfs_t        *mount;

	OK(dfs_write(dfs, new_file("f"), SGL("abc", 3), 0, NULL));
	OK(daos_cont_open(poh, container_label, DAOS_COO_RO, &reader, NULL, NULL));
	OK(dfs_mount(poh, reader, O_RDWR, &mount));
	EQUAL(dfs_open(mount, NULL, "f", S_IFREG, O_RDWR | O_TRUNC, 0, 0, NULL, &files[0]), EPERM);
	OK(dfs_open(mount, NULL, "f", S_IFREG, O_RDWR, 0, 0, NULL, &files[0]));
	OK(dfs_lookup(mount, "/f", O_RDWR, &files[1], NULL, NULL));
	OK(dfs_lookup_rel(mount, NULL, "f", O_RDWR, &files[2], NULL, NULL));
	OK(dfs_dup(mount, files[0], O_RDWR, &files[3]));
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		char        text[8];
		daos_size_t size;

		EQUAL(dfs_write(mount, files[i], SGL("x", 1), 0, NULL), EPERM);
		EQUAL(dfs_punch(mount, files[i], 0, DFS_MAX_FSIZE), EPERM);
		OK(dfs_read(mount, files[i], SGL(text, sizeof(text)), 0, &size, NULL));
		HOLDS(size == 3 && memcmp(text, "abc", 3) == 0);
	}
}

TEST(container_opens_with_info_for_a_user_who_may_not_read_properties)
{
	const char      *entries[] = {"A::EVERYONE@:rw"};
	struct daos_acl *acl;
	daos_cont_info_t info;
	daos_handle_t    narrow;

	OK(daos_acl_from_strs(entries, 1, &acl));
	OK(daos_cont_overwrite_acl(coh, acl, NULL));
	daos_acl_free(acl);
	OK(daos_cont_set_owner_no_check(coh, "nobody@", NULL, NULL));
	OK(daos_cont_open(poh, container_label, DAOS_COO_RW, &narrow, &info, NULL));
	OK(daos_cont_query(narrow, &info, NULL, NULL));
	EQUAL(info.ci_nhandles, 2);
}

TEST(transaction_takes_many_updates_of_an_object_on_all_targets)
{
	daos_obj_id_t oid = {.lo = 1000};
	daos_handle_t kv, th;

	OK(daos_obj_generate_oid(coh, &oid, DAOS_OT_KV_HASHED, OC_RP_XSF, 0, 0));
	OK(daos_kv_open(coh, oid, DAOS_OO_RW, &kv, NULL));
	OK(daos_tx_open(coh, &th, 0, NULL));
	for (int i = 0; i < 16; i++)
		OK(daos_kv_put(kv, th, 0, (char[]){'a' + i, 0}, 1, "v", NULL));
	OK(daos_tx_commit(th, NULL));
}

TEST(fetch_corrects_the_record_size_and_ends_with_the_last_record)
{
	char          data[64];
	daos_recx_t   ranges[] = {{0, 2}, {10, 4}};
	daos_iod_t    iod      = {.iod_name = KEY("a"), .iod_type = DAOS_IOD_ARRAY, .iod_size = 4, .iod_nr = 1, .iod_recxs = ranges};
	d_sg_list_t  *into     = SGL(data, sizeof(data));
	daos_handle_t oh;

	OK(daos_obj_open(coh, new_oid(DAOS_OT_MULTI_HASHED), DAOS_OO_RW, &oh, NULL));
	OK(daos_obj_update(oh, DAOS_TX_NONE, 0, &KEY("d"), 1, &iod, SGL("01234567", 8), NULL));
	ranges[0].rx_nr = 5;
	iod.iod_nr      = 2;
	iod.iod_size    = 2;
	OK(daos_obj_fetch(oh, DAOS_TX_NONE, 0, &KEY("d"), 1, &iod, into, NULL, NULL));
	HOLDS(iod.iod_size == 4 && into->sg_iovs->iov_len == 8 && memcmp(data, "01234567", 8) == 0);
}

TEST(event_of_a_malformed_transfer_completes)
{
	daos_event_t ev;

	OK(daos_event_init(&ev, DAOS_HDL_INVAL, NULL));
	OK(dfs_writex(dfs, new_file("f"), &(dfs_iod_t){1, &(daos_range_t){.rg_len = 10}}, SGL("short", 5), &ev));
	OK(daos_event_test(&ev, DAOS_EQ_WAIT, NULL));
	EQUAL(ev.ev_error, EINVAL);
}

TEST(paths_follow_a_link_and_sizes_can_be_asked_for)
{
	struct daos_pool_cont_info listed;
	dfs_sys_t                 *sys;
	dfs_obj_t                 *file;
	daos_size_t                size = 0;

	OK(dfs_write(dfs, new_file("f"), SGL("abc", 3), 0, NULL));
	OK(dfs_sys_mount(poh, coh, O_RDWR, 0, &sys));
	OK(dfs_sys_symlink(sys, "f", "/link"));
	OK(dfs_sys_setxattr(sys, "/f", "user.k", "value", 5, 0, 0));
	EQUAL(dfs_sys_getxattr(sys, "/f", "user.k", NULL, &size, 0), ERANGE);
	EQUAL(size, 5);
	HOLDS(dfs_sys_open(sys, "/link", S_IFREG, O_RDONLY | O_NOFOLLOW, 0, 0, NULL, &file) != 0);
	OK(dfs_sys_open(sys, "/link", S_IFREG, O_RDONLY, 0, 0, NULL, &file));
	OK(dfs_get_size(dfs, file, &size));
	EQUAL(size, 3);
	size = 0;
	OK(daos_pool_list_cont(poh, &size, &listed, NULL));
	HOLDS(size > 0);
}

TEST(finalized_event_completes_on_its_former_queue_unless_it_was_a_child)
{
	daos_event_t     ev, child, *done;
	daos_cont_info_t info;
	daos_handle_t    eqh;

	OK(daos_eq_create(&eqh));
	OK(daos_event_init(&ev, eqh, NULL));
	OK(daos_event_init(&child, eqh, &ev));
	OK(daos_event_fini(&ev));
	EQUAL(daos_cont_query(coh, &info, NULL, &child), -DER_INVAL);
	OK(daos_cont_query(DAOS_HDL_INVAL, &info, NULL, &ev));
	EQUAL(daos_eq_poll(eqh, 1, DAOS_EQ_WAIT, 1, &done), 1);
	HOLDS(done == &ev && ev.ev_error == -DER_NO_HDL);
	OK(daos_event_fini(&ev));
	OK(daos_eq_destroy(eqh, 0));
	EQUAL(daos_cont_query(coh, &info, NULL, &ev), -DER_NONEXIST);
}

TEST(short_buffer_takes_the_shortest_names_of_attributes)
{
	const char *names[] = {"a name that does not fit", "zone", "id"};
	char        listed[10];
	size_t      size = sizeof(listed);

	OK(daos_cont_set_attr(coh, 3, names, (const void *[]){"1", "2", "3"}, (size_t[]){1, 1, 1}, NULL));
	OK(daos_cont_list_attr(coh, listed, &size, NULL));
	EQUAL(size, 33);
	OK(memcmp(listed, "id\0zone", 8));
}

TEST(update_reports_overlapping_extents_before_a_short_buffer)
{
	daos_recx_t   ranges[] = {{0, 4}, {3, 4}};
	daos_iod_t    iod      = {.iod_name = KEY("a"), .iod_type = DAOS_IOD_ARRAY, .iod_size = 1, .iod_nr = 2, .iod_recxs = ranges};
	daos_handle_t oh, th;

	OK(daos_obj_open(coh, new_oid(DAOS_OT_MULTI_HASHED), DAOS_OO_RW, &oh, NULL));
	OK(daos_tx_open(coh, &th, 0, NULL));
	EQUAL(daos_obj_update(oh, DAOS_TX_NONE, 0, &KEY("d"), 1, &iod, SGL("short", 5), NULL), -DER_INVAL);
	ranges[1].rx_idx = 4;
	EQUAL(daos_obj_update(oh, DAOS_TX_NONE, 0, &KEY("d"), 1, &iod, SGL("short", 5), NULL), -DER_REC2BIG);
	EQUAL(daos_obj_update(oh, th, 0, &KEY("d"), 1, &iod, SGL("short", 5), NULL), -DER_REC2BIG);
	iod.iod_type = DAOS_IOD_SINGLE;
	iod.iod_size = 6;
	iod.iod_nr   = 1;
	EQUAL(daos_obj_update(oh, DAOS_TX_NONE, 0, &KEY("d"), 1, &iod, SGL("short", 5), NULL), -DER_REC2BIG);
}

TEST(recursive_mkdir_tells_a_file_at_the_end_of_the_path_from_one_within)
{
	dfs_sys_t *sys;

	new_file("f");
	OK(dfs_sys_mount(poh, coh, O_RDWR, 0, &sys));
	EQUAL(dfs_sys_mkdir_p(sys, "/f", 0755, 0), EEXIST);
	EQUAL(dfs_sys_mkdir_p(sys, "/f/d", 0755, 0), ENOTDIR);
}
