// Example lists the ranks and pools of a system, through the gRPC API that dmg uses.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"daos/proto/mgmt"
)

// apiVersion must have the major and minor version of the servers.
const apiVersion = "2.9.100"

var (
	address  = flag.String("address", "localhost:10001", "the control port of a management service replica")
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
	security := grpc.WithInsecure()
	if !*insecure {
		config, err := adminTLS(*certs)
		if err != nil {
			return err
		}
		security = grpc.WithTransportCredentials(credentials.NewTLS(config))
	}
	connection, err := grpc.Dial(*address, security, grpc.WithNoProxy())
	if err != nil {
		return err
	}
	defer connection.Close()

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, "x-daos-component", "admin", "x-daos-version", apiVersion)
	return printSystem(ctx, mgmt.NewMgmtSvcClient(connection))
}

func printSystem(ctx context.Context, client mgmt.MgmtSvcClient) error {
	ranks, err := client.SystemQuery(ctx, &mgmt.SystemQueryReq{Sys: *system})
	if err != nil {
		return fmt.Errorf("query the system: %w", err)
	}
	for _, member := range ranks.Members {
		fmt.Printf("rank %d: %s\n", member.Rank, member.State)
	}
	pools, err := client.ListPools(ctx, &mgmt.ListPoolsReq{Sys: *system})
	if err != nil {
		return fmt.Errorf("list the pools: %w", err)
	}
	if pools.Status != 0 {
		return fmt.Errorf("list the pools: DER code %d", pools.Status)
	}
	for _, pool := range pools.Pools {
		fmt.Printf("pool %s: %s\n", pool.Label, pool.State)
	}
	return nil
}

// adminTLS presents the administrator's certificate, and accepts only a server's.
func adminTLS(dir string) (*tls.Config, error) {
	admin, err := tls.LoadX509KeyPair(filepath.Join(dir, "admin.crt"), filepath.Join(dir, "admin.key"))
	if err != nil {
		return nil, err
	}
	caPath := filepath.Join(dir, "daosCA.crt")
	ca, err := os.ReadFile(caPath)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return nil, fmt.Errorf("%s contains no certificate", caPath)
	}
	return &tls.Config{
		Certificates: []tls.Certificate{admin},
		// DAOS's certificates name a component, not a host, so VerifyConnection replaces the standard check.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			peer := state.PeerCertificates[0]
			if _, err := peer.Verify(x509.VerifyOptions{Roots: roots}); err != nil {
				return err
			}
			if peer.Subject.CommonName != "server" {
				return fmt.Errorf("the certificate is for %q, not for a server", peer.Subject.CommonName)
			}
			return nil
		},
	}, nil
}
