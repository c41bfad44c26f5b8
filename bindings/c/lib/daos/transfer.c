/* Reads and writes of arrays and files. They are not atomic across chunks anyway, so a large one is cut into pieces. */
#include "progress.h"

/* Large enough to keep many targets busy, small enough that copying one piece overlaps with the transfer of another. */
#define PIECE_BYTES (8u << 20)

/* Pieces may complete in different threads. */
static int
deliver_sum(void *total, const void *data, size_t size)
{
	__atomic_fetch_add((daos_size_t *)total, *(const daos_size_t *)data, __ATOMIC_RELAXED);
	return 0;
}

/* The pieces of a single range report on all of it. It ends where the first piece found the end, although the file may have grown since. */
static int
deliver_extreme(daos_size_t *total, daos_size_t value, bool is_minimum)
{
	daos_size_t known = __atomic_load_n(total, __ATOMIC_RELAXED);

	while (is_minimum ? value < known : value > known) {
		if (__atomic_compare_exchange_n(total, &known, value, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED))
			break;
	}
	return 0;
}

static int
deliver_minimum(void *total, const void *data, size_t size)
{
	return deliver_extreme(total, *(const daos_size_t *)data, true);
}

static int
deliver_maximum(void *total, const void *data, size_t size)
{
	return deliver_extreme(total, *(const daos_size_t *)data, false);
}

/* -1 for malformed ranges. */
static int64_t
cells_of(const struct daos_transfer *transfer)
{
	int64_t cells = 0;

	if (transfer->ranges == NULL && transfer->range_count > 0)
		return -1;
	for (daos_size_t i = 0; i < transfer->range_count; i++) {
		if (__builtin_add_overflow(cells, transfer->ranges[i].rg_len, &cells))
			return -1;
	}
	return cells;
}

/* A single buffer is addressed directly, so that its list may be a local variable of an asynchronous caller. */
static struct daos_arg
data_of(const struct daos_transfer *transfer, size_t skip, size_t size)
{
	if (transfer->sgl->sg_nr == 1 && size > 0)
		return (struct daos_arg){.mode = transfer->mode, .address = (char *)transfer->sgl->sg_iovs->iov_buf + skip, .size = size};
	return (struct daos_arg){.mode = transfer->mode | ARG_SGL, .value = skip, .address = size ? transfer->sgl : NULL, .size = size};
}

static void
submit_piece(const struct daos_transfer *transfer, struct daos_op *op, uint64_t first, uint64_t cells, uint64_t cell_size, bool is_cut_range)
{
	struct daos_call call = {.opcode = transfer->opcode};

	daos_call_number(&call, transfer->handle);
	daos_call_number(&call, transfer->th.cookie);
	daos_call_array(&call, transfer->ranges, transfer->range_count, sizeof(daos_range_t), ARG_IN);
	daos_call_number(&call, first);
	daos_call_number(&call, cells);
	daos_call_add(&call, data_of(transfer, first * cell_size, cells * cell_size));
	daos_call_result(&call, transfer->cells_read, sizeof(daos_size_t), is_cut_range ? deliver_minimum : deliver_sum, ARG_OPTIONAL);
	daos_call_result(&call, transfer->cells_short, sizeof(daos_size_t), is_cut_range ? deliver_maximum : deliver_sum, ARG_OPTIONAL);
	daos_channel_submit(&call, op);
}

int
daos_transfer_run(const struct daos_transfer *transfer, daos_event_t *ev)
{
	int64_t         bytes     = daos_sgl_size(transfer->sgl, transfer->mode);
	int64_t         cells     = cells_of(transfer);
	int64_t         cell_size = cells > 0 ? bytes / cells : 1; /* the bridge checks it */
	int64_t         first     = 0;
	int64_t         piece     = MIN(PIECE_BYTES, channel_memory_bytes() / 2);
	struct daos_op *op;
	int             rc = daos_op_begin(transfer->is_posix, ev, &op);

	if (rc != 0)
		return rc;
	/* Whoever has given an event waits for it. */
	if (bytes < 0 || cells < 0 || cell_size == 0 || cells * cell_size != bytes) {
		daos_lock();
		daos_op_fail(op, -DER_INVAL);
		daos_unlock();
		return daos_op_end(op);
	}

	int64_t piece_cells  = MAX(piece / cell_size, 1);
	bool    is_cut_range = transfer->range_count == 1 && cells > piece_cells;

	if (transfer->cells_read != NULL)
		*transfer->cells_read = is_cut_range ? cells : 0;
	if (transfer->cells_short != NULL)
		*transfer->cells_short = 0;
	if (transfer->mode & ARG_OUT)
		transfer->sgl->sg_nr_out = transfer->sgl->sg_nr;
	do {
		/* Cuts at multiples of the piece's size leave each chunk in one piece, if its size divides that. */
		int64_t within = is_cut_range ? (transfer->ranges->rg_idx + first) % piece_cells : 0;
		int64_t count  = MIN(cells - first, piece_cells - within);

		submit_piece(transfer, op, first, count, cell_size, is_cut_range);
		first += count;
	} while (first < cells);
	return daos_op_end(op);
}

static int
transfer_array(daos_handle_t oh, daos_handle_t th, daos_array_iod_t *iod, d_sg_list_t *sgl, bool is_read, daos_event_t *ev)
{
	if (iod == NULL)
		return -DER_INVAL;

	struct daos_transfer transfer = {
	    .opcode      = is_read ? OP_daos_array_read : OP_daos_array_write,
	    .handle      = oh.cookie,
	    .th          = th,
	    .ranges      = iod->arr_rgs,
	    .range_count = iod->arr_nr,
	    .sgl         = sgl,
	    .mode        = is_read ? ARG_INOUT : ARG_IN,
	    .cells_read  = is_read ? &iod->arr_nr_read : NULL,
	    .cells_short = is_read ? &iod->arr_nr_short_read : NULL,
	};
	return daos_transfer_run(&transfer, ev);
}

int
daos_array_read(daos_handle_t oh, daos_handle_t th, daos_array_iod_t *iod, d_sg_list_t *sgl, daos_event_t *ev)
{
	return transfer_array(oh, th, iod, sgl, true, ev);
}

int
daos_array_write(daos_handle_t oh, daos_handle_t th, daos_array_iod_t *iod, d_sg_list_t *sgl, daos_event_t *ev)
{
	return transfer_array(oh, th, iod, sgl, false, ev);
}
