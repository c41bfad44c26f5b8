package daos

// #include <sys/stat.h>
import "C"

import (
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"
)

// SysInfo is what the Sys method of an [fs.FileInfo] returns a pointer to.
type SysInfo struct {
	UID, GID   int
	Links      int
	AccessTime time.Time
	ChangeTime time.Time
}

type fileInfo struct {
	name    string
	size    int64
	mode    fs.FileMode
	modTime time.Time
	sys     SysInfo
}

func (i *fileInfo) Name() string       { return i.name }
func (i *fileInfo) Size() int64        { return i.size }
func (i *fileInfo) Mode() fs.FileMode  { return i.mode }
func (i *fileInfo) ModTime() time.Time { return i.modTime }
func (i *fileInfo) IsDir() bool        { return i.mode.IsDir() }
func (i *fileInfo) Sys() any           { return &i.sys }
func (i *fileInfo) String() string     { return fs.FormatFileInfo(i) }

func newFileInfo(name string, stat *C.struct_stat) *fileInfo {
	return &fileInfo{
		name:    name,
		size:    int64(stat.st_size),
		mode:    goMode(stat.st_mode),
		modTime: goTime(stat.st_mtim),
		sys: SysInfo{
			UID:        int(stat.st_uid),
			GID:        int(stat.st_gid),
			Links:      int(stat.st_nlink),
			AccessTime: goTime(stat.st_atim),
			ChangeTime: goTime(stat.st_ctim),
		},
	}
}

var fileTypes = map[C.mode_t]fs.FileMode{
	C.S_IFDIR:  fs.ModeDir,
	C.S_IFLNK:  fs.ModeSymlink,
	C.S_IFIFO:  fs.ModeNamedPipe,
	C.S_IFSOCK: fs.ModeSocket,
	C.S_IFBLK:  fs.ModeDevice,
	C.S_IFCHR:  fs.ModeDevice | fs.ModeCharDevice,
}

var specialBits = map[C.mode_t]fs.FileMode{C.S_ISUID: fs.ModeSetuid, C.S_ISGID: fs.ModeSetgid, C.S_ISVTX: fs.ModeSticky}

func goMode(cMode C.mode_t) fs.FileMode {
	mode := fs.FileMode(cMode).Perm() | fileTypes[cMode&C.S_IFMT]
	for cBit, bit := range specialBits {
		if cMode&cBit != 0 {
			mode |= bit
		}
	}
	return mode
}

func cPermissions(mode fs.FileMode) C.mode_t {
	cMode := C.mode_t(mode.Perm())
	for cBit, bit := range specialBits {
		if mode&bit != 0 {
			cMode |= cBit
		}
	}
	return cMode
}

// creationMode applies the process's umask, as the kernel would and libdfs does not.
func creationMode(perm fs.FileMode) C.mode_t {
	// umask(2) cannot read the mask without changing it for the other threads.
	status, _ := os.ReadFile("/proc/self/status")
	_, value, _ := strings.Cut(string(status), "\nUmask:")
	var mask uint32
	if _, err := fmt.Sscanf(value, "%o", &mask); err != nil {
		mask = 0o022
	}
	return cPermissions(perm) &^ C.mode_t(mask)
}

func goTime(t C.struct_timespec) time.Time {
	return time.Unix(int64(t.tv_sec), int64(t.tv_nsec))
}

func cTime(t time.Time) C.struct_timespec {
	return C.struct_timespec{tv_sec: C.time_t(t.Unix()), tv_nsec: C.long(t.Nanosecond())}
}
