package main

import (
	"crypto/tls"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

// clientTLSFlags are the TLS settings for a server that Parley connects to.
type clientTLSFlags struct {
	flag, service                         string // such as "redis-tls" and "Redis"
	on                                    bool
	caFile, certFile, keyFile, serverName string
}

func (t *clientTLSFlags) add(f *pflag.FlagSet, flag, service string) {
	t.flag, t.service = flag, service
	f.BoolVar(&t.on, flag, false, "connect to "+service+" over TLS; implied by the other --"+flag+" flags")
	f.StringVar(&t.caFile, flag+"-ca", "", "PEM `file` with the CA certificates that verify "+service+" servers (default: the system's)")
	f.StringVar(&t.certFile, flag+"-cert", "", "PEM `file` with a client certificate for "+service+"; read again for each connection")
	f.StringVar(&t.keyFile, flag+"-key", "", "PEM `file` with the private key for --"+flag+"-cert")
}

// config returns nil for plain connections.
func (t *clientTLSFlags) config(f *pflag.FlagSet) (c *tls.Config, err error) {
	switch implied := t.caFile+t.certFile+t.keyFile+t.serverName != ""; {
	case implied && !t.on && f.Changed(t.flag):
		return nil, usagef("--%s is false, but other %s TLS settings are present; remove one or the other", t.flag, t.service)
	case (t.certFile == "") != (t.keyFile == ""):
		return nil, usagef("--%s-cert and --%[1]s-key must be set together", t.flag)
	case !implied && !t.on:
		return c, nil
	}
	c = &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.serverName}
	if t.caFile != "" {
		c.RootCAs, err = textfile.CertPool(t.caFile)
		if err != nil {
			return nil, fmt.Errorf("--%s-ca: %w", t.flag, err)
		}
	}
	if t.certFile != "" {
		c.GetClientCertificate = t.certificate
		_, err = t.certificate(nil)
	}
	return c, err
}

// certificate reads the files each time, so that a renewal needs no restart.
func (t *clientTLSFlags) certificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	pair, err := textfile.KeyPair(t.certFile, t.keyFile)
	if err != nil {
		return nil, fmt.Errorf("--%s-cert and --%[1]s-key: %w", t.flag, err)
	}
	return &pair, nil
}
