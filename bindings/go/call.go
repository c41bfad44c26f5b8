package daos

// #cgo pkg-config: dfs
import "C"

import (
	"bytes"
	"context"
	"io"
	"syscall"
	"unsafe"
)

// callsMax bounds the calls into the C library. Each blocks a thread, and Go ends a program that has 10,000.
const callsMax = 128

var slots = make(chan struct{}, callsMax)

// call runs work, which calls the C library, while the handles are kept alive:
//
//  1. It waits for a slot, unless the context ends first.
//  2. Under a context that cannot end, work runs in the caller's goroutine.
//  3. Otherwise it runs in its own, and the caller abandons it when the context ends. It then runs to completion, and a
//     result that is an [io.Closer] is closed.
//
// So work may outlive the call. It must not use memory that the caller can change or read (see private and fill), and
// it must not nest calls, which could wait for its slot.
//
// The library's events would spare the threads, but most of libdfs has none, and they cannot be aborted either.
func call[T any](ctx context.Context, work func() (T, error), handles ...*handle) (T, error) {
	var zero T
	if err := enter(ctx, handles); err != nil {
		return zero, err
	}
	run := func() (T, error) {
		defer leave(handles)
		return work()
	}
	if ctx.Done() == nil {
		return run()
	}

	type result struct {
		value T
		err   error
	}
	// Unbuffered, so that exactly one side owns the result.
	results := make(chan result)
	go func() {
		value, err := run()
		select {
		case results <- result{value, err}:
		case <-ctx.Done():
			if closer, ok := any(value).(io.Closer); ok && err == nil {
				closer.Close()
			}
		}
	}()
	select {
	case r := <-results:
		return r.value, r.err
	case <-ctx.Done():
		return zero, ctx.Err()
	}
}

// do is call for work without a result.
func do(ctx context.Context, work func() error, handles ...*handle) error {
	_, err := call(ctx, func() (struct{}, error) { return struct{}{}, work() }, handles...)
	return err
}

// enter takes a reference to each handle, and a slot.
func enter(ctx context.Context, handles []*handle) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	for i, h := range handles {
		if err := h.ref(); err != nil {
			go unrefAll(handles[:i])
			return err
		}
	}
	select {
	case slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		// The last reference would wait for a slot.
		go unrefAll(handles)
		return ctx.Err()
	}
}

func leave(handles []*handle) {
	<-slots
	unrefAll(handles)
}

// unrefAll drops the error of a release that Close has left to it. No data depends on one: writes are not buffered.
func unrefAll(handles []*handle) {
	for _, h := range handles {
		h.unref()
	}
}

// closeWithin closes a handle that was only a means to a result, and waits for that no longer than the context lasts.
func closeWithin(ctx context.Context, closer io.Closer) {
	if ctx.Done() == nil {
		closer.Close()
		return
	}
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		closer.Close()
	}()
	select {
	case <-closed:
	case <-ctx.Done():
	}
}

// private returns the caller's data in memory that abandoned work can go on reading.
func private(ctx context.Context, data []byte) []byte {
	if ctx.Done() == nil {
		return data
	}
	return bytes.Clone(data)
}

// fill is call for work that reads into p and returns the number of bytes. Abandoned work does not write to p.
func fill(ctx context.Context, p []byte, work func(buffer []byte) (int, error), handles ...*handle) (int, error) {
	if ctx.Done() == nil {
		return call(ctx, func() (int, error) { return work(p) }, handles...)
	}
	size := len(p)
	data, err := call(ctx, func() ([]byte, error) {
		buffer := make([]byte, size)
		n, err := work(buffer)
		return buffer[:n], err
	}, handles...)
	return copy(p, data), err
}

// cString returns s in Go memory, for the duration of a C call. A string that C would truncate at a zero byte becomes
// NULL, which the library rejects as invalid wherever it requires a string.
func cString(s string) *C.char {
	p, _ := syscall.BytePtrFromString(s)
	return (*C.char)(unsafe.Pointer(p))
}

func cBytes(p []byte) unsafe.Pointer {
	return unsafe.Pointer(unsafe.SliceData(p))
}

// growingAttemptsMax bounds how often a result is requested because it has grown since its size was reported.
const growingAttemptsMax = 32

// sized returns a result of unknown size. read fills a buffer and returns the number of items that the whole result has.
func sized[T any](capacity int, read func(buffer []T) (int, error)) ([]T, error) {
	for range growingAttemptsMax {
		buffer := make([]T, capacity)
		size, err := read(buffer)
		if err != nil {
			return nil, err
		}
		if size <= capacity/2 {
			return append([]T{}, buffer[:size]...), nil
		}
		if size <= capacity {
			return buffer[:size], nil
		}
		capacity = max(size, 2*capacity)
	}
	return nil, ErrOverflow
}
