/* Reads and writes of files. The file's handle implies its mount. */
#include <daos_fs_sys.h>

#include "call.h"

static int
transfer_ranges(const void *dfs, dfs_obj_t *obj, const dfs_iod_t *iod, d_sg_list_t *sgl, daos_size_t *read_size, daos_event_t *ev)
{
	if (dfs == NULL || iod == NULL)
		return EINVAL;

	struct daos_transfer transfer = {
	    .opcode      = read_size ? OP_dfs_readx : OP_dfs_writex,
	    .is_posix    = true,
	    .handle      = (uintptr_t)obj,
	    .ranges      = iod->iod_rgs,
	    .range_count = iod->iod_nr,
	    .sgl         = sgl,
	    /* What lies beyond the end of the file stays untouched. With several ranges, that may be the middle of the buffer. */
	    .mode        = read_size == NULL ? ARG_IN : iod->iod_nr > 1 ? ARG_INOUT : ARG_OUT,
	    .cells_read  = read_size,
	};
	return daos_transfer_run(&transfer, ev);
}

static int
transfer_at(const void *dfs, dfs_obj_t *obj, d_sg_list_t *sgl, daos_off_t off, daos_size_t *read_size, daos_event_t *ev)
{
	daos_range_t range = {.rg_idx = off, .rg_len = daos_sgl_size(sgl, ARG_IN)};

	return transfer_ranges(dfs, obj, &(dfs_iod_t){.iod_nr = 1, .iod_rgs = &range}, sgl, read_size, ev);
}

static int
transfer_buffer(dfs_sys_t *dfs_sys, dfs_obj_t *obj, const void *buf, daos_off_t off, daos_size_t *size, bool is_read, daos_event_t *ev)
{
	d_iov_t iov;

	if (size == NULL)
		return EINVAL;
	d_iov_set(&iov, (void *)buf, *size);
	return transfer_at(dfs_sys, obj, &(d_sg_list_t){.sg_nr = 1, .sg_iovs = &iov}, off, is_read ? size : NULL, ev);
}

int
dfs_read(dfs_t *dfs, dfs_obj_t *obj, d_sg_list_t *sgl, daos_off_t off, daos_size_t *read_size, daos_event_t *ev)
{
	return read_size ? transfer_at(dfs, obj, sgl, off, read_size, ev) : EINVAL;
}

int
dfs_readx(dfs_t *dfs, dfs_obj_t *obj, dfs_iod_t *iod, d_sg_list_t *sgl, daos_size_t *read_size, daos_event_t *ev)
{
	return read_size ? transfer_ranges(dfs, obj, iod, sgl, read_size, ev) : EINVAL;
}

int
dfs_write(dfs_t *dfs, dfs_obj_t *obj, d_sg_list_t *sgl, daos_off_t off, daos_event_t *ev)
{
	return transfer_at(dfs, obj, sgl, off, NULL, ev);
}

int
dfs_writex(dfs_t *dfs, dfs_obj_t *obj, dfs_iod_t *iod, d_sg_list_t *sgl, daos_event_t *ev)
{
	return transfer_ranges(dfs, obj, iod, sgl, NULL, ev);
}

int
dfs_sys_read(dfs_sys_t *dfs_sys, dfs_obj_t *obj, void *buf, daos_off_t off, daos_size_t *size, daos_event_t *ev)
{
	return transfer_buffer(dfs_sys, obj, buf, off, size, true, ev);
}

int
dfs_sys_write(dfs_sys_t *dfs_sys, dfs_obj_t *obj, const void *buf, daos_off_t off, daos_size_t *size, daos_event_t *ev)
{
	return transfer_buffer(dfs_sys, obj, buf, off, size, false, ev);
}
