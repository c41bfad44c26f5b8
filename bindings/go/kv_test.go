package daos_test

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"daos"
)

func TestKVStoresValuesOfAnySize(t *testing.T) {
	kv := newKV(t, newContainer(t))
	inBothContexts(t, func(t *testing.T, ctx context.Context) {
		for _, size := range []int{0, 1, 16 << 10, 16<<10 + 1, 2 << 20} {
			check(kv.Put(ctx, "key", pattern(size)))
			want(t, string(must(kv.Get(ctx, "key"))), string(pattern(size)))
		}
		wantError(t, kv.Insert(ctx, "key", nil), fs.ErrExist)
		check(kv.Delete(ctx, "key"))
		check(kv.Delete(ctx, "key"))
		wantError(t, errorOf(kv.Get(ctx, "key")), fs.ErrNotExist)
		check(kv.Insert(ctx, "key", nil))
		want(t, len(must(kv.Get(ctx, "key"))), 0)
	})
}

func TestKVRejectsWhatItCannotStore(t *testing.T) {
	kv := newKV(t, newContainer(t))
	check(kv.Put(background, "a", []byte("kept")))
	for _, key := range []string{"", "a\x00b"} {
		wantError(t, kv.Put(background, key, []byte("lost")), fs.ErrInvalid)
		wantError(t, kv.Delete(background, key), fs.ErrInvalid)
	}
	wantError(t, kv.Put(background, strings.Repeat("k", 8193), nil), daos.ErrKeyTooBig)
	wantError(t, kv.Put(background, "a", make([]byte, 64<<20+1)), daos.ErrOverflow)
	want(t, string(must(kv.Get(background, "a"))), "kept")
}

func TestKVListsKeysOverSeveralPages(t *testing.T) {
	c := newContainer(t)
	kv := newKV(t, c)
	keys := []string{"\xff is not UTF-8"}
	for i := range 300 {
		keys = append(keys, fmt.Sprint(i))
	}
	for i := range 10 {
		keys = append(keys, strings.Repeat(fmt.Sprint(i), 8192))
	}
	check(c.Update(background, func(tx *daos.Tx) error {
		for _, key := range keys {
			check(kv.In(tx).Put(background, key, []byte("value")))
		}
		return nil
	}))
	var listed []string
	for key, err := range kv.Keys(background) {
		listed = append(listed, must(key, err))
	}
	slices.Sort(keys)
	slices.Sort(listed)
	want(t, slices.Equal(listed, keys), true)

	for range kv.Keys(background) {
		break // the iterator would panic if it went on
	}
	check(kv.Close())
	var errs []error
	for _, err := range kv.Keys(background) {
		errs = append(errs, err)
	}
	want(t, len(errs), 1)
	wantError(t, errs[0], fs.ErrClosed)
}
