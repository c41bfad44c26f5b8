/* Entries and their attributes, by name and by path. */
#include <sys/xattr.h>

#include "check.h"

static int
count_name(dfs_t *mount, dfs_obj_t *directory, const char *name, void *count)
{
	++*(int *)count;
	return 0;
}

TEST(entries_are_created_exchanged_and_removed_by_name)
{
	dfs_obj_t    *file = new_file("f"), *directory, *link, *copy, *created;
	daos_obj_id_t oid, removed;
	daos_size_t   size;
	struct stat   st;
	mode_t        mode;
	char          text[2];
	int           count = 0;

	OK(dfs_mkdir(dfs, NULL, "d", 0750, 0));
	OK(dfs_lookup_rel(dfs, NULL, "d", O_RDWR, &directory, &mode, NULL));
	EQUAL(mode, S_IFDIR | 0750);
	OK(dfs_obj_set_chunk_size(dfs, directory, 0, 8192));
	OK(dfs_obj_set_oclass(dfs, directory, 0, OC_S2));
	EQUAL(dfs_obj_set_oclass(dfs, directory, 0, OC_RESERVED), EINVAL);
	OK(dfs_dup(dfs, directory, O_RDWR, &copy));
	OK(dfs_open(dfs, copy, "g", S_IFREG | 0600, O_RDWR | O_CREAT, 0, 0, NULL, &created));
	OK(dfs_get_chunk_size(created, &size));
	OK(dfs_obj2id(created, &oid));
	HOLDS(size == 8192 && daos_obj_id2class(oid) == OC_S2);
	OK(dfs_open(dfs, directory, "l", S_IFLNK | 0777, O_RDWR | O_CREAT, 0, 0, "../f", &link));
	OK(dfs_get_mode(link, &mode));
	size = sizeof(text);
	OK(dfs_get_symlink_value(link, text, &size));
	HOLDS(S_ISLNK(mode) && size == 5 && strcmp(text, ".") == 0);
	OK(dfs_chown(dfs, directory, "l", 12, -1, 0));
	OK(dfs_ostat(dfs, file, &st));
	HOLDS(st.st_uid == 12 && st.st_gid == getegid());
	OK(dfs_iterate(dfs, directory, &(daos_anchor_t){0}, &(uint32_t){10}, 100, count_name, &count));
	EQUAL(count, 2);
	OK(dfs_exchange(dfs, NULL, "f", directory, "g"));
	OK(dfs_remove(dfs, NULL, "f", false, &removed));
	OK(memcmp(&removed, &oid, sizeof(oid)));
	EQUAL(dfs_remove(dfs, NULL, "d", false, NULL), ENOTEMPTY);
}

TEST(file_has_extended_attributes_holes_and_an_array)
{
	dfs_obj_t    *file = new_file("f"), *reader;
	daos_handle_t array;
	daos_obj_id_t oid;
	char          text[8];
	daos_size_t   size = sizeof(text);

	OK(dfs_setxattr(dfs, file, "user.k", "value", 6, XATTR_CREATE));
	EQUAL(dfs_setxattr(dfs, file, "user.k", "again", 6, XATTR_CREATE), EEXIST);
	OK(dfs_listxattr(dfs, file, text, &size));
	HOLDS(size == 7 && strcmp(text, "user.k") == 0);
	OK(dfs_getxattr(dfs, file, "user.k", text, &size));
	HOLDS(size == 6 && strcmp(text, "value") == 0);
	OK(dfs_removexattr(dfs, file, "user.k"));
	EQUAL(dfs_getxattr(dfs, file, "user.k", text, &size), ENODATA);

	OK(dfs_write(dfs, file, SGL("abcdef", 6), 0, NULL));
	OK(dfs_punch(dfs, file, 1, 2));
	OK(dfs_punch(dfs, file, 5, DFS_MAX_FSIZE));
	OK(dfs_dup(dfs, file, O_RDONLY, &reader));
	EQUAL(dfs_write(dfs, reader, SGL("x", 1), 0, NULL), EPERM);
	OK(dfs_read(dfs, reader, SGL(text, sizeof(text)), 0, &size, NULL));
	HOLDS(size == 5 && memcmp(text, "a\0\0de", 5) == 0);
	OK(dfs_get_file_oh(file, &array));
	OK(daos_array_set_size(array, DAOS_TX_NONE, 9, NULL));
	OK(dfs_obj2id(file, &oid));
	OK(dfs_get_size_by_oid(dfs, oid, 0, &size));
	EQUAL(size, 9);
	EQUAL(dfs_get_size_by_oid(dfs, new_oid(DAOS_OT_KV_HASHED), 0, &size), EINVAL);
	OK(dfs_release(file));
	EQUAL(daos_array_get_size(array, DAOS_TX_NONE, &size, NULL), -DER_NO_HDL);
}

TEST(paths_change_attributes_and_sizes)
{
	dfs_sys_t  *sys;
	size_t      sizes[] = {1, 1};
	dfs_obj_t  *file;
	struct stat st = {.st_size = 10, .st_mtim = {1234, 0}};
	char        text[8];
	daos_size_t size = 2;

	EQUAL(dfs_sys_mount(poh, coh, O_RDWR, 64, &sys), EINVAL);
	OK(dfs_sys_mount(poh, coh, O_RDWR, 0, &sys));
	OK(dfs_sys_mkdir(sys, "/d", 0755, 0));
	OK(dfs_sys_mknod(sys, "/d/f", 0600, 0, 0));
	EQUAL(dfs_sys_mknod(sys, "/d/f", 0600, 0, 0), EEXIST);
	OK(dfs_sys_chmod(sys, "/d/f", 0400));
	OK(dfs_sys_access(sys, "/d/f", R_OK, 0));
	EQUAL(dfs_sys_access(sys, "/d/f", W_OK, 0), geteuid() == 0 ? 0 : EACCES);
	EQUAL(dfs_sys_access(sys, "/d/f", X_OK, 0), EACCES);
	OK(dfs_sys_setattr(sys, "/d/f", &st, DFS_SET_ATTR_SIZE | DFS_SET_ATTR_MTIME, 0));
	OK(dfs_sys_chown(sys, "/d/f", -1, 34, 0));
	OK(dfs_sys_utimens(sys, "/d/f", (struct timespec[]){{0, UTIME_NOW}, {0, UTIME_OMIT}}, 0));
	OK(dfs_sys_stat(sys, "/d/f", 0, &st));
	HOLDS(st.st_size == 10 && st.st_gid == 34 && st.st_mtime == 1234);
	OK(dfs_sys_utimens(sys, "/d/f", (struct timespec[]){{0, UTIME_OMIT}, {0, UTIME_NOW}}, 0));
	OK(dfs_sys_stat(sys, "/d/f", 0, &st));
	HOLDS(labs(time(NULL) - st.st_mtime) < 3600);
	OK(dfs_sys_setxattr(sys, "/d/f", "user.k", "v", 1, 0, 0));
	EQUAL(dfs_sys_listxattr(sys, "/d/f", text, &size, 0), ERANGE);
	OK(dfs_sys_removexattr(sys, "/d/f", "user.k", 0));
	OK(dfs_sys_listxattr(sys, "/d/f", text, &size, 0));
	EQUAL(size, 0);
	OK(dfs_sys_punch(sys, "/d/f", 3, DFS_MAX_FSIZE));
	OK(dfs_sys_open(sys, "/d/f", 0, O_RDONLY, 0, 0, NULL, &file));
	size = sizeof(text);
	OK(dfs_sys_read(sys, file, text, 1, &size, NULL));
	EQUAL(size, 2);
	OK(dfs_sys_mknod(sys, "/d/empty", 0600, 0, 0));
	OK(dfs_sys_read_small(sys, 2, (const char *[]){"/d/empty", "/d/none"}, (void *[]){text, text + 1}, sizes));
	EQUAL(sizes[0], 0);
	EQUAL(sizes[1], SIZE_MAX);
	OK(dfs_sys_create_small(sys, "/d/small", 0600, 0, 0, "abc", 3));
	EQUAL(dfs_sys_create_small(sys, "/d/small", 0600, 0, 0, "abc", 3), EEXIST);
	EQUAL(dfs_sys_rename(sys, "/d/small", "/d/empty", true), EEXIST);
	OK(dfs_sys_rename(sys, "/d/small", "/d/empty", false));
	sizes[0] = 3;
	OK(dfs_sys_read_small(sys, 1, (const char *[]){"/d/empty"}, (void *[]){text}, sizes));
	EQUAL(sizes[0], 3);
	EQUAL(dfs_sys_remove_type(sys, "/d/f", false, S_IFDIR, NULL), EINVAL);
	OK(dfs_sys_remove_type(sys, "/d/f", false, S_IFREG, NULL));
	OK(dfs_sys_umount(sys));
}
