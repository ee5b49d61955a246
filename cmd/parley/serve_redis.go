package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/config"
	"github.com/parleychat/parley/node"
)

// redisFlags are the Redis settings that node.Config does not take as they are.
type redisFlags struct {
	passwordFile                          string
	tls                                   bool
	caFile, certFile, keyFile, serverName string
}

func (r *redisFlags) add(f *pflag.FlagSet, c *node.Config) {
	f.StringSliceVar(&c.Presence.Addresses, "redis", nil, "`addresses` (HOST:PORT) of one Redis server, or of Redis Cluster nodes, for sharing presence between servers (default: presence is kept in memory)")
	f.StringVar(&c.Presence.Username, "redis-user", "", "user `name` for Redis")
	f.StringVar(&r.passwordFile, "redis-password-file", "", "`file` that contains the Redis password")
	f.BoolVar(&r.tls, "redis-tls", false, "connect to Redis over TLS; implied by the other --redis-tls flags")
	f.StringVar(&r.caFile, "redis-tls-ca", "", "PEM `file` with the CA certificates that verify Redis servers (default: the system's)")
	f.StringVar(&r.certFile, "redis-tls-cert", "", "PEM `file` with a client certificate for Redis; read again for each connection")
	f.StringVar(&r.keyFile, "redis-tls-key", "", "PEM `file` with the private key for --redis-tls-cert")
	f.StringVar(&r.serverName, "redis-tls-server-name", "", "host `name` to expect in the certificates of Redis servers (default: the host of each address)")
}

// apply checks the flags and completes c.Presence.
func (r *redisFlags) apply(f *pflag.FlagSet, c *node.Config) error {
	o := &c.Presence
	if len(o.Addresses) == 0 {
		return checkNoRedis(f)
	}
	var err error
	if o.Addresses, err = redisAddresses(o.Addresses); err != nil {
		return err
	}
	implied := r.caFile+r.certFile+r.keyFile+r.serverName != ""
	if implied && !r.tls && f.Changed("redis-tls") {
		return usagef("--redis-tls is false, but other Redis TLS settings are present; remove one or the other")
	}
	if r.tls || implied {
		if o.TLS, err = r.tlsConfig(); err != nil {
			return err
		}
	}
	if r.passwordFile == "" {
		return nil
	}
	text, err := os.ReadFile(r.passwordFile)
	if err != nil {
		return fmt.Errorf("--redis-password-file: %w", err)
	}
	o.Password = strings.TrimRight(string(text), "\r\n")
	return nil
}

// redisAddresses completes addresses that have only a host or only a port.
func redisAddresses(given []string) (addresses []string, err error) {
	for _, address := range strings.Fields(strings.Join(given, " ")) { // tolerates "a, b,"
		if address = config.Address(address); !strings.Contains(address, ":") {
			address += ":6379"
		}
		if _, _, err = net.SplitHostPort(address); err != nil || strings.ContainsAny(address, "/@") {
			addresses = nil
			break
		}
		addresses = append(addresses, address)
	}
	if len(addresses) == 0 { // the error omits the value, because a URL can contain a password
		return nil, usagef("--redis takes HOST:PORT addresses, such as 10.0.0.1:6379; set credentials with --redis-user and --redis-password-file")
	}
	return addresses, nil
}

// checkNoRedis rejects settings that have no effect without --redis.
func checkNoRedis(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		if (strings.HasPrefix(f.Name, "redis-") || f.Name == "gateway") && f.Value.String() != f.DefValue {
			err = usagef("--%s requires --redis", f.Name)
		}
	})
	return err
}

func (r *redisFlags) tlsConfig() (*tls.Config, error) {
	if (r.certFile == "") != (r.keyFile == "") {
		return nil, usagef("--redis-tls-cert and --redis-tls-key must be set together")
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: r.serverName}
	if r.caFile != "" {
		text, err := os.ReadFile(r.caFile)
		if err != nil {
			return nil, fmt.Errorf("--redis-tls-ca: %w", err)
		}
		if c.RootCAs = x509.NewCertPool(); !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("--redis-tls-ca: %s contains no PEM certificate", r.caFile)
		}
	}
	if r.certFile != "" {
		if _, err := r.clientCertificate(nil); err != nil {
			return nil, err
		}
		c.GetClientCertificate = r.clientCertificate
	}
	return c, nil
}

// clientCertificate reads the files each time, so that a renewal needs no restart.
func (r *redisFlags) clientCertificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(r.certFile, r.keyFile)
	if err != nil {
		return nil, fmt.Errorf("--redis-tls-cert and --redis-tls-key: %w", err)
	}
	return &pair, nil
}
