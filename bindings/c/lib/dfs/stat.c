/* Converts `struct stat`. */
#include "call.h"
#include "wire.h"

void
dfs_call_stat(struct daos_call *call, const struct stat *stbuf)
{
	if (!daos_call_require(call, stbuf != NULL))
		return;
	daos_call_number(call, stbuf->st_mode);
	daos_call_number(call, stbuf->st_uid);
	daos_call_number(call, stbuf->st_gid);
	daos_call_number(call, stbuf->st_size);
	daos_call_array(call, &stbuf->st_atim, 1, sizeof(struct timespec), ARG_IN);
	daos_call_array(call, &stbuf->st_mtim, 1, sizeof(struct timespec), ARG_IN);
}

int
dfs_deliver_stats(void *destination, const void *data, size_t size)
{
	const struct daos_wire_stat *from = data;
	struct stat                 *to   = destination;

	for (size_t i = 0; i < size / sizeof(*from); i++) {
		to[i] = (struct stat){
		    .st_mode    = from[i].mode,
		    .st_nlink   = from[i].nlink,
		    .st_uid     = from[i].uid,
		    .st_gid     = from[i].gid,
		    .st_size    = from[i].size,
		    .st_blksize = from[i].block_size,
		    .st_blocks  = from[i].blocks,
		    .st_atim    = from[i].atime,
		    .st_mtim    = from[i].mtime,
		    .st_ctim    = from[i].ctime,
		};
	}
	return 0;
}
