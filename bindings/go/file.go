package daos

// #include <daos_fs_sys.h>
import "C"

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"sync"
	"syscall"
)

// File is an open file or directory, with the methods of [os.File]. It is not buffered: each read and write is a round
// trip. ReadAt and WriteAt run in parallel; the methods that use the position run one at a time.
type File struct {
	handle *handle
	dfs    *C.dfs_t
	sys    *C.dfs_sys_t
	obj    *C.dfs_obj_t
	name   string
	isDir  bool
	ctx    context.Context
	cursor *cursor
}

// A cursor is the position of a file. A call that fails or is abandoned does not move it.
type cursor struct {
	lock    chan struct{} // a mutex that a context can stop waiting for
	offset  int64
	entries page[fs.DirEntry] // listed and not yet returned
}

var _ interface {
	fs.ReadDirFile
	io.ReadWriteSeeker
	io.ReaderAt
	io.WriterAt
	io.ReaderFrom
	io.WriterTo
	io.StringWriter
} = (*File)(nil)

// OpenFile opens a file with the flags of [os.OpenFile]. O_APPEND fails with [errors.ErrUnsupported], because DAOS cannot
// append atomically; a single writer can seek to the end instead.
func (fsys *FS) OpenFile(name string, flag int, perm fs.FileMode) (*File, error) {
	// Every write is synchronous.
	const supported = os.O_WRONLY | os.O_RDWR | os.O_CREATE | os.O_EXCL | os.O_TRUNC | os.O_SYNC
	if flag&^supported != 0 {
		return nil, pathError("open", name, fmt.Errorf("O_APPEND or other flags (%#x): %w", flag&^supported, errors.ErrUnsupported))
	}
	return callAt(fsys, "open", name, func(cPath *C.char) (*File, error) {
		obj, isDir, err := fsys.openObject(cPath, C.int(flag), perm)
		if err != nil {
			return nil, err
		}
		return &File{
			handle: newHandle(fsys.handle, func() error { return errnoError(C.dfs_release(obj)) }),
			dfs:    fsys.dfs,
			sys:    fsys.sys,
			obj:    obj,
			name:   name,
			isDir:  isDir,
			ctx:    fsys.ctx,
			cursor: &cursor{lock: make(chan struct{}, 1)},
		}, nil
	})
}

// openObject runs inside a call.
func (fsys *FS) openObject(cPath *C.char, flags C.int, perm fs.FileMode) (obj *C.dfs_obj_t, isDir bool, err error) {
	if flags&C.O_CREAT != 0 {
		rc := C.dfs_sys_open(fsys.sys, cPath, C.S_IFREG|creationMode(perm), flags, 0, 0, nil, &obj)
		// These two may mean that a symbolic link or a directory has the name, which only a lookup opens.
		if rc != C.EINVAL && rc != C.ENOTDIR || flags&C.O_EXCL != 0 {
			return obj, false, errnoError(rc)
		}
	}
	var mode C.mode_t
	if err := errnoError(C.dfs_lookup(fsys.dfs, cPath, flags&(C.O_ACCMODE|C.O_TRUNC), &obj, &mode, nil)); err != nil {
		return nil, false, err
	}
	isDir = mode&C.S_IFMT == C.S_IFDIR
	if isDir && flags&(C.O_ACCMODE|C.O_CREAT) != 0 {
		C.dfs_release(obj)
		return nil, false, syscall.EISDIR
	}
	return obj, isDir, nil
}

// Name returns the name that the file was opened with.
func (f *File) Name() string { return f.name }

// WithContext returns a view of the file, with the same position, whose calls stop waiting when ctx ends.
func (f *File) WithContext(ctx context.Context) *File {
	view := *f
	view.ctx = ctx
	return &view
}

// Close closes the file, and all its views.
func (f *File) Close() error {
	return pathError("close", f.name, f.handle.close())
}

// Stat describes the file as it is now.
func (f *File) Stat() (fs.FileInfo, error) {
	info, err := call(f.ctx, func() (fs.FileInfo, error) {
		var stat C.struct_stat
		if err := errnoError(C.dfs_ostat(f.dfs, f.obj, &stat)); err != nil {
			return nil, err
		}
		return newFileInfo(path.Base(f.name), &stat), nil
	}, f.handle)
	return info, pathError("stat", f.name, err)
}

// Truncate changes the size of the file, but not the position.
func (f *File) Truncate(size int64) error {
	err := f.checkRange(size, 0)
	if err == nil {
		err = do(f.ctx, func() error { return errnoError(C.dfs_punch(f.dfs, f.obj, C.daos_off_t(size), C.DFS_MAX_FSIZE)) }, f.handle)
	}
	return pathError("truncate", f.name, err)
}

// Sync only checks that the file is open: every write is durable when it returns.
func (f *File) Sync() error {
	return pathError("sync", f.name, do(f.ctx, func() error { return errnoError(C.dfs_sync(f.dfs)) }, f.handle))
}

// ReadAt implements [io.ReaderAt]. Holes read as zeros.
func (f *File) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.checkRange(offset, 0); err != nil {
		return 0, pathError("read", f.name, err)
	}
	n, err := fill(f.ctx, p, func(buffer []byte) (int, error) {
		size := C.daos_size_t(len(buffer))
		if err := errnoError(C.dfs_sys_read(f.sys, f.obj, cBytes(buffer), C.daos_off_t(offset), &size, nil)); err != nil {
			return 0, err
		}
		return int(size), nil
	}, f.handle)
	if err == nil && n < len(p) {
		return n, io.EOF
	}
	return n, pathError("read", f.name, err)
}

// WriteAt implements [io.WriterAt]. After an error, any part of p may have been written.
func (f *File) WriteAt(p []byte, offset int64) (int, error) {
	err := f.checkRange(offset, len(p))
	if err == nil {
		data := private(f.ctx, p)
		err = do(f.ctx, func() error {
			size := C.daos_size_t(len(data))
			return errnoError(C.dfs_sys_write(f.sys, f.obj, cBytes(data), C.daos_off_t(offset), &size, nil))
		}, f.handle)
	}
	if err != nil {
		return 0, pathError("write", f.name, err)
	}
	return len(p), nil
}

func (f *File) checkRange(offset int64, length int) error {
	switch {
	case f.isDir:
		return syscall.EISDIR
	case offset < 0:
		return syscall.EINVAL
	case int64(length) > math.MaxInt64-offset:
		return syscall.EFBIG
	}
	return nil
}

// lock fails once the file is closed, also for a call that would not reach the library.
func (f *File) lock(op string) error {
	if err := f.handle.check(); err != nil {
		return pathError(op, f.name, err)
	}
	select {
	case f.cursor.lock <- struct{}{}:
		return nil
	case <-f.ctx.Done():
		return pathError(op, f.name, f.ctx.Err())
	}
}

func (f *File) unlock() {
	<-f.cursor.lock
}

// Read implements [io.Reader].
func (f *File) Read(p []byte) (int, error) {
	n, err := f.advance("read", p, f.ReadAt)
	if n > 0 {
		return n, nil // as os.File does, report the end only with the next call
	}
	return n, err
}

// Write implements [io.Writer].
func (f *File) Write(p []byte) (int, error) {
	return f.advance("write", p, f.WriteAt)
}

// WriteString implements [io.StringWriter].
func (f *File) WriteString(s string) (int, error) {
	return f.Write([]byte(s))
}

func (f *File) advance(op string, p []byte, transfer func([]byte, int64) (int, error)) (int, error) {
	if err := f.lock(op); err != nil {
		return 0, err
	}
	defer f.unlock()
	n, err := transfer(p, f.cursor.offset)
	f.cursor.offset += int64(n)
	return n, err
}

// Seek implements [io.Seeker]. A directory can only be rewound.
func (f *File) Seek(offset int64, whence int) (int64, error) {
	if err := f.lock("seek"); err != nil {
		return 0, err
	}
	defer f.unlock()
	if f.isDir && (offset != 0 || whence != io.SeekStart) {
		return 0, pathError("seek", f.name, syscall.EISDIR)
	}
	base, err := f.seekBase(whence)
	// An overflow is negative too.
	if err == nil && base+offset < 0 {
		err = syscall.EINVAL
	}
	if err != nil {
		return 0, pathError("seek", f.name, err)
	}
	f.cursor.offset, f.cursor.entries = base+offset, page[fs.DirEntry]{}
	return f.cursor.offset, nil
}

func (f *File) seekBase(whence int) (int64, error) {
	switch whence {
	case io.SeekStart:
		return 0, nil
	case io.SeekCurrent:
		return f.cursor.offset, nil
	case io.SeekEnd:
		return call(f.ctx, func() (int64, error) {
			var size C.daos_size_t
			rc := C.dfs_get_size(f.dfs, f.obj, &size)
			return int64(size), errnoError(rc)
		}, f.handle)
	}
	return 0, syscall.EINVAL
}

// copyBuffers hold one chunk each. The 32 KiB of [io.Copy] would take 32 times as many round trips.
var copyBuffers = sync.Pool{New: func() any { return new([chunkBytesDefault]byte) }}

func copyInChunks(w io.Writer, r io.Reader) (int64, error) {
	buffer := copyBuffers.Get().(*[chunkBytesDefault]byte)
	defer copyBuffers.Put(buffer)
	// The wrappers hide WriteTo and ReadFrom, which would ignore the buffer or recurse.
	return io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{r}, buffer[:])
}

// WriteTo implements [io.WriterTo].
func (f *File) WriteTo(w io.Writer) (int64, error) { return copyInChunks(w, f) }

// ReadFrom implements [io.ReaderFrom].
func (f *File) ReadFrom(r io.Reader) (int64, error) { return copyInChunks(f, r) }
