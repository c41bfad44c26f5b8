package daos_test

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"daos"
)

// whileEngineIsStopped returns once the calls that were abandoned meanwhile have ended.
func whileEngineIsStopped(steps func()) {
	pid := must(strconv.Atoi(os.Getenv("DAOS_TEST_ENGINE_PID")))
	check(syscall.Kill(pid, syscall.SIGSTOP))
	defer waitFor(func() bool { return daos.CallsInFlight() == 0 })
	defer syscall.Kill(pid, syscall.SIGCONT)
	waitFor(func() bool {
		return bytes.Contains(must(os.ReadFile("/proc/"+strconv.Itoa(pid)+"/status")), []byte("(stopped)"))
	})
	steps()
}

// abandon cancels an operation once it is in flight.
func abandon(t *testing.T, operation func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithCancel(background)
	before := daos.CallsInFlight()
	go func() {
		waitFor(func() bool { return daos.CallsInFlight() > before })
		cancel()
	}()
	wantError(t, operation(ctx), context.Canceled)
}

func TestCanceledCallsReturnAndLeaveTheirBuffersAlone(t *testing.T) {
	c := newContainer(t)
	fsys, kv := closedLater(t, must(c.Mount(background))), newKV(t, c)
	array := closedLater(t, must(c.Array(background, "cells", nil)))
	file := closedLater(t, must(fsys.Create("file")))
	must(file.WriteAt([]byte("stored"), 0))
	check(array.Write(background, []byte("stored"), 0))
	// The library copies a write that is larger than its shared memory only as earlier parts complete.
	read, written := make([]byte, 6), bytes.Repeat([]byte("w"), 129<<20)

	whileEngineIsStopped(func() {
		abandon(t, func(ctx context.Context) error { return errorOf(file.WithContext(ctx).Read(read)) })
		abandon(t, func(ctx context.Context) error { return array.Read(ctx, read, 0) })
		abandon(t, func(ctx context.Context) error { return errorOf(kv.Get(ctx, "key")) })
		abandon(t, func(ctx context.Context) error { return errorOf(file.WithContext(ctx).WriteAt(written, 100)) })
		copy(read, "reused")
		clear(written)
		check(array.Close()) // does not wait for the abandoned call
	})
	want(t, string(read), "reused")
	want(t, must(file.Seek(0, io.SeekCurrent)), 0)
	must(file.ReadAt(read, 100+129<<20-6))
	want(t, string(read), "wwwwww")
}

func TestAbandonedHandlesAreReleased(t *testing.T) {
	label := newLabel(t)
	c := closedLater(t, must(pool.OpenContainer(background, label, daos.ReadWrite)))
	fsys := must(c.Mount(background))
	whileEngineIsStopped(func() {
		abandon(t, func(ctx context.Context) error { return errorOf(fsys.WithContext(ctx).Create("file")) })
		abandon(t, func(ctx context.Context) error { return errorOf(pool.OpenContainer(ctx, label, daos.ReadOnly)) })
		check(fsys.Close())
		check(c.Close())
	})
	probe := closedLater(t, must(pool.OpenContainer(background, label, daos.ReadOnly)))
	waitFor(func() bool { return must(probe.Query(background)).Handles == 1 })
}

func TestCallsBeyondTheLimitWaitAndCanBeCanceled(t *testing.T) {
	kv := newKV(t, newContainer(t))
	whileEngineIsStopped(func() {
		ctx, cancel := context.WithCancel(background)
		var group sync.WaitGroup
		for range 20_000 {
			group.Go(func() { wantError(t, errorOf(kv.Get(ctx, "key")), context.Canceled) })
		}
		waitFor(func() bool { return daos.CallsInFlight() == daos.CallsMax })
		cancel()
		group.Wait()
	})
	wantError(t, errorOf(kv.Get(background, "key")), fs.ErrNotExist)
}

func TestEndedContextStartsNothing(t *testing.T) {
	c := newContainer(t)
	kv := newKV(t, c)
	ctx, cancel := context.WithCancel(background)
	err := c.Update(ctx, func(tx *daos.Tx) error {
		defer cancel()
		return kv.In(tx).Put(ctx, "key", []byte("value"))
	})
	wantError(t, err, context.Canceled)
	wantError(t, kv.Put(ctx, "key", []byte("value")), context.Canceled)
	wantError(t, errorOf(kv.Get(background, "key")), fs.ErrNotExist)
}
