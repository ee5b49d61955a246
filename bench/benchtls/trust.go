// Package benchtls lets the load generators trust the server that they started.
package benchtls

import (
	"crypto/tls"
	"crypto/x509"
)

// ServerName is in the certificate besides the address. Devices send it in their hello, as real ones do; a health probe sends none.
const ServerName = "localhost"

// Trust returns a TLS configuration for a server on 127.0.0.1 with this PEM certificate, or nil without one.
func Trust(certificate []byte) *tls.Config {
	if len(certificate) == 0 {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
	config.RootCAs.AppendCertsFromPEM(certificate)
	return config
}
