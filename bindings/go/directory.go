package daos

// #include <daos_fs.h>
import "C"

import (
	"io"
	"io/fs"
)

const pageEntriesMax = 128

// ReadDir implements [fs.ReadDirFile]. The entries are in no particular order, and their Info methods take no round trip.
func (f *File) ReadDir(n int) ([]fs.DirEntry, error) {
	if err := f.lock("readdir"); err != nil {
		return nil, err
	}
	defer f.unlock()
	entries := []fs.DirEntry{}
	for listed := &f.cursor.entries; n <= 0 || len(entries) < n; {
		if len(listed.items) > 0 {
			entries, listed.items = append(entries, listed.items[0]), listed.items[1:]
			continue
		}
		if listed.isLast() {
			break
		}
		next, err := f.entriesAt(listed.next)
		if err != nil {
			return entries, pathError("readdir", f.name, err)
		}
		*listed = next
	}
	if n > 0 && len(entries) == 0 {
		return entries, io.EOF
	}
	return entries, nil
}

func (f *File) entriesAt(anchor C.daos_anchor_t) (page[fs.DirEntry], error) {
	return call(f.ctx, func() (page[fs.DirEntry], error) {
		count := C.uint32_t(pageEntriesMax)
		names, stats := make([]C.struct_dirent, count), make([]C.struct_stat, count)
		if err := errnoError(C.dfs_readdirplus(f.dfs, f.obj, &anchor, &count, &names[0], &stats[0])); err != nil {
			return page[fs.DirEntry]{}, err
		}
		entries := make([]fs.DirEntry, count)
		for i := range entries {
			entries[i] = fs.FileInfoToDirEntry(newFileInfo(C.GoString(&names[i].d_name[0]), &stats[i]))
		}
		return page[fs.DirEntry]{entries, anchor}, nil
	}, f.handle)
}
