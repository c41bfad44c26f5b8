package daos_test

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"math"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/iotest"
)

func TestFileConformsToTheReadersOfIO(t *testing.T) {
	fsys := newFS(t)
	check(fsys.WriteFile("file", pattern(100), 0o644))
	inBothContexts(t, func(t *testing.T, ctx context.Context) {
		if err := iotest.TestReader(closedLater(t, must(fsys.WithContext(ctx).Open("file"))), pattern(100)); err != nil {
			t.Error(err)
		}
	})
}

func TestFileWritesAtItsPositionAndAtOffsets(t *testing.T) {
	fsys := newFS(t)
	inBothContexts(t, func(t *testing.T, ctx context.Context) {
		file := closedLater(t, must(fsys.WithContext(ctx).Create("file")))
		must(file.WriteString("abc"))
		must(file.WriteAt([]byte("xyz"), 6))
		must(file.WriteString("d"))
		want(t, must(file.Seek(-1, io.SeekEnd)), 8)
		must(file.WriteString("Z!?"))
		check(file.Truncate(10))
		check(file.Sync())
		contents := []byte("############")
		n, err := file.ReadAt(contents, 0)
		want(t, err, io.EOF)
		want(t, string(contents[:n]), "abcd\x00\x00xyZ!")
		check(file.Truncate(20))
		want(t, must(file.Stat()).Size(), 20)

		wantError(t, errorOf(file.Seek(-12, io.SeekCurrent)), syscall.EINVAL)
		wantError(t, errorOf(file.Seek(math.MaxInt64, io.SeekCurrent)), syscall.EINVAL)
		wantError(t, errorOf(file.ReadAt(contents, -1)), syscall.EINVAL)
		wantError(t, errorOf(file.WriteAt(contents, math.MaxInt64)), syscall.EFBIG)
	})
	reader := closedLater(t, must(fsys.OpenFile("file", os.O_RDONLY, 0)))
	wantError(t, errorOf(reader.WriteString("no")), fs.ErrPermission)
	wantError(t, reader.Truncate(0), fs.ErrPermission)
}

func TestFileIsCopiedAcrossChunks(t *testing.T) {
	fsys := newFS(t)
	data := pattern(3<<20 + 17)
	check(fsys.WriteFile("source", data, 0o644))
	source, copied := closedLater(t, must(fsys.Open("source"))), closedLater(t, must(fsys.Create("copy")))
	want(t, must(io.Copy(copied, source)), int64(len(data)))
	want(t, must(copied.ReadFrom(strings.NewReader("end"))), 3)
	want(t, string(must(fsys.ReadFile("copy"))), string(data)+"end")
}

func TestConcurrentWritesDoNotOverlap(t *testing.T) {
	fsys := newFS(t)
	file := closedLater(t, must(fsys.Create("file")))
	var group sync.WaitGroup
	for i := range byte(20) {
		group.Go(func() { must(file.Write([]byte{i, i})) })
	}
	group.Wait()
	contents := must(fsys.ReadFile("file"))
	for i := range byte(20) {
		want(t, bytes.Count(contents, []byte{i, i}), 1)
	}
}
