package daos_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"daos"
)

func TestPoolReportsItsStateAndContainers(t *testing.T) {
	info := must(pool.Query(background))
	if info.Targets == 0 || info.FreeBytes == 0 || info.FreeBytes > info.TotalBytes || info.IsRebuilding {
		t.Errorf("implausible state %+v", info)
	}
	byUUID := closedLater(t, must(daos.Connect(background, info.UUID, &daos.ConnectOptions{Mode: daos.ReadOnly})))
	label := newLabel(t)
	c := closedLater(t, must(byUUID.OpenContainer(background, label, daos.ReadOnly)))
	id := daos.ContainerID{UUID: must(c.Query(background)).UUID, Label: label}
	want(t, slices.Contains(must(byUUID.Containers(background)), id), true)
}

func TestErrorsMatchTheirCodeErrnoAndFSError(t *testing.T) {
	_, err := daos.Connect(background, "missing", nil)
	wantError(t, err, fs.ErrNotExist)
	wantError(t, err, syscall.ENOENT)
	want(t, strings.HasPrefix(err.Error(), `daos: connect to pool "missing": DER_NONEXIST(-1005)`), true)
	wantError(t, errorOf(daos.Connect(background, poolName+"\x00x", nil)), fs.ErrInvalid)
	wantError(t, errorOf(daos.Connect(background, poolName, &daos.ConnectOptions{Mode: 3})), fs.ErrInvalid)

	label := newLabel(t)
	closedLater(t, must(pool.OpenContainer(background, label, daos.ReadWrite)))
	wantError(t, pool.CreateContainer(background, label, nil), fs.ErrExist)
	wantError(t, pool.CreateContainer(background, label, &daos.ContainerOptions{POSIX: true}), fs.ErrExist)
	wantError(t, pool.CreateContainer(background, "other", &daos.ContainerOptions{Properties: "color:red"}), fs.ErrInvalid)
	wantError(t, pool.DestroyContainer(background, label, false), daos.ErrBusy)
	wantError(t, errorOf(pool.OpenContainer(background, label, daos.Exclusive)), daos.ErrBusy)
	wantError(t, errorOf(pool.OpenContainer(background, "missing", daos.ReadOnly)), fs.ErrNotExist)
}

// tests/test/bindings/go.long.test.ts checks the properties.
func TestContainersAreCreatedWithATypeAndProperties(t *testing.T) {
	check(pool.CreateContainer(background, "posix", &daos.ContainerOptions{POSIX: true, Properties: "cksum:sha256"}))
	check(pool.CreateContainer(background, "plain", &daos.ContainerOptions{Properties: "cksum:sha256"}))
	c := closedLater(t, must(pool.OpenContainer(background, "plain", daos.ReadWrite)))
	wantError(t, errorOf(c.Mount(background)), syscall.EINVAL)
}

func TestForceDestroysAnOpenContainer(t *testing.T) {
	check(pool.CreateContainer(background, "doomed", nil))
	closedLater(t, must(pool.OpenContainer(background, "doomed", daos.ReadWrite)))
	check(pool.DestroyContainer(background, "doomed", true))
	wantError(t, errorOf(pool.OpenContainer(background, "doomed", daos.ReadOnly)), fs.ErrNotExist)
}

func TestAttributes(t *testing.T) {
	c := newContainer(t)
	large := pattern(50_000)
	check(c.SetAttribute(background, "large", large))
	check(c.SetAttribute(background, "small", []byte("1")))
	want(t, string(must(c.Attribute(background, "large"))), string(large))
	want(t, fmt.Sprint(slices.Sorted(slices.Values(must(c.AttributeNames(background))))), "[large small]")
	check(c.DeleteAttribute(background, "small"))
	wantError(t, errorOf(c.Attribute(background, "small")), fs.ErrNotExist)
	wantError(t, c.SetAttribute(background, "large\x00", []byte("1")), fs.ErrInvalid)

	check(pool.SetAttribute(background, "owner", []byte("go")))
	want(t, string(must(pool.Attribute(background, "owner"))), "go")
	check(pool.DeleteAttribute(background, "owner"))
	want(t, len(must(pool.AttributeNames(background))), 0)
}

func TestHandlesCloseInAnyOrder(t *testing.T) {
	label := newLabel(t)
	p := must(daos.Connect(background, poolName, nil))
	c := must(p.OpenContainer(background, label, daos.ReadWrite))
	fsys := must(c.Mount(background))
	file := must(fsys.Create("file"))
	check(p.Close())
	check(c.Close())
	check(fsys.Close())
	wantError(t, c.Close(), fs.ErrClosed)
	wantError(t, errorOf(p.Query(background)), fs.ErrClosed)
	wantError(t, errorOf(fsys.Stat("file")), fs.ErrClosed)
	want(t, must(file.WriteString("still open")), 10)
	wantError(t, pool.DestroyContainer(background, label, false), daos.ErrBusy)
	check(file.Close())
	wantError(t, errorOf(file.Seek(0, 0)), fs.ErrClosed)
}

func TestReconnectingReplacesADeadBridge(t *testing.T) {
	node := filepath.Join(t.TempDir(), "node")
	check(os.WriteFile(node, []byte("#!/bin/sh\necho $$ > \"$0.pid\"\nexec node \"$@\"\n"), 0o755))
	t.Setenv("DAOS_NODE", node)
	check(pool.Close())
	pool = must(daos.Connect(background, poolName, nil))

	pid := must(strconv.Atoi(strings.TrimSpace(string(must(os.ReadFile(node + ".pid"))))))
	check(syscall.Kill(pid, syscall.SIGKILL))
	wantError(t, errorOf(pool.Query(background)), daos.ErrUnreachable)
	wantError(t, pool.Close(), daos.ErrUnreachable)

	pool = must(daos.Connect(background, poolName, nil))
	want(t, errorOf(pool.Query(background)), nil)
}
