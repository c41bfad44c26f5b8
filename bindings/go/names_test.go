package daos_test

import (
	"fmt"
	"io/fs"
	"sync"
	"testing"

	"daos"
)

// tests/test/bindings/go.long.test.ts writes what this reads, and reads what it writes.
func TestNamesAreThoseOfTypeScript(t *testing.T) {
	c := closedLater(t, must(pool.OpenContainer(background, "home", daos.ReadWrite)))
	kv := closedLater(t, must(c.KV(background, "store of TypeScript", &daos.KVOptions{MustExist: true})))
	want(t, string(must(kv.Get(background, "größe"))), "42")
	array := closedLater(t, must(c.Array(background, "array of TypeScript", &daos.ArrayOptions{MustExist: true})))
	cell := make([]byte, array.CellSize())
	check(array.Read(background, cell, 1))
	want(t, string(cell), "efgh")

	check(closedLater(t, must(c.KV(background, "store of Go", nil))).Put(background, "größe", []byte("43")))
	array = closedLater(t, must(c.Array(background, "array of Go", &daos.ArrayOptions{CellSize: 4, Class: "S1"})))
	check(array.Write(background, []byte("ijklmnop"), 0))
}

func TestNamesAreListedCheckedAndDestroyed(t *testing.T) {
	c := newContainer(t)
	kv := newKV(t, c)
	check(kv.Put(background, "key", []byte("value")))
	check(must(c.Array(background, "cells", nil)).Close())
	wantError(t, errorOf(c.Array(background, "store", nil)), fs.ErrInvalid)
	wantError(t, errorOf(c.KV(background, "cells", nil)), fs.ErrInvalid)
	wantError(t, errorOf(c.Array(background, "cells", &daos.ArrayOptions{CellSize: 8})), fs.ErrInvalid)
	wantError(t, errorOf(c.KV(background, "new", &daos.KVOptions{Class: "none"})), fs.ErrInvalid)
	wantError(t, errorOf(c.KV(background, "new", &daos.KVOptions{MustExist: true})), fs.ErrNotExist)

	kinds := map[string]daos.Kind{}
	for object, err := range c.Objects(background) {
		kinds[object.Name] = must(object.Kind, err)
	}
	want(t, fmt.Sprint(kinds), "map[cells:array store:key-value store]")

	check(c.DestroyObject(background, "store"))
	wantError(t, c.DestroyObject(background, "store"), fs.ErrNotExist)
	wantError(t, errorOf(kv.Get(background, "key")), fs.ErrNotExist)
}

func TestClientsThatCreateANameAtOnceGetOneObject(t *testing.T) {
	c := newContainer(t)
	var group sync.WaitGroup
	for i := range 8 {
		group.Go(func() { check(newKV(t, c).Put(background, fmt.Sprint(i), []byte("value"))) })
	}
	group.Wait()
	count := 0
	for _, err := range newKV(t, c).Keys(background) {
		count += must(1, err)
	}
	want(t, count, 8)
}

func TestReadOnlyContainerRejectsChanges(t *testing.T) {
	label := newLabel(t)
	writer := closedLater(t, must(pool.OpenContainer(background, label, daos.ReadWrite)))
	check(newKV(t, writer).Put(background, "key", []byte("value")))
	c := closedLater(t, must(pool.OpenContainer(background, label, daos.ReadOnly)))
	kv := newKV(t, c)
	want(t, string(must(kv.Get(background, "key"))), "value")
	wantError(t, kv.Delete(background, "key"), fs.ErrPermission)
	wantError(t, c.DestroyObject(background, "store"), fs.ErrPermission)
	wantError(t, errorOf(c.KV(background, "new", nil)), fs.ErrNotExist)
	wantError(t, closedLater(t, must(c.Mount(background))).Mkdir("new", 0o755), fs.ErrPermission)
}
