package control

import (
	"context"
	"errors"
	"os"
	"testing"
)

// tests/test/bindings/go_control.long.test.ts runs these on three servers, with the address of one that does not lead.
func connect(t *testing.T) *Client {
	client, err := New(Config{Hosts: []string{os.Getenv("DAOS_TEST_HOST")}, CertDir: os.Getenv("DAOS_TEST_CERTS")})
	if err != nil {
		t.Fatal(err, `; run "npx jest bindings/go_control"`)
	}
	return client
}

func TestPoolLifeCycle(t *testing.T) {
	client, ctx := connect(t), t.Context()
	members, err := client.QuerySystem(ctx)
	if err != nil || len(members) != 3 {
		t.Fatal(members, err)
	}
	options := PoolOptions{Size: 1 << 30}
	for _, member := range members {
		if member.Addr == os.Getenv("DAOS_TEST_HOST") {
			options.Ranks = append(options.Ranks, member.Rank)
		}
	}
	uuid, err := client.CreatePool(ctx, "work", options)
	if err != nil {
		t.Fatal(err)
	}
	var refusal *Error
	if _, err := client.CreatePool(ctx, "work", options); !errors.As(err, &refusal) || refusal.Fault == 0 || refusal.Resolution == "" {
		t.Error("a label that is taken:", err)
	}
	if info, err := client.QueryPool(ctx, "work"); err != nil || info.Uuid != uuid || info.TotalEngines != 1 || info.TierStats[1].Free == 0 {
		t.Error(info, err)
	}
	if pools, err := client.ListPools(ctx); err != nil || len(pools) != 2 {
		t.Error(pools, err)
	}
	if err := client.DestroyPool(ctx, "work", DestroyOptions{}); err != nil {
		t.Error(err)
	}
	if _, err := client.QueryPool(ctx, uuid); !errors.Is(err, ErrPoolNotFound) {
		t.Error("a destroyed pool:", err)
	}
}

func TestRefusals(t *testing.T) {
	client, ctx := connect(t), t.Context()
	if err := client.DestroyPool(ctx, "unknown", DestroyOptions{}); !errors.Is(err, ErrPoolNotFound) {
		t.Error("an unknown pool:", err)
	}
	var refusal *Error
	if err := client.DestroyPool(ctx, "tank", DestroyOptions{}); !errors.As(err, &refusal) {
		t.Error("a pool with containers:", err)
	}
	if _, err := client.CreatePool(ctx, "not a label", PoolOptions{Size: 1 << 30}); !errors.As(err, &refusal) {
		t.Error("an invalid label:", err)
	}
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := client.ListPools(canceled); !errors.Is(err, context.Canceled) {
		t.Error("a canceled call:", err)
	}
}
