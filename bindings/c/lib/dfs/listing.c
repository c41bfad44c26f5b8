/* The forms of listing that call back or keep a position, on top of dfs_readdir. */
#include <daos_fs_sys.h>

#define PAGE_ENTRIES 128

/* What dfs_sys_opendir returns as a DIR. */
struct stream {
	dfs_obj_t    *directory;
	daos_anchor_t anchor;
	uint32_t      count;
	uint32_t      next;
	struct dirent entries[PAGE_ENTRIES];
};

int
dfs_iterate(dfs_t *dfs, dfs_obj_t *obj, daos_anchor_t *anchor, uint32_t *nr, size_t size, dfs_filler_cb_t op, void *arg)
{
	struct dirent *entries;
	uint32_t       done = 0;
	int            rc   = 0;

	if (anchor == NULL || nr == NULL)
		return EINVAL;
	entries = calloc(PAGE_ENTRIES, sizeof(*entries));
	if (entries == NULL)
		return ENOMEM;
	while (rc == 0 && done < *nr && !daos_anchor_is_eof(anchor)) {
		uint32_t count = MIN(*nr - done, PAGE_ENTRIES);

		rc = dfs_readdir(dfs, obj, anchor, &count, entries);
		for (uint32_t i = 0; rc == 0 && i < count; i++, done++)
			rc = op ? op(dfs, obj, entries[i].d_name, arg) : 0;
	}
	*nr = done;
	free(entries);
	return rc;
}

int
dfs_sys_opendir(dfs_sys_t *dfs_sys, const char *dir, int flags, DIR **dirp)
{
	struct stream *stream;
	mode_t         mode;
	int            rc;

	if (dirp == NULL)
		return EINVAL;
	stream = calloc(1, sizeof(*stream));
	if (stream == NULL)
		return ENOMEM;
	rc = dfs_lookup((dfs_t *)dfs_sys, dir, O_RDONLY | (flags & O_NOFOLLOW), &stream->directory, &mode, NULL);
	if (rc == 0 && !S_ISDIR(mode)) {
		dfs_release(stream->directory);
		rc = ENOTDIR;
	}
	if (rc == 0)
		*dirp = (DIR *)stream;
	else
		free(stream);
	return rc;
}

int
dfs_sys_readdir(dfs_sys_t *dfs_sys, DIR *dirp, struct dirent **dirent)
{
	struct stream *stream = (struct stream *)dirp;

	if (stream == NULL || dirent == NULL)
		return EINVAL;
	while (stream->next == stream->count && !daos_anchor_is_eof(&stream->anchor)) {
		uint32_t count = PAGE_ENTRIES;
		int      rc    = dfs_readdir((dfs_t *)dfs_sys, stream->directory, &stream->anchor, &count, stream->entries);

		if (rc != 0)
			return rc;
		stream->count = count;
		stream->next  = 0;
	}
	*dirent = stream->next < stream->count ? &stream->entries[stream->next++] : NULL;
	return 0;
}

int
dfs_sys_closedir(DIR *dirp)
{
	struct stream *stream = (struct stream *)dirp;
	int            rc     = stream ? dfs_release(stream->directory) : EINVAL;

	free(stream);
	return rc;
}
