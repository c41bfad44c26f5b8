/*
 * A call to the bridge. Its life cycle:
 *
 *  1. A stub describes the arguments, in the order of the function's row in src/api/functions.
 *  2. The channel copies them into a frame in shared memory and sends the frame's offset.
 *  3. The bridge writes results into the same frame and sends the offset back.
 *  4. Whichever thread waits for anything copies the results out and completes the operation.
 *
 * Describing an argument never fails at once: the first error is kept and returned in step 2.
 */
#ifndef DAOS_CALL_H
#define DAOS_CALL_H

#include <daos.h>

#include "opcodes.h"

/* The largest value that the object service stores or returns in one operation. */
#define DAOS_VALUE_BYTES_MAX (64u << 20)

enum daos_arg_mode {
	ARG_IN       = 1 << 0,
	ARG_OUT      = 1 << 1,
	ARG_INOUT    = ARG_IN | ARG_OUT,
	ARG_OPTIONAL = 1 << 2, /* may be NULL */
	ARG_SGL      = 1 << 3, /* the address is that of a d_sg_list_t */
	ARG_FILL     = 1 << 4, /* of a list: it offers iov_buf_len, and iov_len is set */
};

/* Converts a result into the caller's representation. Returns 0 or a DER code. */
typedef int (*daos_deliver_t)(void *destination, const void *data, size_t size);

struct daos_arg {
	unsigned int   mode; /* 0: a number */
	uint64_t       value; /* the number; of a list, the bytes to skip */
	void          *address;
	size_t         size;
	daos_deliver_t deliver;
};

struct daos_call {
	enum daos_opcode opcode;
	bool             is_posix; /* reports a positive errno instead of a negative DER code */
	int              rc;
	unsigned int     count;
	unsigned int     capacity;
	struct daos_arg *args;
};

/* call.c: the primitives. Each adds one slot to the frame. */
void daos_call_add(struct daos_call *call, struct daos_arg arg);
void daos_call_number(struct daos_call *call, uint64_t value);
void daos_call_array(struct daos_call *call, const void *items, uint64_t count, size_t item_size, unsigned int mode);
void daos_call_string(struct daos_call *call, const char *text, unsigned int mode);
void daos_call_result(struct daos_call *call, void *destination, size_t size, daos_deliver_t deliver, unsigned int mode);
/* Fails the call with DER_INVAL unless the condition holds. Returns whether the call is still valid. */
bool daos_call_require(struct daos_call *call, bool condition);
/* Submits the call and frees its arguments. Without an event, waits and returns the result. */
int  daos_call_run(struct daos_call *call, daos_event_t *ev);

/* library.c: fails the call unless daos_init was called, and the bridge has the caller's identity. */
void daos_call_needs_init(struct daos_call *call);

/* marshal.c: arguments that contain pointers. src/api/parameters reads the same slots in the same order. */
void daos_call_strings(struct daos_call *call, int64_t count, const char *const *texts);
void daos_call_keys(struct daos_call *call, unsigned int count, const daos_key_t *keys);
void daos_call_iov(struct daos_call *call, const d_iov_t *iov, unsigned int mode);
void daos_call_global(struct daos_call *call, d_iov_t *glob);
void daos_call_sgl(struct daos_call *call, d_sg_list_t *sgl, unsigned int mode);
void daos_call_iods(struct daos_call *call, unsigned int count, daos_iod_t *iods, d_sg_list_t *sgls, daos_iom_t *maps, bool is_fetch);
void daos_call_values(struct daos_call *call, int count, const void *const *values, const size_t *sizes, unsigned int mode);
int  daos_deliver_copy(void *destination, const void *data, size_t size);
int  daos_deliver_ranks(void *destination, const void *data, size_t size);
int  daos_deliver_to_stream(void *stream, const void *data, size_t size);
/* Makes each name an empty string. */
void daos_clear_names(char **names, const int *count);
/* Adds a result for `*count` buffers of DAOS_SNAPSHOT_MAX_LEN bytes, and makes each an empty string. */
void daos_call_snapshot_names(struct daos_call *call, char **names, const int *count);

/* container_filter.c */
void daos_call_filter(struct daos_call *call, const daos_pool_cont_filter_t *filter);

/* principal.c: adds `id`; for -1 that of the principal on this host; without a principal -1. */
void daos_call_owner_id(struct daos_call *call, bool is_group, const char *principal, id_t id);

/* system.c */
int  daos_deliver_sys_info(void *destination, const void *data, size_t size);
int  daos_deliver_pools(void *destination, const void *data, size_t size);

/* layout.c */
int  daos_deliver_layout(void *destination, const void *data, size_t size);

/* prop_wire.c */
void daos_call_props(struct daos_call *call, const daos_prop_t *props);
void daos_call_prop_types(struct daos_call *call, const daos_prop_t *props);
int  daos_deliver_props(void *destination, const void *data, size_t size);
int  daos_deliver_new_props(void *destination, const void *data, size_t size);

/* acl.c */
int  daos_deliver_strings(void *destination, const void *data, size_t size);

/* sgl.c. `mode` says whether iov_len or iov_buf_len counts. The size is -1 for a malformed list. */
int64_t daos_sgl_size(const d_sg_list_t *sgl, unsigned int mode);
void    daos_sgl_gather(const struct daos_arg *arg, void *to);
void    daos_sgl_scatter(const struct daos_arg *arg, const void *from, size_t size);

/* transfer.c: reads or writes ranges of an array or a file, in pieces that fit the shared memory. */
struct daos_transfer {
	enum daos_opcode    opcode;
	bool                is_posix;
	uint64_t            handle;
	daos_handle_t       th;
	const daos_range_t *ranges;
	daos_size_t         range_count;
	d_sg_list_t        *sgl;
	unsigned int        mode;
	daos_size_t        *cells_read; /* optional, as is the next */
	daos_size_t        *cells_short;
};

int daos_transfer_run(const struct daos_transfer *transfer, daos_event_t *ev);

/* ../dfs/stat.c: `struct stat` differs between architectures, so it travels as `struct daos_wire_stat`. */
void dfs_call_stat(struct daos_call *call, const struct stat *stbuf);
int  dfs_deliver_stats(void *destination, const void *data, size_t size);

/* ../dfs/library.c: as daos_call_needs_init, for dfs_init. */
void dfs_call_needs_init(struct daos_call *call);

/* ../duns/path.c */
void duns_call_path(struct daos_call *call, const char *path);

#endif
