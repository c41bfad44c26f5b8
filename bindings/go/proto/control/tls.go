package control

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
)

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
