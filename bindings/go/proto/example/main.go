// Example lists the ranks and pools of a system, through the gRPC API that dmg uses.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"strings"
	"time"

	"daos/proto/control"
)

var (
	address  = flag.String("address", "localhost:10001", "the control ports of servers, separated by commas")
	system   = flag.String("system", "daos_server", "the name of the system")
	certs    = flag.String("certs", "/etc/daos/certs", "the directory of daosCA.crt, admin.crt and admin.key")
	insecure = flag.Bool("insecure", false, "connect without TLS, to servers that have allow_insecure")
)

func main() {
	log.SetFlags(0)
	flag.Parse()
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	client, err := control.New(control.Config{Hosts: strings.Split(*address, ","), System: *system, CertDir: *certs, Insecure: *insecure})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	members, err := client.QuerySystem(ctx)
	if err != nil {
		return fmt.Errorf("query the system: %w", err)
	}
	for _, member := range members {
		fmt.Printf("rank %d: %s\n", member.Rank, member.State)
	}
	pools, err := client.ListPools(ctx)
	if err != nil {
		return fmt.Errorf("list the pools: %w", err)
	}
	for _, pool := range pools {
		fmt.Printf("pool %s: %s\n", pool.Label, pool.State)
	}
	return nil
}
