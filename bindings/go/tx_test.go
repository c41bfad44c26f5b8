package daos_test

import (
	"errors"
	"io/fs"
	"testing"

	"daos"
)

func TestUpdateRunsAgainAfterAConflict(t *testing.T) {
	c := newContainer(t)
	kv := newKV(t, c)
	check(kv.Put(background, "log", []byte("a")))
	attempts := 0
	check(c.Update(t.Context(), func(tx *daos.Tx) error {
		value := must(kv.In(tx).Get(background, "log"))
		if attempts++; attempts == 1 {
			check(kv.Put(background, "log", []byte("b")))
		}
		return kv.In(tx).Put(background, "log", append(value, 'c'))
	}))
	want(t, attempts, 2)
	want(t, string(must(kv.Get(background, "log"))), "bc")
}

func TestUpdateCommitsAllOrNothing(t *testing.T) {
	c := newContainer(t)
	kv, array := newKV(t, c), closedLater(t, must(c.Array(background, "cells", nil)))
	var ended *daos.Tx
	update := func(result func() error) error {
		return c.Update(background, func(tx *daos.Tx) error {
			ended = tx
			check(kv.In(tx).Put(background, "key", []byte("value")))
			check(array.In(tx).Write(background, []byte("abc"), 0))
			return result()
		})
	}
	failure := errors.New("failure")
	want(t, update(func() error { return failure }), failure)
	func() {
		defer func() { want(t, recover(), any(failure)) }()
		update(func() error { panic(failure) })
	}()
	wantError(t, errorOf(kv.Get(background, "key")), fs.ErrNotExist)
	want(t, must(array.Len(background)), 0)

	check(update(func() error { return nil }))
	want(t, string(must(kv.Get(background, "key"))), "value")
	want(t, must(array.Len(background)), 3)
	wantError(t, kv.In(ended).Delete(background, "key"), fs.ErrClosed)
	wantError(t, c.View(background, func(tx *daos.Tx) error { return kv.In(tx).Delete(background, "key") }), fs.ErrPermission)
	wantError(t, newContainer(t).Update(background, func(tx *daos.Tx) error { return kv.In(tx).Delete(background, "key") }), fs.ErrInvalid)
}

func TestSnapshotKeepsStoresAndFiles(t *testing.T) {
	c := newContainer(t)
	kv, fsys := newKV(t, c), closedLater(t, must(c.Mount(background)))
	write := func(text string) {
		check(kv.Put(background, "key", []byte(text)))
		check(fsys.WriteFile("file", []byte(text), 0o644))
	}
	write("old")
	epoch := must(c.CreateSnapshot(background))
	write("new")
	want(t, must(c.Snapshots(background))[0], epoch)

	var value []byte
	read := func(tx *daos.Tx) (err error) {
		value, err = kv.In(tx).Get(background, "key")
		return err
	}
	check(c.ViewSnapshot(background, epoch, read))
	want(t, string(value), "old")
	old := must(c.MountSnapshot(background, epoch))
	want(t, string(must(old.ReadFile("file"))), "old")
	check(old.Close())

	named := must(c.CreateNamedSnapshot(background, "monday"))
	want(t, must(c.FindSnapshot(background, "monday")), named)
	want(t, must(c.NamedSnapshots(background))[0], daos.Snapshot{Epoch: epoch})
	wantError(t, errorOf(c.CreateNamedSnapshot(background, "monday")), fs.ErrExist)
	wantError(t, errorOf(c.FindSnapshot(background, "")), fs.ErrNotExist)
	check(c.DestroySnapshot(background, named))

	check(c.DestroySnapshot(background, epoch))
	wantError(t, c.ViewSnapshot(background, epoch, read), fs.ErrNotExist)
	wantError(t, errorOf(c.MountSnapshot(background, epoch)), fs.ErrNotExist)
}
