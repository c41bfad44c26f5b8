package daos

/*
#include <daos.h>

// Descriptors and scatter lists contain pointers, which cgo does not let Go pass.

static int array_transfer(bool is_write, daos_handle_t oh, daos_handle_t th, daos_range_t range, void *data, size_t size) {
	daos_array_iod_t iod = {.arr_nr = 1, .arr_rgs = &range};
	d_iov_t          iov = {.iov_buf = data, .iov_buf_len = size, .iov_len = size};

	return (is_write ? daos_array_write : daos_array_read)(oh, th, &iod, &(d_sg_list_t){.sg_nr = 1, .sg_iovs = &iov}, NULL);
}

static int array_punch(daos_handle_t oh, daos_handle_t th, daos_range_t range) {
	return daos_array_punch(oh, th, &(daos_array_iod_t){.arr_nr = 1, .arr_rgs = &range}, NULL);
}
*/
import "C"

import (
	"cmp"
	"context"
	"math"
)

const chunkBytesDefault = 1 << 20

// Array is a sparse array of cells of one size. Indices and lengths count cells. Outside a transaction, a write is
// atomic only within each chunk.
type Array struct {
	object
	cellSize, chunkSize int
}

// ArrayOptions are the options of [Container.Array].
type ArrayOptions struct {
	MustExist bool   // fail with [fs.ErrNotExist] instead of creating the array
	Class     string // the object class of a new array, such as "EC_4P2GX"; default: chosen for the container's redundancy
	CellSize  int    // in bytes; an existing array must have it. Default: 1 for a new array, any for an existing one
	ChunkSize int    // in cells, of a new array. Default: 1 MiB
}

// Array opens the array with this name, as [Container.KV] opens a store. The options may be nil.
func (c *Container) Array(ctx context.Context, name string, options *ArrayOptions) (*Array, error) {
	array, err := c.namedArray(ctx, name, orDefault(options))
	return array, describe(err, "open array %q", name)
}

func (c *Container) namedArray(ctx context.Context, name string, o ArrayOptions) (*Array, error) {
	if o.CellSize < 0 || o.ChunkSize < 0 {
		return nil, invalid("the cell size and the chunk size must not be negative")
	}
	oid, err := c.resolve(ctx, name, KindArray, o.MustExist, func(tx *Tx) (C.daos_obj_id_t, error) { return c.createArray(ctx, tx, o) })
	if err != nil {
		return nil, err
	}
	return call(ctx, func() (*Array, error) {
		var oh C.daos_handle_t
		var cellSize, chunkSize C.daos_size_t
		if err := derError(C.daos_array_open(c.coh, oid, C.daos_handle_t{}, c.objectMode(), &cellSize, &chunkSize, &oh, nil)); err != nil {
			return nil, err
		}
		release := func() error { return derError(C.daos_array_close(oh, nil)) }
		if o.CellSize != 0 && o.CellSize != int(cellSize) {
			release()
			return nil, invalid("its cell size is %d bytes, not %d", cellSize, o.CellSize)
		}
		return &Array{object{handle: newHandle(c.handle, release), oh: oh, name: name}, int(cellSize), int(chunkSize)}, nil
	}, c.handle)
}

func (c *Container) createArray(ctx context.Context, tx *Tx, o ArrayOptions) (C.daos_obj_id_t, error) {
	cellSize := cmp.Or(o.CellSize, 1)
	chunkSize := cmp.Or(o.ChunkSize, chunkBytesDefault/cellSize, 1)
	oid, err := c.allocateID(ctx, C.DAOS_OT_ARRAY, o.Class)
	if err != nil {
		return oid, err
	}
	return oid, do(ctx, func() error {
		var oh C.daos_handle_t
		if err := derError(C.daos_array_create(c.coh, oid, tx.th, C.daos_size_t(cellSize), C.daos_size_t(chunkSize), &oh, nil)); err != nil {
			return err
		}
		return derError(C.daos_array_close(oh, nil))
	}, tx.handle)
}

// Close closes the array, and all its views.
func (a *Array) Close() error {
	return describe(a.handle.close(), "close array %q", a.name)
}

// In returns a view of the array whose calls are part of a transaction.
func (a *Array) In(tx *Tx) *Array {
	view := *a
	view.tx = tx
	return &view
}

// CellSize returns the number of bytes in a cell.
func (a *Array) CellSize() int { return a.cellSize }

// ChunkSize returns the number of consecutive cells that are stored together.
func (a *Array) ChunkSize() int { return a.chunkSize }

// Read fills p with whole cells, from an index on. Cells that were never written read as zeros, also beyond the end.
func (a *Array) Read(ctx context.Context, p []byte, index int64) error {
	cells, err := a.rangeOf(p, index)
	if err == nil {
		_, err = fill(ctx, p, func(buffer []byte) (int, error) {
			clear(buffer) // the library leaves holes untouched
			if err := derError(C.array_transfer(false, a.oh, a.th(), cells, cBytes(buffer), C.size_t(len(buffer)))); err != nil {
				return 0, err
			}
			return len(buffer), nil
		}, a.handles()...)
	}
	return describe(err, "read array %q", a.name)
}

// Write stores the whole cells in p, from an index on.
func (a *Array) Write(ctx context.Context, p []byte, index int64) error {
	cells, err := a.rangeOf(p, index)
	if err == nil {
		data := private(ctx, p)
		err = do(ctx, func() error {
			return derError(C.array_transfer(true, a.oh, a.th(), cells, cBytes(data), C.size_t(len(data))))
		}, a.handles()...)
	}
	return describe(err, "write array %q", a.name)
}

// Punch turns cells into a hole.
func (a *Array) Punch(ctx context.Context, index, count int64) error {
	cells, err := cellRange(index, count)
	if err == nil {
		err = do(ctx, func() error { return derError(C.array_punch(a.oh, a.th(), cells)) }, a.handles()...)
	}
	return describe(err, "punch array %q", a.name)
}

// Len returns the index after the last cell.
func (a *Array) Len(ctx context.Context) (int64, error) {
	length, err := call(ctx, func() (int64, error) {
		var size C.daos_size_t
		if err := derError(C.daos_array_get_size(a.oh, a.th(), &size, nil)); err != nil {
			return 0, err
		}
		if size > math.MaxInt64 {
			return 0, ErrOverflow
		}
		return int64(size), nil
	}, a.handles()...)
	return length, describe(err, "get the length of array %q", a.name)
}

// Truncate shortens or extends the array.
func (a *Array) Truncate(ctx context.Context, length int64) error {
	cells, err := cellRange(0, length)
	if err == nil {
		err = do(ctx, func() error { return derError(C.daos_array_set_size(a.oh, a.th(), cells.rg_len, nil)) }, a.handles()...)
	}
	return describe(err, "truncate array %q", a.name)
}

func (a *Array) rangeOf(p []byte, index int64) (C.daos_range_t, error) {
	if len(p)%a.cellSize != 0 {
		return C.daos_range_t{}, invalid("%d bytes are not a multiple of the cell size, %d", len(p), a.cellSize)
	}
	return cellRange(index, int64(len(p)/a.cellSize))
}

func cellRange(index, count int64) (C.daos_range_t, error) {
	if index < 0 || count < 0 || count > math.MaxInt64-index {
		return C.daos_range_t{}, invalid("%d cells at index %d are out of range", count, index)
	}
	return C.daos_range_t{rg_idx: C.daos_off_t(index), rg_len: C.daos_size_t(count)}, nil
}
