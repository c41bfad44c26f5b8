package daos

// #include <daos_fs_sys.h>
import "C"

import (
	"bytes"
	"cmp"
	"context"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
)

// FS is the file system of a POSIX container. It implements the interfaces of package io/fs, and has the functions of
// package os that write. Names are as [fs.ValidPath] requires: relative, without "." or ".." elements. Nothing is cached.
//
// The methods of io/fs take no context. They use that of [FS.WithContext].
type FS struct {
	handle *handle
	dfs    *C.dfs_t
	sys    *C.dfs_sys_t // the same mount: this library has one handle for both APIs
	root   string       // absolute
	ctx    context.Context
}

var _ interface {
	fs.StatFS
	fs.ReadDirFS
	fs.ReadFileFS
	fs.ReadLinkFS
	fs.SubFS
} = (*FS)(nil)

// Mount connects to a pool, opens one of its containers and mounts it. Closing the result undoes all three.
func Mount(ctx context.Context, pool, container string, mode Mode) (*FS, error) {
	// Writing to a container takes no write access to its pool.
	p, err := Connect(ctx, pool, &ConnectOptions{Mode: ReadOnly})
	if err != nil {
		return nil, err
	}
	defer closeWithin(ctx, p)
	c, err := p.OpenContainer(ctx, container, mode)
	if err != nil {
		return nil, err
	}
	defer closeWithin(ctx, c)
	return c.Mount(ctx)
}

// Mount mounts the file system of a POSIX container, with the container's mode. The context applies to this call only.
func (c *Container) Mount(ctx context.Context) (*FS, error) {
	flags := C.int(C.O_RDONLY)
	if c.isWritable {
		flags = C.O_RDWR
	}
	fsys, err := c.mount(ctx, func(dfs **C.dfs_t) C.int { return C.dfs_mount(c.poh, c.coh, flags, dfs) })
	if err == syscall.EINVAL {
		return nil, describe(err, "mount container %q, which must be an open POSIX container", c.name)
	}
	return fsys, describe(err, "mount container %q", c.name)
}

// MountSnapshot mounts a snapshot, read-only.
func (c *Container) MountSnapshot(ctx context.Context, epoch Epoch) (*FS, error) {
	fsys, err := c.mount(ctx, func(dfs **C.dfs_t) C.int {
		return C.dfs_mount_snap(c.poh, c.coh, C.O_RDONLY, C.daos_epoch_t(epoch), nil, dfs)
	})
	return fsys, describe(err, "mount snapshot %#x of container %q", epoch, c.name)
}

func (c *Container) mount(ctx context.Context, mount func(**C.dfs_t) C.int) (*FS, error) {
	return call(ctx, func() (*FS, error) {
		var dfs *C.dfs_t
		if err := errnoError(mount(&dfs)); err != nil {
			return nil, err
		}
		h := newHandle(c.handle, func() error { return errnoError(C.dfs_umount(dfs)) })
		return &FS{handle: h, dfs: dfs, sys: (*C.dfs_sys_t)(dfs), root: "/", ctx: context.Background()}, nil
	}, c.handle)
}

// Close unmounts the file system, once its files are closed. The results of [FS.WithContext] and [FS.Sub] are views of
// one mount: closing any closes all.
func (fsys *FS) Close() error {
	return describe(fsys.handle.close(), "unmount")
}

// WithContext returns a view whose calls, and those of the files that it opens, stop waiting when ctx ends.
func (fsys *FS) WithContext(ctx context.Context) *FS {
	view := *fsys
	view.ctx = ctx
	return &view
}

// Sub returns a view of a subtree, which is an *FS. As with [os.DirFS], symbolic links may lead out of it.
func (fsys *FS) Sub(dir string) (fs.FS, error) {
	root, err := fsys.absolute(dir)
	if err != nil {
		return nil, pathError("sub", dir, err)
	}
	view := *fsys
	view.root = root
	return &view, nil
}

// Open opens a file or directory for reading. The result is a [*File].
func (fsys *FS) Open(name string) (fs.File, error) {
	file, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	return file, nil
}

// Stat describes a file, following symbolic links.
func (fsys *FS) Stat(name string) (fs.FileInfo, error) {
	return fsys.stat("stat", name, 0)
}

// Lstat describes a file or a symbolic link.
func (fsys *FS) Lstat(name string) (fs.FileInfo, error) {
	return fsys.stat("lstat", name, C.O_NOFOLLOW)
}

func (fsys *FS) stat(op, name string, flags C.int) (fs.FileInfo, error) {
	return callAt(fsys, op, name, func(cPath *C.char) (fs.FileInfo, error) {
		var stat C.struct_stat
		if err := errnoError(C.dfs_sys_stat(fsys.sys, cPath, flags, &stat)); err != nil {
			return nil, err
		}
		return newFileInfo(path.Base(name), &stat), nil
	})
}

// ReadLink returns the target of a symbolic link.
func (fsys *FS) ReadLink(name string) (string, error) {
	return callAt(fsys, "readlink", name, func(cPath *C.char) (string, error) {
		var target [C.DFS_MAX_PATH]C.char
		size := C.daos_size_t(len(target))
		if err := errnoError(C.dfs_sys_readlink(fsys.sys, cPath, &target[0], &size)); err != nil {
			return "", err
		}
		return C.GoString(&target[0]), nil
	})
}

// ReadDir returns the entries of a directory, sorted by name.
func (fsys *FS) ReadDir(name string) ([]fs.DirEntry, error) {
	dir, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer closeWithin(fsys.ctx, dir)
	entries, err := dir.ReadDir(-1)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return cmp.Compare(a.Name(), b.Name()) })
	return entries, err
}

// ReadFile returns the contents of a file.
func (fsys *FS) ReadFile(name string) ([]byte, error) {
	file, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer closeWithin(fsys.ctx, file)
	var contents bytes.Buffer
	if _, err := file.WriteTo(&contents); err != nil {
		return nil, err
	}
	return contents.Bytes(), nil
}

// absolute returns the path of a name from the root of the container.
func (fsys *FS) absolute(name string) (string, error) {
	if !fs.ValidPath(name) || strings.ContainsRune(name, 0) {
		return "", fs.ErrInvalid
	}
	return path.Join(fsys.root, name), nil
}

// callAt is call for work on the path of a name.
func callAt[T any](fsys *FS, op, name string, work func(cPath *C.char) (T, error)) (result T, err error) {
	absolute, err := fsys.absolute(name)
	if err == nil {
		result, err = call(fsys.ctx, func() (T, error) { return work(cString(absolute)) }, fsys.handle)
	}
	return result, pathError(op, name, err)
}

func pathError(op, name string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: name, Err: err}
}
