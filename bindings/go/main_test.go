package daos_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"daos"
)

var (
	background = context.Background()
	poolName   = os.Getenv("DAOS_TEST_POOL")
	pool       *daos.Pool
	labels     atomic.Int32
)

func TestMain(m *testing.M) {
	if poolName == "" {
		fmt.Fprintln(os.Stderr, `these tests need a system of their own: run "npx jest bindings/go"`)
		os.Exit(1)
	}
	pool = must(daos.Connect(background, poolName, nil))
	m.Run()
}

// must is for the steps that lead up to what a test checks.
func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func errorOf[T any](_ T, err error) error { return err }

func wantError(t *testing.T, err, target error) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Errorf("got error %v, want %v", err, target)
	}
}

func want[T comparable](t *testing.T, got, wanted T) {
	t.Helper()
	if got != wanted {
		t.Errorf("got %.200s, want %.200s", fmt.Sprint(got), fmt.Sprint(wanted))
	}
}

// waitFor relies on the timeout of go test.
func waitFor(condition func() bool) {
	for !condition() {
		time.Sleep(time.Millisecond)
	}
}

func closedLater[T io.Closer](t *testing.T, closer T) T {
	t.Cleanup(func() { closer.Close() })
	return closer
}

// newLabel creates a POSIX container. At the end of the test, all its handles must have been released.
func newLabel(t *testing.T) string {
	label := fmt.Sprintf("go-%d-%d", os.Getpid(), labels.Add(1))
	check(pool.CreateContainer(background, label, &daos.ContainerOptions{POSIX: true}))
	t.Cleanup(func() {
		// An abandoned call releases its handles in the background.
		deadline := time.Now().Add(30 * time.Second)
		var err error
		waitFor(func() bool {
			err = pool.DestroyContainer(background, label, false)
			return !errors.Is(err, daos.ErrBusy) || time.Now().After(deadline)
		})
		want(t, err, nil)
	})
	return label
}

func newContainer(t *testing.T) *daos.Container {
	return closedLater(t, must(pool.OpenContainer(background, newLabel(t), daos.ReadWrite)))
}

func newKV(t *testing.T, c *daos.Container) *daos.KV {
	return closedLater(t, must(c.KV(background, "store", nil)))
}

func newFS(t *testing.T) *daos.FS {
	return closedLater(t, must(newContainer(t).Mount(background)))
}

// pattern has no period that divides a chunk.
func pattern(size int) []byte {
	data := make([]byte, size)
	for i := range data {
		data[i] = byte(i % 251)
	}
	return data
}

// inBothContexts covers both paths of a call: in the caller's goroutine, and in one of its own with private buffers.
func inBothContexts(t *testing.T, test func(*testing.T, context.Context)) {
	t.Run("background", func(t *testing.T) { test(t, background) })
	t.Run("cancelable", func(t *testing.T) { test(t, t.Context()) })
}
