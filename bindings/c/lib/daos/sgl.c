/* Copies between a scatter-gather list and the contiguous buffer of a frame. */
#include "call.h"

static size_t
iov_size(const d_iov_t *iov, unsigned int mode)
{
	if (!(mode & ARG_FILL))
		return iov->iov_len;
	return iov->iov_buf ? iov->iov_buf_len : 0;
}

int64_t
daos_sgl_size(const d_sg_list_t *sgl, unsigned int mode)
{
	int64_t size = 0;

	if (sgl == NULL || (sgl->sg_nr > 0 && sgl->sg_iovs == NULL))
		return -1;
	for (uint32_t i = 0; i < sgl->sg_nr; i++) {
		size_t part = iov_size(&sgl->sg_iovs[i], mode);

		if ((part > 0 && sgl->sg_iovs[i].iov_buf == NULL) || __builtin_add_overflow(size, part, &size))
			return -1;
	}
	return size;
}

static void
copy(const struct daos_arg *arg, char *buffer, size_t size, bool is_scatter)
{
	d_sg_list_t *sgl      = arg->address;
	size_t       skip     = arg->value;
	bool         sets_len = is_scatter && (arg->mode & ARG_FILL);

	if (sets_len)
		sgl->sg_nr_out = 0;
	for (uint32_t i = 0; i < sgl->sg_nr; i++) {
		d_iov_t *iov   = &sgl->sg_iovs[i];
		size_t   start = MIN(skip, iov_size(iov, arg->mode));
		size_t   part  = MIN(size, iov_size(iov, arg->mode) - start);

		skip -= start;
		if (sets_len)
			iov->iov_len = part;
		if (part == 0)
			continue;
		if (sets_len)
			sgl->sg_nr_out = i + 1;
		if (is_scatter)
			memcpy((char *)iov->iov_buf + start, buffer, part);
		else
			memcpy(buffer, (char *)iov->iov_buf + start, part);
		buffer += part;
		size -= part;
	}
}

void
daos_sgl_gather(const struct daos_arg *arg, void *to)
{
	copy(arg, to, arg->size, false);
}

void
daos_sgl_scatter(const struct daos_arg *arg, const void *from, size_t size)
{
	copy(arg, (char *)from, size, true);
}
