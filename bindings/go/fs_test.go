package daos_test

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"daos"
)

func TestFSConformsToIOFS(t *testing.T) {
	fsys := newFS(t)
	check(fsys.MkdirAll("a/b", 0o755))
	check(fsys.WriteFile("a/b/größe", []byte("hello"), 0o644))
	check(fsys.WriteFile("empty", nil, 0o600))
	check(fsys.Symlink("b/größe", "a/link"))
	if err := fstest.TestFS(fsys.WithContext(t.Context()), "a/b/größe", "a/link", "empty"); err != nil {
		t.Error(err)
	}
}

func TestFSReportsErrorsAsPackageOS(t *testing.T) {
	fsys := newFS(t)
	check(fsys.MkdirAll("dir/sub", 0o755))
	check(fsys.WriteFile("file", []byte("kept"), 0o644))
	_, err := fsys.Open("missing")
	want(t, err.Error(), "open missing: no such file or directory")
	want(t, os.IsNotExist(err), true)
	want(t, fsys.Symlink("target", "file").Error(), "symlink target file: file exists")

	wantError(t, fsys.Mkdir("dir", 0o755), fs.ErrExist)
	wantError(t, fsys.MkdirAll("file/sub", 0o755), syscall.ENOTDIR)
	wantError(t, errorOf(fsys.OpenFile("file", os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o644)), fs.ErrExist)
	wantError(t, errorOf(fsys.OpenFile("file", os.O_WRONLY|os.O_APPEND, 0)), errors.ErrUnsupported)
	wantError(t, errorOf(fsys.Create("dir")), syscall.EISDIR)
	wantError(t, errorOf(fsys.Create(".")), syscall.EISDIR)
	wantError(t, errorOf(fsys.ReadFile("dir")), syscall.EISDIR)
	wantError(t, errorOf(fsys.ReadDir("file")), syscall.ENOTDIR)
	wantError(t, errorOf(fsys.ReadLink("file")), syscall.EINVAL)
	wantError(t, fsys.Remove("dir"), syscall.ENOTEMPTY)
	wantError(t, fsys.Rename("dir", "dir/sub/dir"), syscall.EINVAL)
	wantError(t, fsys.Rename("missing", "file"), fs.ErrNotExist)
	wantError(t, fsys.Truncate("file", -1), syscall.EINVAL)
	for _, name := range []string{"", ".", "/file", "dir/../file", "file\x00x"} {
		wantError(t, fsys.RemoveAll(name), fs.ErrInvalid)
		wantError(t, fsys.Rename("file", name), fs.ErrInvalid)
	}
	want(t, string(must(fsys.ReadFile("file"))), "kept")
}

func TestFSRenamesRemovesAndFollowsLinks(t *testing.T) {
	fsys := newFS(t)
	check(fsys.MkdirAll("tree/dir", 0o755))
	check(fsys.MkdirAll("tree/dir", 0o755))
	check(fsys.MkdirAll(".", 0o755))
	tree := must(fsys.Sub("tree")).(*daos.FS)
	check(tree.WriteFile("file", []byte("replaced"), 0o644))
	check(tree.WriteFile("dir/temporary", []byte("a long text"), 0o644))
	check(tree.Rename("dir/temporary", "file"))
	want(t, string(must(fsys.ReadFile("tree/file"))), "a long text")

	check(fsys.Symlink("tree/file", "link"))
	check(fsys.WriteFile("link", []byte("short"), 0o644))
	want(t, string(must(tree.ReadFile("file"))), "short")
	want(t, must(fsys.Lstat("link")).Mode().Type(), fs.ModeSymlink)
	want(t, must(fsys.ReadLink("link")), "tree/file")

	check(tree.Symlink("/link", "absolute"))
	want(t, string(must(tree.ReadFile("absolute"))), "short")

	check(fsys.Symlink("tree", "link to tree"))
	check(fsys.RemoveAll("link to tree"))
	want(t, must(fsys.Stat("link")).Size(), 5)
	check(fsys.RemoveAll("tree"))
	check(fsys.RemoveAll("tree"))
	check(fsys.Remove("link"))
	want(t, len(must(fsys.ReadDir("."))), 0)
}

func TestFSChangesAttributes(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o027))
	fsys := newFS(t)
	check(must(fsys.Create("file")).Close())
	check(fsys.Mkdir("dir", 0o777))
	want(t, must(fsys.Stat("file")).Mode(), 0o640)
	want(t, must(fsys.Stat("dir")).Mode(), fs.ModeDir|0o750)

	check(fsys.Truncate("file", 7))
	want(t, must(fsys.Stat("file")).Size(), 7)
	modified := time.Unix(1_500_000_000, 123_456_789)
	for _, name := range []string{"file", "dir"} {
		check(fsys.Chown(name, 1234, -1))
		check(fsys.Chmod(name, 0o606))
		check(fsys.Chtimes(name, time.Time{}, modified))
		check(fsys.Chtimes(name, time.Time{}, time.Time{}))
		info := must(fsys.Stat(name))
		sys := info.Sys().(*daos.SysInfo)
		want(t, fmt.Sprint(info.Mode().Perm(), info.ModTime(), sys.UID, sys.GID), fmt.Sprint(fs.FileMode(0o606), modified, 1234, os.Getgid()))
	}
}

func TestDirectoryIsListedOverSeveralPages(t *testing.T) {
	fsys := newFS(t)
	for i := range 150 {
		check(fsys.Symlink("target", fmt.Sprintf("%03d", i)))
	}
	entries := must(fsys.ReadDir("."))
	want(t, len(entries), 150)
	for i, entry := range entries {
		want(t, entry.Name(), fmt.Sprintf("%03d", i))
	}
	dir := closedLater(t, must(fsys.OpenFile(".", os.O_RDONLY, 0)))
	for range 2 {
		want(t, len(must(dir.ReadDir(100))), 100)
		want(t, len(must(dir.ReadDir(100))), 50)
		want(t, errorOf(dir.ReadDir(100)), io.EOF)
		must(dir.Seek(0, io.SeekStart))
	}
}
