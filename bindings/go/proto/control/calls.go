package control

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os/user"
	"strings"

	"daos/proto/mgmt"
)

const (
	labelProperty = 1
	// metadataShare is dmg's default, with which the tiers share their space.
	metadataShare = 0.06
	// Space, rebuild, and the enabled and disabled ranks.
	queryMask = 0b1111
)

// The results of the calls.
type (
	Member   = mgmt.SystemMember
	Pool     = mgmt.ListPoolsResp_Pool
	PoolInfo = mgmt.PoolQueryResp
)

// PoolOptions describes a new pool. Only Size is required.
type PoolOptions struct {
	// Size is in bytes, of all ranks together.
	Size uint64
	// Ranks defaults to all that have joined.
	Ranks []uint32
	// User and Group own the pool, and default to those of this process.
	User, Group string
	// ACL has entries such as "A::alice@:rw".
	ACL []string
}

// DestroyOptions permits what DestroyPool otherwise refuses.
type DestroyOptions struct {
	// Recursive destroys a pool that has containers.
	Recursive bool
	// Force evicts its clients.
	Force bool
}

// QuerySystem returns all ranks.
func (c *Client) QuerySystem(ctx context.Context) ([]*Member, error) {
	reply, err := call(ctx, c, mgmt.MgmtSvcClient.SystemQuery, &mgmt.SystemQueryReq{Sys: c.system})
	return reply.GetMembers(), err
}

// ListPools reads the system database, and contacts no pool.
func (c *Client) ListPools(ctx context.Context) ([]*Pool, error) {
	reply, err := call(ctx, c, mgmt.MgmtSvcClient.ListPools, &mgmt.ListPoolsReq{Sys: c.system})
	return reply.GetPools(), err
}

// QueryPool returns the space, ranks and rebuild of the pool with this label or UUID.
func (c *Client) QueryPool(ctx context.Context, id string) (*PoolInfo, error) {
	return call(ctx, c, mgmt.MgmtSvcClient.PoolQuery, &mgmt.PoolQueryReq{Sys: c.system, Id: id, QueryMask: queryMask})
}

// CreatePool returns the UUID of the new pool. All attempts carry that UUID, so a call never creates two.
func (c *Client) CreatePool(ctx context.Context, label string, options PoolOptions) (string, error) {
	if options.Size == 0 {
		return "", fmt.Errorf("control: pool %q needs PoolOptions.Size", label)
	}
	if err := options.completeOwner(); err != nil {
		return "", fmt.Errorf("control: pool %q needs PoolOptions.User and Group: %w", label, err)
	}
	request := &mgmt.PoolCreateReq{
		Sys:        c.system,
		Uuid:       newUUID(),
		User:       principal(options.User),
		UserGroup:  principal(options.Group),
		Acl:        options.ACL,
		Properties: []*mgmt.PoolProperty{{Number: labelProperty, Value: &mgmt.PoolProperty_Strval{Strval: label}}},
		TotalBytes: options.Size,
		TierRatio:  []float64{metadataShare, 1 - metadataShare},
		Ranks:      options.Ranks,
	}
	if _, err := call(ctx, c, mgmt.MgmtSvcClient.PoolCreate, request); err != nil {
		return "", err
	}
	return request.Uuid, nil
}

// DestroyPool takes a label or UUID. It resolves a label once, so a repeated attempt cannot destroy a later pool of that name.
func (c *Client) DestroyPool(ctx context.Context, id string, options DestroyOptions) error {
	pools, err := c.ListPools(ctx)
	if err != nil {
		return err
	}
	for _, pool := range pools {
		if id == "" || (pool.Label != id && !strings.EqualFold(pool.Uuid, id)) {
			continue
		}
		request := &mgmt.PoolDestroyReq{Sys: c.system, Id: pool.Uuid, Recursive: options.Recursive, Force: options.Force}
		if _, err = call(ctx, c, mgmt.MgmtSvcClient.PoolDestroy, request); errors.Is(err, ErrPoolNotFound) {
			return nil
		}
		return err
	}
	return fmt.Errorf("%w: %q", ErrPoolNotFound, id)
}

func (o *PoolOptions) completeOwner() error {
	if o.User != "" && o.Group != "" {
		return nil
	}
	self, err := user.Current()
	if err != nil {
		return err
	}
	if o.User == "" {
		o.User = self.Username
	}
	if o.Group == "" {
		group, err := user.LookupGroupId(self.Gid)
		if err != nil {
			return err
		}
		o.Group = group.Name
	}
	return nil
}

func principal(name string) string {
	if strings.Contains(name, "@") {
		return name
	}
	return name + "@"
}

// newUUID has version 4.
func newUUID() string {
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
