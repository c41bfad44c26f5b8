// Package control administers a DAOS system, as dmg does. It needs neither cgo nor protoc.
package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"

	"daos/proto/mgmt"
)

const (
	// apiVersion must have the major and minor version of the servers.
	apiVersion     = "2.9.100"
	defaultPort    = "10001"
	defaultTimeout = 10 * time.Minute
	// A server that is silent for this long is passed over.
	silence    = 10 * time.Second
	firstPause = 100 * time.Millisecond
	lastPause  = 2 * time.Second
)

// Config says how to reach a system.
type Config struct {
	// Hosts are any of its servers, as HOST or HOST:PORT. The default port is 10001.
	Hosts []string
	// System defaults to "daos_server".
	System string
	// CertDir has daosCA.crt, admin.crt and admin.key. It defaults to /etc/daos/certs.
	CertDir string
	// Insecure connects without TLS, to servers that have allow_insecure.
	Insecure bool
}

// Client is safe for concurrent use. Each call opens its own connections, so there is nothing to close.
type Client struct {
	system   string
	security grpc.DialOption

	mutex sync.Mutex
	// hosts are the configured servers and the replicas that they have named. The last one to respond is first.
	hosts []string
}

// New reads the certificates. It contacts no server.
func New(config Config) (*Client, error) {
	client := &Client{system: cmp.Or(config.System, "daos_server"), security: grpc.WithInsecure(), hosts: addresses(config.Hosts)}
	if len(client.hosts) == 0 {
		return nil, errors.New("control: Config.Hosts must name a server")
	}
	if !config.Insecure {
		admin, err := adminTLS(cmp.Or(config.CertDir, "/etc/daos/certs"))
		if err != nil {
			return nil, fmt.Errorf("control: read the certificates of Config.CertDir: %w", err)
		}
		client.security = grpc.WithTransportCredentials(credentials.NewTLS(admin))
	}
	return client, nil
}

// method is a method expression of mgmt.MgmtSvcClient.
type method[Request, Reply any] = func(mgmt.MgmtSvcClient, context.Context, Request, ...grpc.CallOption) (Reply, error)

// call repeats an idempotent request until the leader has decided it, no server can be reached, or the context ends.
func call[Request, Reply any](ctx context.Context, c *Client, m method[Request, Reply], request Request) (reply Reply, err error) {
	if _, isBounded := ctx.Deadline(); !isBounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultTimeout)
		defer cancel()
	}
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		hosts, err := c.findLeader(ctx)
		if err != nil {
			return reply, err
		}
		for _, host := range hosts {
			if reply, err = send(ctx, c, host, m, request); !isTransient(err) {
				return reply, err
			}
		}
		select {
		case <-ctx.Done():
			return reply, fmt.Errorf("%w after: %w", ctx.Err(), err)
		case <-time.After(pause):
		}
	}
}

// findLeader returns the servers to try, in order. The leader's own address may be unreachable, as behind a forwarded port.
func (c *Client) findLeader(ctx context.Context) ([]string, error) {
	c.mutex.Lock()
	known := c.hosts
	c.mutex.Unlock()
	failures := []error{ErrUnreachable}
	for _, host := range known {
		probe, cancel := context.WithTimeout(ctx, silence)
		reply, err := send(probe, c, host, mgmt.MgmtSvcClient.LeaderQuery, &mgmt.LeaderQueryReq{Sys: c.system})
		cancel()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		// A server that refuses the query is reachable, and gives its reason again for the request.
		if refusal := (*Error)(nil); err == nil || errors.As(err, &refusal) {
			c.mutex.Lock()
			c.hosts = addresses([]string{host}, reply.GetReplicas(), known)
			c.mutex.Unlock()
			return addresses([]string{reply.GetCurrentLeader(), host}, reply.GetReplicas()), nil
		}
		failures = append(failures, fmt.Errorf("%s: %w", host, err))
	}
	return nil, errors.Join(failures...)
}

func send[Request, Reply any](ctx context.Context, c *Client, host string, m method[Request, Reply], request Request) (reply Reply, err error) {
	pings := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: silence, Timeout: silence})
	connection, err := grpc.Dial(host, c.security, pings, grpc.WithNoProxy())
	if err != nil {
		return reply, err
	}
	defer connection.Close()
	ctx = metadata.AppendToOutgoingContext(ctx, "x-daos-component", "admin", "x-daos-version", apiVersion)
	if reply, err = m(mgmt.NewMgmtSvcClient(connection), ctx, request); err != nil {
		return reply, decodeError(err)
	}
	if result, ok := any(reply).(interface{ GetStatus() int32 }); ok && result.GetStatus() != 0 {
		return reply, &Error{Status: int(result.GetStatus()), Message: fmt.Sprintf("DER code %d", result.GetStatus())}
	}
	return reply, nil
}

// addresses returns the distinct hosts of the lists, with ports.
func addresses(lists ...[]string) (distinct []string) {
	for _, host := range slices.Concat(lists...) {
		if host == "" {
			continue
		}
		if _, _, err := net.SplitHostPort(host); err != nil {
			host = net.JoinHostPort(strings.Trim(host, "[]"), defaultPort)
		}
		if !slices.Contains(distinct, host) {
			distinct = append(distinct, host)
		}
	}
	return distinct
}
