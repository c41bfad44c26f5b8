package daos

// #include <daos_fs_sys.h>
import "C"

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"syscall"
	"time"
)

// Create creates or truncates a file, as [os.Create].
func (fsys *FS) Create(name string) (*File, error) {
	return fsys.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o666)
}

// WriteFile replaces the contents of a file, as [os.WriteFile]. It is not atomic: to replace a file atomically, write
// another and rename it.
func (fsys *FS) WriteFile(name string, data []byte, perm fs.FileMode) error {
	file, err := fsys.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, perm)
	if err != nil {
		return err
	}
	defer closeWithin(fsys.ctx, file)
	_, err = file.Write(data)
	return err
}

// Mkdir creates a directory, as [os.Mkdir].
func (fsys *FS) Mkdir(name string, perm fs.FileMode) error {
	return fsys.doAt("mkdir", name, func(cPath *C.char) C.int { return C.dfs_sys_mkdir(fsys.sys, cPath, creationMode(perm), 0) })
}

// MkdirAll creates a directory and its missing parents, as [os.MkdirAll].
func (fsys *FS) MkdirAll(name string, perm fs.FileMode) error {
	return fsys.doAt("mkdir", name, func(cPath *C.char) C.int { return C.dfs_sys_mkdir_p(fsys.sys, cPath, creationMode(perm), 0) })
}

// Symlink creates name as a symbolic link to target, as [os.Symlink].
func (fsys *FS) Symlink(target, name string) error {
	err := fsys.doAt("symlink", name, func(cPath *C.char) C.int { return C.dfs_sys_symlink(fsys.sys, cString(target), cPath) })
	return linkError("symlink", target, name, errors.Unwrap(err))
}

// Remove removes a file or an empty directory, as [os.Remove].
func (fsys *FS) Remove(name string) error {
	return fsys.remove(name, false)
}

// RemoveAll removes a file or a tree if it exists, as [os.RemoveAll].
func (fsys *FS) RemoveAll(name string) error {
	if err := fsys.remove(name, true); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (fsys *FS) remove(name string, isRecursive C.bool) error {
	if name == "." {
		return pathError("remove", name, fs.ErrInvalid)
	}
	return fsys.doAt("remove", name, func(cPath *C.char) C.int { return C.dfs_sys_remove(fsys.sys, cPath, isRecursive, nil) })
}

// Rename moves a file or directory atomically, and replaces a file or an empty directory that has the new name.
func (fsys *FS) Rename(oldName, newName string) error {
	from, fromErr := fsys.absolute(oldName)
	to, toErr := fsys.absolute(newName)
	if fromErr != nil || toErr != nil || oldName == "." || newName == "." {
		return linkError("rename", oldName, newName, fs.ErrInvalid)
	}
	err := do(fsys.ctx, func() error {
		var parents [2]*C.dfs_obj_t
		for i, child := range []string{from, to} {
			if err := errnoError(C.dfs_lookup(fsys.dfs, cString(path.Dir(child)), C.O_RDONLY, &parents[i], nil, nil)); err != nil {
				return err
			}
			defer C.dfs_release(parents[i])
		}
		return errnoError(C.dfs_move(fsys.dfs, parents[0], cString(path.Base(from)), parents[1], cString(path.Base(to)), nil))
	}, fsys.handle)
	return linkError("rename", oldName, newName, err)
}

// Chmod changes the mode of a file, as [os.Chmod].
func (fsys *FS) Chmod(name string, mode fs.FileMode) error {
	return fsys.doAt("chmod", name, func(cPath *C.char) C.int { return C.dfs_sys_chmod(fsys.sys, cPath, cPermissions(mode)) })
}

// Chown changes the owner and group of a file, as [os.Chown]. An ID of -1 is left unchanged.
func (fsys *FS) Chown(name string, uid, gid int) error {
	return fsys.doAt("chown", name, func(cPath *C.char) C.int { return C.dfs_sys_chown(fsys.sys, cPath, C.uid_t(uid), C.gid_t(gid), 0) })
}

// Chtimes changes the access and modification time of a file, as [os.Chtimes]. A zero time is left unchanged. Only
// containers with the POSIX extension store the access time.
func (fsys *FS) Chtimes(name string, atime, mtime time.Time) error {
	stat := C.struct_stat{st_atim: cTime(atime), st_mtim: cTime(mtime)}
	var fields C.int
	if !atime.IsZero() {
		fields |= C.DFS_SET_ATTR_ATIME
	}
	if !mtime.IsZero() {
		fields |= C.DFS_SET_ATTR_MTIME
	}
	return fsys.doAt("chtimes", name, func(cPath *C.char) C.int { return C.dfs_sys_setattr(fsys.sys, cPath, &stat, fields, 0) })
}

// Truncate changes the size of a file, as [os.Truncate].
func (fsys *FS) Truncate(name string, size int64) error {
	if size < 0 {
		return pathError("truncate", name, syscall.EINVAL)
	}
	stat := C.struct_stat{st_size: C.off_t(size)}
	return fsys.doAt("truncate", name, func(cPath *C.char) C.int { return C.dfs_sys_setattr(fsys.sys, cPath, &stat, C.DFS_SET_ATTR_SIZE, 0) })
}

// doAt is callAt for one function of libdfs without a result.
func (fsys *FS) doAt(op, name string, work func(cPath *C.char) C.int) error {
	_, err := callAt(fsys, op, name, func(cPath *C.char) (struct{}, error) { return struct{}{}, errnoError(work(cPath)) })
	return err
}

func linkError(op, oldName, newName string, err error) error {
	if err == nil {
		return nil
	}
	return &os.LinkError{Op: op, Old: oldName, New: newName, Err: err}
}
