/* libdfs and libduns. */
#include <sys/xattr.h>

#include "check.h"

TEST(file_reads_stop_at_its_end_and_show_holes_as_zeros)
{
	const size_t bytes = (9 << 20) + 5;
	dfs_obj_t   *file  = new_file("f");
	char        *data = pattern(bytes), *back = memset(malloc(bytes + 20), '.', bytes + 20), few[] = "......";
	daos_range_t ranges[] = {{2 * bytes, 2}, {0, 4}};
	daos_size_t  size;
	struct stat  st = {.st_size = 3, .st_mtim = {1234, 5}};

	OK(dfs_write(dfs, file, SGL(data, bytes), 10, NULL));
	OK(dfs_read(dfs, file, SGL(back, bytes + 20), 0, &size, NULL));
	EQUAL(size, bytes + 10);
	HOLDS(back[9] == 0 && memcmp(back + 10, data, bytes) == 0 && back[size] == '.');
	OK(dfs_writex(dfs, file, &(dfs_iod_t){2, (daos_range_t[]){{2, 2}, {0, 2}}}, SGL("cdab", 4), NULL));
	OK(dfs_readx(dfs, file, &(dfs_iod_t){2, ranges}, SGL(few, 6), &size, NULL));
	HOLDS(size == 4 && strcmp(few, "..abcd") == 0);
	OK(dfs_osetattr(dfs, file, &st, DFS_SET_ATTR_SIZE | DFS_SET_ATTR_MTIME));
	OK(dfs_move(dfs, NULL, "f", NULL, "g", NULL));
	OK(dfs_stat(dfs, NULL, "g", &st));
	HOLDS(st.st_mode == (S_IFREG | 0644) && st.st_size == 3 && st.st_mtim.tv_sec == 1234 && st.st_mtim.tv_nsec == 5);
	EQUAL(dfs_access(dfs, NULL, "g", X_OK), EACCES);
	EQUAL(dfs_access(dfs, NULL, "f", F_OK), ENOENT);
	free(data);
	free(back);
}

TEST(split_anchors_list_each_entry_once)
{
	enum { ENTRIES = 20, PAGE = 3 };
	dfs_obj_t      *directory, *file;
	dfs_pipeline_t *filter;
	daos_anchor_t   anchor;
	struct dirent   entries[ENTRIES];
	struct stat     stats[PAGE];
	uint32_t        parts = 0, count;
	int             seen[ENTRIES] = {0};
	char            name[16];

	OK(dfs_open(dfs, NULL, "d", S_IFDIR | 0755, O_RDWR | O_CREAT, OC_SX, 0, NULL, &directory));
	for (int i = 0; i < ENTRIES; i++) {
		sprintf(name, "%d", i);
		OK(dfs_open(dfs, directory, name, S_IFREG | i, O_RDWR | O_CREAT, 0, 0, NULL, &file));
	}
	OK(dfs_obj_anchor_split(directory, &parts, NULL));
	HOLDS(parts > 1);
	for (uint32_t part = 0; part < parts; part++) {
		for (OK(dfs_obj_anchor_set(directory, part, &anchor)); !daos_anchor_is_eof(&anchor);) {
			count = PAGE;
			OK(dfs_readdirplus(dfs, directory, &anchor, &count, entries, stats));
			for (uint32_t i = 0; i < count; i++)
				seen[atoi(entries[i].d_name)] += (int)(stats[i].st_mode & 0777) == atoi(entries[i].d_name);
		}
	}
	for (int i = 0; i < ENTRIES; i++)
		EQUAL(seen[i], 1);
	OK(dfs_dir_anchor_set(directory, "7", &anchor));
	OK(dfs_readdir(dfs, directory, &anchor, &(uint32_t){1}, entries));
	OK(strcmp(entries[0].d_name, "7"));
	OK(dfs_pipeline_create(dfs, (dfs_predicate_t){.dp_name = "1_"}, DFS_FILTER_NAME, &filter));
	count = ENTRIES;
	OK(dfs_readdir_with_filter(dfs, directory, filter, &(daos_anchor_t){0}, &count, entries, NULL, NULL, NULL));
	EQUAL(count, 10);
	OK(dfs_pipeline_destroy(filter));
	EQUAL(dfs_pipeline_destroy(filter), EINVAL);
}

TEST(paths_reach_files_symlinks_and_extended_attributes)
{
	dfs_sys_t     *sys;
	dfs_obj_t     *file;
	DIR           *stream;
	struct dirent *entry;
	struct stat    st;
	char           text[8];
	daos_size_t    size = 2;
	int            count = 0;

	EQUAL(dfs_sys_connect(pool_label, NULL, "created", O_RDWR | O_CREAT, 0, NULL, &sys), EACCES);
	OK(dfs_init());
	OK(dfs_sys_connect(pool_label, NULL, "created", O_RDWR | O_CREAT, DFS_SYS_NO_LOCK, NULL, &sys));
	OK(dfs_sys_set_prefix(sys, "/mnt"));
	OK(dfs_sys_mkdir_p(sys, "/mnt/a/b", 0755, 0));
	OK(dfs_sys_open(sys, "/mnt/a/f", 0600, O_RDWR | O_CREAT, 0, 0, NULL, &file));
	OK(dfs_sys_write(sys, file, "hi", 0, &size, NULL));
	OK(dfs_sys_close(file));
	OK(dfs_sys_symlink(sys, "f", "/mnt/a/l"));
	OK(dfs_sys_stat(sys, "/mnt/a/l", 0, &st));
	HOLDS(S_ISREG(st.st_mode) && st.st_size == 2);
	size = sizeof(text);
	OK(dfs_sys_readlink(sys, "/mnt/a/l", text, &size));
	HOLDS(size == 2 && strcmp(text, "f") == 0);
	OK(dfs_sys_setxattr(sys, "/mnt/a/l", "user.k", "value", 5, 0, 0));
	EQUAL(dfs_sys_getxattr(sys, "/mnt/a/f", "user.k", text, &size, 0), ERANGE);
	OK(dfs_sys_getxattr(sys, "/mnt/a/f", "user.k", text, &size, 0));
	OK(memcmp(text, "value", 5));
	OK(dfs_sys_opendir(sys, "/mnt/a", 0, &stream));
	for (OK(dfs_sys_readdir(sys, stream, &entry)); entry != NULL; OK(dfs_sys_readdir(sys, stream, &entry)))
		count++;
	EQUAL(count, 3);
	OK(dfs_sys_closedir(stream));
	EQUAL(dfs_sys_stat(sys, "/mnta", 0, &st), EINVAL);
	EQUAL(dfs_sys_remove(sys, "/mnt/a", false, NULL), ENOTEMPTY);
	OK(dfs_sys_remove(sys, "/mnt/a", true, NULL));
	EQUAL(dfs_sys_umount(sys), EINVAL);
	OK(dfs_sys_disconnect(sys));
	OK(dfs_destroy(pool_label, NULL, "created", 0, NULL));
	OK(dfs_fini());
}

TEST(links_lead_from_the_working_directory_to_containers)
{
	struct duns_attr_t created = {.da_type = DAOS_PROP_CO_LAYOUT_POSIX}, found = {0}, named = {0};
	char               value[DUNS_MAX_XATTR_LEN];

	OK(mkdir("elsewhere", 0755));
	OK(chdir("elsewhere"));
	OK(duns_create_path(poh, "link", &created));
	OK(duns_resolve_path("link/a/b", &found));
	HOLDS(found.da_type == DAOS_PROP_CO_LAYOUT_POSIX && strcmp(found.da_cont, created.da_cont) == 0);
	OK(strcmp(found.da_rel_path, "/a/b"));
	OK(duns_link_cont(poh, created.da_cont, "second"));
	OK(duns_parse_attr(value, getxattr("second", DUNS_XATTR_NAME, value, sizeof(value)), &named));
	OK(memcmp(named.da_cuuid, created.da_cuuid, sizeof(uuid_t)));
	OK(duns_destroy_path(poh, "link"));
	EQUAL(access("link", F_OK), -1);
	OK(duns_resolve_path("daos://p/c", &named));
	HOLDS(strcmp(named.da_pool, "p") == 0 && strcmp(named.da_cont, "c") == 0 && named.da_rel_path == NULL);
	OK(duns_set_sys_name(&found, "other"));
	OK(strcmp(found.da_sys, "other"));
	duns_destroy_attr(&found);
	HOLDS(mkdir("removed", 0755) == 0 && chdir("removed") == 0 && rmdir("../removed") == 0);
	EQUAL(duns_link_cont(poh, container_label, "link"), ENOENT);
}
