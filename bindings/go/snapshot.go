package daos

// #include <daos.h>
import "C"

import (
	"context"
	"runtime"
)

// Epoch is a point in the history of a container. It identifies a snapshot.
type Epoch uint64

// CreateSnapshot takes a snapshot, which [Container.ViewSnapshot] and [Container.MountSnapshot] read.
func (c *Container) CreateSnapshot(ctx context.Context) (Epoch, error) {
	result, err := call(ctx, func() (Epoch, error) {
		var epoch C.daos_epoch_t
		rc := C.daos_cont_create_snap(c.coh, &epoch, nil, nil)
		return Epoch(epoch), derError(rc)
	}, c.handle)
	return result, describe(err, "create a snapshot of container %q", c.name)
}

// Snapshots lists the snapshots, oldest first.
func (c *Container) Snapshots(ctx context.Context) ([]Epoch, error) {
	epochs, err := call(ctx, func() ([]Epoch, error) {
		return sized(64, func(buffer []Epoch) (int, error) {
			var anchor C.daos_anchor_t
			count := C.int(len(buffer))
			rc := C.daos_cont_list_snap(c.coh, &count, (*C.daos_epoch_t)(&buffer[0]), nil, &anchor, nil)
			return int(count), derError(rc)
		})
	}, c.handle)
	return epochs, describe(err, "list the snapshots of container %q", c.name)
}

// DestroySnapshot destroys a snapshot.
func (c *Container) DestroySnapshot(ctx context.Context, epoch Epoch) error {
	only := C.daos_epoch_range_t{epr_lo: C.daos_epoch_t(epoch), epr_hi: C.daos_epoch_t(epoch)}
	err := do(ctx, func() error { return derError(C.daos_cont_destroy_snap(c.coh, only, nil)) }, c.handle)
	return describe(err, "destroy snapshot %#x of container %q", epoch, c.name)
}

// Snapshot is a snapshot with its name, which is empty if it has none.
type Snapshot struct {
	Epoch Epoch
	Name  string
}

// CreateNamedSnapshot takes a snapshot with a name of 1 to 127 bytes. It fails with [fs.ErrExist] if the name is taken.
func (c *Container) CreateNamedSnapshot(ctx context.Context, name string) (Epoch, error) {
	result, err := call(ctx, func() (Epoch, error) {
		var epoch C.daos_epoch_t
		// The library would take a snapshot without a name.
		text := cString(name)
		if text == nil || name == "" {
			return 0, derError(-C.DER_INVAL)
		}
		rc := C.daos_cont_create_snap(c.coh, &epoch, text, nil)
		return Epoch(epoch), derError(rc)
	}, c.handle)
	return result, describe(err, "create snapshot %q of container %q", name, c.name)
}

// NamedSnapshots lists all snapshots with their names, oldest first.
func (c *Container) NamedSnapshots(ctx context.Context) ([]Snapshot, error) {
	snapshots, err := call(ctx, func() ([]Snapshot, error) { return sized(64, c.readSnapshots) }, c.handle)
	return snapshots, describe(err, "list the snapshots of container %q", c.name)
}

// FindSnapshot returns the epoch of a named snapshot. It fails with [fs.ErrNotExist] if there is none.
func (c *Container) FindSnapshot(ctx context.Context, name string) (Epoch, error) {
	snapshots, err := c.NamedSnapshots(ctx)
	if err != nil {
		return 0, err
	}
	for _, snapshot := range snapshots {
		if name != "" && snapshot.Name == name {
			return snapshot.Epoch, nil
		}
	}
	return 0, describe(errNotExist, "find snapshot %q of container %q", name, c.name)
}

func (c *Container) readSnapshots(into []Snapshot) (int, error) {
	epochs := make([]C.daos_epoch_t, len(into))
	texts := make([][C.DAOS_SNAPSHOT_MAX_LEN]C.char, len(into))
	var pinner runtime.Pinner
	pinner.Pin(&texts[0])
	defer pinner.Unpin()
	names := make([]*C.char, len(into))
	for i := range names {
		names[i] = &texts[i][0]
	}
	var anchor C.daos_anchor_t
	count := C.int(len(into))
	rc := C.daos_cont_list_snap(c.coh, &count, &epochs[0], &names[0], &anchor, nil)
	for i := range into {
		into[i] = Snapshot{Epoch: Epoch(epochs[i]), Name: C.GoString(names[i])}
	}
	return int(count), derError(rc)
}
