package daos

// #include <daos.h>
import "C"

import "context"

// Container is an open container.
type Container struct {
	attributes
	handle     *handle
	poh, coh   C.daos_handle_t
	name       string
	isWritable bool
}

// OpenContainer opens the container with this label or UUID.
func (p *Pool) OpenContainer(ctx context.Context, name string, mode Mode) (*Container, error) {
	container, err := call(ctx, func() (*Container, error) {
		flags, err := mode.flags(C.DAOS_COO_RW, C.DAOS_COO_RO, C.DAOS_COO_EX)
		if err != nil {
			return nil, err
		}
		var coh C.daos_handle_t
		if err := derError(C.daos_cont_open2(p.poh, cString(name), flags, &coh, nil, nil)); err != nil {
			return nil, err
		}
		h := newHandle(p.handle, func() error { return derError(C.daos_cont_close(coh, nil)) })
		return &Container{
			attributes: attributes{owner: h, cookie: coh},
			handle:     h,
			poh:        p.poh,
			coh:        coh,
			name:       name,
			isWritable: mode != ReadOnly,
		}, nil
	}, p.handle)
	return container, describe(err, "open container %q", name)
}

// Close closes the container, once the stores, arrays and file systems that were opened through c are closed.
func (c *Container) Close() error {
	return describe(c.handle.close(), "close container %q", c.name)
}

// ContainerInfo is the state of a container.
type ContainerInfo struct {
	UUID      string
	Handles   int // of all clients
	Snapshots int
}

// Query returns the state of the container.
func (c *Container) Query(ctx context.Context) (ContainerInfo, error) {
	result, err := call(ctx, func() (ContainerInfo, error) {
		var info C.daos_cont_info_t
		if err := derError(C.daos_cont_query(c.coh, &info, nil, nil)); err != nil {
			return ContainerInfo{}, err
		}
		return ContainerInfo{UUID: uuidString(info.ci_uuid), Handles: int(info.ci_nhandles), Snapshots: int(info.ci_nsnapshots)}, nil
	}, c.handle)
	return result, describe(err, "query container %q", c.name)
}
