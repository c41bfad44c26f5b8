package daos_test

import (
	"context"
	"io/fs"
	"math"
	"testing"

	"daos"
)

func TestArrayCountsCellsAndReadsHolesAsZeros(t *testing.T) {
	a := closedLater(t, must(newContainer(t).Array(background, "cells", &daos.ArrayOptions{CellSize: 2, ChunkSize: 3})))
	want(t, [2]int{a.CellSize(), a.ChunkSize()}, [2]int{2, 3})
	inBothContexts(t, func(t *testing.T, ctx context.Context) {
		check(a.Truncate(ctx, 0))
		check(a.Write(ctx, []byte("aabbccdd"), 1))
		check(a.Write(ctx, nil, 100))
		check(a.Punch(ctx, 2, 1))
		want(t, must(a.Len(ctx)), 5)
		cells := []byte("############")
		check(a.Read(ctx, cells, 0))
		want(t, string(cells), "\x00\x00aa\x00\x00ccdd\x00\x00")
		check(a.Truncate(ctx, 4))
		want(t, must(a.Len(ctx)), 4)
	})
	wantError(t, a.Write(background, []byte("odd"), 0), fs.ErrInvalid)
	wantError(t, a.Read(background, make([]byte, 2), -1), fs.ErrInvalid)
	wantError(t, a.Punch(background, math.MaxInt64, 1), fs.ErrInvalid)
	wantError(t, a.Truncate(background, -1), fs.ErrInvalid)
}
