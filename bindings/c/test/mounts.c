/* The ways to mount a container, and its checker. */
#include "check.h"

static bool
has_file(dfs_t *mount, const char *name)
{
	return dfs_access(mount, NULL, name, F_OK) == 0;
}

TEST(mount_reports_its_defaults_and_lends_its_handles)
{
	dfs_attr_t       attr = {.da_chunk_size = 4096, .da_dir_oclass_id = OC_S1, .da_file_oclass_id = OC_S1 + 2}, found;
	daos_handle_t    own, lent_pool, lent_container;
	dfs_t           *mount;
	dfs_obj_t       *file;
	dfs_obj_info_t   info;
	daos_oclass_id_t cid;

	OK(dfs_cont_create(poh, NULL, &attr, &own, NULL));
	EQUAL(dfs_mount(poh, own, O_WRONLY, &mount), EINVAL);
	OK(dfs_mount(poh, own, O_RDWR, &mount));
	OK(dfs_query(mount, &found));
	HOLDS(found.da_chunk_size == 4096 && found.da_dir_oclass_id == OC_S1 && found.da_file_oclass_id == OC_S1 + 2);
	OK(dfs_open(mount, NULL, "f", S_IFREG | 0600, O_RDWR | O_CREAT, 0, 0, NULL, &file));
	OK(dfs_obj_get_info(mount, file, &info));
	HOLDS(info.doi_oclass_id == OC_S1 + 2 && info.doi_chunk_size == 4096); /* S3, which has no constant */
	OK(dfs_release(file));
	OK(dfs_suggest_oclass(mount, "file:single", &cid));
	EQUAL(cid, OC_S1);
	EQUAL(dfs_suggest_oclass(mount, "file:wide", &cid), EINVAL);
	OK(dfs_set_prefix(mount, "/mnt/"));
	OK(dfs_lookup(mount, "/mnt/f", O_RDONLY, &file, NULL, NULL));
	EQUAL(dfs_lookup(mount, "/f", O_RDONLY, &file, NULL, NULL), EINVAL);
	OK(dfs_pool_get(mount, &lent_pool));
	OK(dfs_cont_get(mount, &lent_container));
	HOLDS(lent_pool.cookie == poh.cookie && lent_container.cookie == own.cookie);
	OK(dfs_pool_put(mount, lent_pool));
	EQUAL(dfs_umount(mount), EBUSY);
	OK(dfs_cont_put(mount, lent_container));
	EQUAL(dfs_cont_put(mount, lent_container), EINVAL);
	EQUAL(daos_cont_close(own, NULL), -DER_BUSY);
	OK(dfs_umount(mount));
	OK(daos_cont_close(own, NULL));
}

TEST(snapshot_is_mounted_without_later_files)
{
	daos_epoch_t epoch;
	dfs_t       *mounts[3];

	new_file("early");
	OK(daos_cont_create_snap(coh, &epoch, (char[]){"before late"}, NULL));
	new_file("late");
	OK(dfs_init());
	EQUAL(dfs_mount_snap(poh, coh, O_RDWR, epoch, NULL, &mounts[0]), EINVAL);
	OK(dfs_mount_snap(poh, coh, O_RDONLY, epoch, NULL, &mounts[0]));
	EQUAL(dfs_mount_snap(poh, coh, O_RDONLY, 0, "other", &mounts[1]), ENOENT);
	OK(dfs_connect_snap(pool_label, NULL, container_label, O_RDONLY, 0, "before late", &mounts[1]));
	OK(dfs_connect(pool_label, NULL, container_label, O_RDONLY, NULL, &mounts[2]));
	for (size_t i = 0; i < ARRAY_SIZE(mounts); i++) {
		HOLDS(has_file(mounts[i], "early") && has_file(mounts[i], "late") == (i == 2));
		EQUAL(dfs_mkdir(mounts[i], NULL, "d", 0755, 0), EPERM);
	}
	OK(dfs_fini());
}

TEST(each_kind_of_handle_is_imported)
{
	static char   bytes[4096];
	d_iov_t       glob = {bytes, sizeof(bytes), 0};
	daos_handle_t pool, container;
	dfs_t        *mount;
	dfs_sys_t    *sys, *imported[2];

	new_file("f");
	OK(daos_pool_local2global(poh, &glob));
	OK(daos_pool_global2local(glob, &pool));
	OK(daos_cont_local2global(coh, &glob));
	OK(daos_cont_global2local(pool, glob, &container));
	OK(dfs_local2global(dfs, &glob));
	OK(dfs_global2local(pool, container, 0, glob, &mount));
	HOLDS(has_file(mount, "f"));
	OK(dfs_init());
	OK(dfs_sys_mount(poh, coh, O_RDWR, DFS_SYS_NO_CACHE, &sys));
	OK(dfs_sys_local2global(sys, &glob));
	OK(dfs_sys_global2local(pool, container, 0, 0, glob, &imported[0]));
	OK(dfs_sys_local2global_all(sys, &glob));
	OK(dfs_sys_global2local_all(0, 0, glob, &imported[1]));
	for (size_t i = 0; i < ARRAY_SIZE(imported); i++) {
		OK(dfs_sys2base(imported[i], &mount));
		HOLDS(has_file(mount, "f"));
	}
	OK(dfs_fini());
}

/* What the checker prints. */
static const char *
check(uint64_t flags, const char *name)
{
	static char text[4096];
	FILE       *saved = stdout;

	stdout = fmemopen(memset(text, 0, sizeof(text)), sizeof(text), "w");
	OK(dfs_cont_check(poh, container_label, flags, name));
	fclose(stdout);
	stdout = saved;
	return text;
}

static void
leak_file(void)
{
	daos_obj_id_t oid = {.lo = 1 << 30};
	daos_handle_t array;

	OK(daos_obj_generate_oid(coh, &oid, DAOS_OT_ARRAY_BYTE, OC_S1, 0, 0));
	OK(daos_array_open_with_attr(coh, oid, DAOS_TX_NONE, DAOS_OO_RW, 1, DFS_DEFAULT_CHUNK_SIZE, &array, NULL));
	OK(daos_array_set_size(array, DAOS_TX_NONE, 5, NULL));
	OK(daos_array_close(array, NULL));
}

TEST(checker_prints_relinks_and_removes_leaked_objects)
{
	dfs_obj_t    *found;
	struct dirent entry;
	struct stat   st;

	leak_file();
	EQUAL(dfs_cont_check(poh, container_label, 0, NULL), EBUSY);
	EQUAL(dfs_cont_check(poh, container_label, DFS_CHECK_REMOVE | DFS_CHECK_RELINK, NULL), EINVAL);
	HOLDS(strstr(check(DFS_CHECK_PRINT | DFS_CHECK_VERIFY | DFS_CHECK_EVICT_ALL, NULL), "leaked OIDs in namespace = 1\n"));
	OK(strcmp(check(DFS_CHECK_REMOVE, NULL), ""));
	HOLDS(strstr(check(DFS_CHECK_PRINT, NULL), "leaked OIDs in namespace = 0\n"));
	OK(daos_cont_open(poh, container_label, DAOS_COO_RW, &coh, NULL, NULL));
	leak_file();
	check(DFS_CHECK_RELINK | DFS_CHECK_EVICT_ALL, "found");
	OK(daos_cont_open(poh, container_label, DAOS_COO_RO, &coh, NULL, NULL));
	OK(dfs_mount(poh, coh, O_RDONLY, &dfs));
	OK(dfs_lookup(dfs, "/lost+found/found", O_RDONLY, &found, NULL, NULL));
	OK(dfs_readdirplus(dfs, found, &(daos_anchor_t){0}, &(uint32_t){1}, &entry, &st));
	EQUAL(st.st_size, 5);
}
