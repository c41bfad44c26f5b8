package daos

// #include <daos_fs.h>
import "C"

import (
	"context"
	"fmt"
	"strings"
	"unsafe"
)

// Mode is the access that a pool or container handle has.
type Mode int

const (
	ReadWrite Mode = iota
	ReadOnly
	Exclusive // as ReadWrite; fails with [ErrBusy] unless it is the only handle
)

// flags selects the one of three C flags that stands for the mode.
func (m Mode) flags(readWrite, readOnly, exclusive C.uint) (C.uint, error) {
	if m < ReadWrite || m > Exclusive {
		return 0, invalid("mode %d is none of ReadWrite, ReadOnly and Exclusive", m)
	}
	return [...]C.uint{readWrite, readOnly, exclusive}[m], nil
}

// ConnectOptions are the options of [Connect].
type ConnectOptions struct {
	System string // default: the system of the agent
	Mode   Mode
}

// Pool is a connection to a pool.
type Pool struct {
	attributes
	handle *handle
	poh    C.daos_handle_t
	name   string
}

// Connect connects to the pool with this label or UUID. The options may be nil.
func Connect(ctx context.Context, name string, options *ConnectOptions) (*Pool, error) {
	o := orDefault(options)
	pool, err := call(ctx, func() (*Pool, error) {
		flags, err := o.Mode.flags(C.DAOS_PC_RW, C.DAOS_PC_RO, C.DAOS_PC_EX)
		if err != nil {
			return nil, err
		}
		if strings.ContainsRune(o.System, 0) {
			return nil, invalid("the system name %q contains a zero byte", o.System)
		}
		// Each connection holds one daos_init, so closing all and connecting again replaces a dead bridge process.
		if err := derError(C.daos_init()); err != nil {
			return nil, err
		}
		var poh C.daos_handle_t
		if err := derError(C.daos_pool_connect2(cString(name), cString(o.System), flags, &poh, nil, nil)); err != nil {
			C.daos_fini()
			return nil, err
		}
		h := newHandle(nil, func() error {
			defer C.daos_fini()
			return derError(C.daos_pool_disconnect(poh, nil))
		})
		return &Pool{attributes: attributes{owner: h, cookie: poh, isPool: true}, handle: h, poh: poh, name: name}, nil
	})
	return pool, describe(err, "connect to pool %q", name)
}

// Close disconnects, once the containers that were opened through p are closed.
func (p *Pool) Close() error {
	return describe(p.handle.close(), "disconnect from pool %q", p.name)
}

// PoolInfo is the state of a pool. Space is summed over the tiers, and includes what redundancy takes.
type PoolInfo struct {
	UUID            string
	Targets         int
	DisabledTargets int
	TotalBytes      uint64
	FreeBytes       uint64
	IsRebuilding    bool
}

// Query returns the state of the pool.
func (p *Pool) Query(ctx context.Context) (PoolInfo, error) {
	result, err := call(ctx, func() (PoolInfo, error) {
		info := C.daos_pool_info_t{pi_bits: C.DPI_SPACE | C.DPI_REBUILD_STATUS}
		if err := derError(C.daos_pool_query(p.poh, nil, &info, nil, nil)); err != nil {
			return PoolInfo{}, err
		}
		space := info.pi_space.ps_space
		// rs_state is in an anonymous union.
		rebuildState := *(*C.int32_t)(unsafe.Pointer(&info.pi_rebuild_st.anon0))
		return PoolInfo{
			UUID:            uuidString(info.pi_uuid),
			Targets:         int(info.pi_ntargets),
			DisabledTargets: int(info.pi_ndisabled),
			TotalBytes:      uint64(space.s_total[C.DAOS_MEDIA_SCM] + space.s_total[C.DAOS_MEDIA_NVME]),
			FreeBytes:       uint64(space.s_free[C.DAOS_MEDIA_SCM] + space.s_free[C.DAOS_MEDIA_NVME]),
			IsRebuilding:    rebuildState == C.DRS_IN_PROGRESS,
		}, nil
	}, p.handle)
	return result, describe(err, "query pool %q", p.name)
}

// ContainerID identifies a container.
type ContainerID struct {
	UUID  string
	Label string
}

// Containers lists the containers of the pool.
func (p *Pool) Containers(ctx context.Context) ([]ContainerID, error) {
	ids, err := call(ctx, func() ([]ContainerID, error) {
		found, err := sized(64, func(buffer []C.struct_daos_pool_cont_info) (int, error) {
			count := C.daos_size_t(len(buffer))
			if rc := C.daos_pool_list_cont(p.poh, &count, &buffer[0], nil); rc != -C.DER_TRUNC {
				return int(count), derError(rc)
			}
			return int(count), nil
		})
		var ids []ContainerID
		for i := range found {
			ids = append(ids, ContainerID{UUID: uuidString(found[i].pci_uuid), Label: C.GoString(&found[i].pci_label[0])})
		}
		return ids, err
	}, p.handle)
	return ids, describe(err, "list the containers of pool %q", p.name)
}

// ContainerOptions are the options of [Pool.CreateContainer].
type ContainerOptions struct {
	POSIX      bool   // the container has a file system
	Properties string // such as "rd_fac:1,cksum:crc32"
}

// CreateContainer creates a container. It fails with [fs.ErrExist] if the label is taken. The options may be nil.
func (p *Pool) CreateContainer(ctx context.Context, label string, options *ContainerOptions) error {
	o := orDefault(options)
	err := do(ctx, func() error {
		var props *C.daos_prop_t
		if o.Properties != "" {
			if err := derError(C.daos_prop_from_str(cString(o.Properties), C.daos_size_t(len(o.Properties)), &props)); err != nil {
				return fmt.Errorf("properties %q: %w", o.Properties, err)
			}
			defer C.daos_prop_free(props)
		}
		if o.POSIX {
			return errnoError(C.dfs_cont_create_with_label(p.poh, cString(label), &C.dfs_attr_t{da_props: props}, nil, nil, nil))
		}
		return derError(C.daos_cont_create_with_label(p.poh, cString(label), props, nil, nil))
	}, p.handle)
	return describe(err, "create container %q", label)
}

// DestroyContainer destroys the container with this label or UUID. While it is open, that fails with [ErrBusy], unless
// force evicts its handles.
func (p *Pool) DestroyContainer(ctx context.Context, name string, force bool) error {
	var cForce C.int
	if force {
		cForce = 1
	}
	err := do(ctx, func() error { return derError(C.daos_cont_destroy2(p.poh, cString(name), cForce, nil)) }, p.handle)
	return describe(err, "destroy container %q", name)
}

func uuidString(id C.uuid_t) string {
	b := C.GoBytes(unsafe.Pointer(&id), C.int(len(id)))
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// orDefault copies options, which abandoned work must not share with the caller.
func orDefault[T any](options *T) (copied T) {
	if options != nil {
		copied = *options
	}
	return copied
}
