/* Flattens arguments that contain pointers into slots. A list begins with its length. */
#include "call.h"

void
daos_call_strings(struct daos_call *call, int64_t count, const char *const *texts)
{
	daos_call_number(call, count);
	for (int64_t i = 0; daos_call_require(call, count > 0 && texts != NULL) && i < count; i++)
		daos_call_string(call, texts[i], 0);
}

void
daos_call_iov(struct daos_call *call, const d_iov_t *iov, unsigned int mode)
{
	if (iov == NULL)
		daos_call_array(call, NULL, 1, 1, mode);
	else
		daos_call_array(call, iov->iov_buf, iov->iov_len == 0 && (mode & ARG_OUT) ? iov->iov_buf_len : iov->iov_len, 1, mode);
}

void
daos_call_keys(struct daos_call *call, unsigned int count, const daos_key_t *keys)
{
	daos_call_number(call, count);
	for (unsigned int i = 0; daos_call_require(call, count > 0 && keys != NULL) && i < count; i++)
		daos_call_iov(call, &keys[i], ARG_IN);
}

void
daos_call_global(struct daos_call *call, d_iov_t *glob)
{
	if (!daos_call_require(call, glob != NULL))
		return;
	daos_call_array(call, glob->iov_buf, glob->iov_buf ? glob->iov_buf_len : 0, 1, ARG_OUT);
	daos_call_array(call, &glob->iov_buf_len, 1, sizeof(size_t), ARG_OUT);
	daos_call_array(call, &glob->iov_len, 1, sizeof(size_t), ARG_OUT);
}

void
daos_call_sgl(struct daos_call *call, d_sg_list_t *sgl, unsigned int mode)
{
	int64_t size = sgl == NULL && (mode & ARG_OPTIONAL) ? 0 : daos_sgl_size(sgl, mode);

	if (daos_call_require(call, size >= 0))
		daos_call_add(call, (struct daos_arg){.mode = mode | ARG_SGL, .address = sgl, .size = size});
}

static void
add_iod(struct daos_call *call, daos_iod_t *iod, d_sg_list_t *sgl, daos_iom_t *map, bool is_fetch)
{
	bool is_array = iod->iod_type == DAOS_IOD_ARRAY;

	daos_call_number(call, iod->iod_type);
	daos_call_number(call, iod->iod_flags & DAOS_COND_MASK);
	daos_call_iov(call, &iod->iod_name, ARG_IN);
	daos_call_array(call, iod->iod_recxs, is_array ? iod->iod_nr : 0, sizeof(daos_recx_t), ARG_IN);
	daos_call_array(call, &iod->iod_size, 1, sizeof(iod->iod_size), is_fetch ? ARG_INOUT : ARG_IN);
	/* Holes in an array leave the caller's bytes as they are, so those travel both ways. */
	daos_call_sgl(call, sgl, ARG_OPTIONAL | (!is_fetch ? ARG_IN : ARG_FILL | (is_array ? ARG_INOUT : ARG_OUT)));
	daos_call_array(call, map, 1, sizeof(*map), ARG_INOUT | ARG_OPTIONAL);
	daos_call_array(call, map ? map->iom_recxs : NULL, map ? map->iom_nr : 0, sizeof(daos_recx_t), ARG_OUT | ARG_OPTIONAL);
}

void
daos_call_iods(struct daos_call *call, unsigned int count, daos_iod_t *iods, d_sg_list_t *sgls, daos_iom_t *maps, bool is_fetch)
{
	daos_call_number(call, count);
	for (unsigned int i = 0; daos_call_require(call, count > 0 && iods != NULL) && i < count; i++)
		add_iod(call, &iods[i], sgls ? &sgls[i] : NULL, maps ? &maps[i] : NULL, is_fetch);
}

void
daos_call_values(struct daos_call *call, int count, const void *const *values, const size_t *sizes, unsigned int mode)
{
	daos_call_number(call, count);
	for (int i = 0; daos_call_require(call, sizes != NULL) && i < count; i++) {
		daos_call_array(call, values ? values[i] : NULL, values ? sizes[i] : 1, 1, mode);
		daos_call_array(call, &sizes[i], 1, sizeof(*sizes), mode);
	}
}

/* Into new memory, which the caller frees. A zero follows, so that text is a string. */
int
daos_deliver_copy(void *destination, const void *data, size_t size)
{
	char *copy = calloc(size + 1, 1);

	if (copy == NULL)
		return -DER_NOMEM;
	memcpy(copy, data, size);
	*(void **)destination = copy;
	return 0;
}

int
daos_deliver_ranks(void *destination, const void *data, size_t size)
{
	d_rank_list_t *list = d_rank_list_alloc(size / sizeof(d_rank_t));

	if (list == NULL)
		return -DER_NOMEM;
	memcpy(list->rl_ranks, data, size);
	*(d_rank_list_t **)destination = list;
	return 0;
}

/* `data` holds terminated strings, no more than the caller has buffers for. */
static int
deliver_snapshot_names(void *destination, const void *data, size_t size)
{
	char      **names = destination;
	const char *texts = data;

	for (size_t at = 0; at < size; names++) {
		size_t length = strnlen(texts + at, size - at);

		if (*names != NULL)
			snprintf(*names, DAOS_SNAPSHOT_MAX_LEN, "%.*s", (int)length, texts + at);
		at += length + 1;
	}
	return 0;
}

void
daos_clear_names(char **names, const int *count)
{
	for (int i = 0; names != NULL && count != NULL && i < *count; i++) {
		if (names[i] != NULL)
			names[i][0] = '\0';
	}
}

void
daos_call_snapshot_names(struct daos_call *call, char **names, const int *count)
{
	size_t buffers = names != NULL && count != NULL && *count > 0 ? (size_t)*count : 0;

	daos_clear_names(names, count);
	daos_call_result(call, names, buffers * DAOS_SNAPSHOT_MAX_LEN, deliver_snapshot_names, ARG_OPTIONAL);
}

int
daos_deliver_to_stream(void *stream, const void *data, size_t size)
{
	return fwrite(data, 1, size, stream) == size && fflush(stream) == 0 ? 0 : -DER_IO;
}
