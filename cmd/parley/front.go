package main

import (
	"errors"
	"net/netip"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

// addFrontFlags adds those that say who reaches a public port, and how.
func addFrontFlags(f *pflag.FlagSet, c *node.GatewayConfig) {
	o := &c.Front
	f.StringVar(&o.CertFile, "tls-cert", "", "PEM `file` with the TLS certificate and its chain; enables TLS, and is reloaded when it changes")
	f.StringVar(&o.KeyFile, "tls-key", "", "PEM `file` with the private key for --tls-cert")
	f.Var((*networks)(&o.ProxyFrom), "proxy-from", "addresses or CIDR ranges of load balancers, which must then send a PROXY protocol v2 header")
	f.IntVar(&o.AddressMax, "address-connections", 1000, "maximum connections per client IP address and process; private addresses are exempt, and -1 means no limit")
	f.DurationVar(&o.IdleTimeout, "http-idle-timeout", 20*time.Minute,
		"how long an HTTP connection stays open between requests; keep it above a proxy's idle timeout; 0 means the default")
	f.DurationVar(&o.HSTSMaxAge, "hsts-max-age", 0,
		"how long browsers may use only HTTPS for this host, sent as Strict-Transport-Security over TLS; 0 sends none, "+
			"and --domain changes the default to a year")
}

func checkFrontFlags(c *node.GatewayConfig) error {
	if (c.Front.CertFile == "") != (c.Front.KeyFile == "") {
		return usagef("--tls-cert and --tls-key must be set together")
	}
	if c.Front.IdleTimeout < 0 {
		return usagef("--http-idle-timeout (%v) must not be negative", c.Front.IdleTimeout)
	}
	if c.Front.HSTSMaxAge < 0 {
		return usagef("--hsts-max-age (%v) must not be negative; 0 sends no header", c.Front.HSTSMaxAge)
	}
	return nil
}

// networks are networks and addresses as a flag: 10.0.0.0/8,192.0.2.7.
type networks []netip.Prefix

// String implements pflag.Value.
func (n *networks) String() string { return strings.Join(n.GetSlice(), ",") }

// GetSlice returns the items, and marks the flag as a list in config files.
func (n *networks) GetSlice() []string {
	all := make([]string, len(*n))
	for i, p := range *n {
		all[i] = p.String()
	}
	return all
}

// Set implements pflag.Value. Each time adds some.
func (n *networks) Set(text string) error {
	for one := range strings.SplitSeq(text, ",") {
		if a, err := netip.ParseAddr(one); err == nil {
			*n = append(*n, netip.PrefixFrom(a, a.BitLen()))
			continue
		}
		p, err := netip.ParsePrefix(one)
		if err != nil {
			return errors.New("expected an IP address or a CIDR range such as 10.0.0.0/8")
		}
		*n = append(*n, p)
	}
	return nil
}

// Type implements pflag.Value.
func (n *networks) Type() string { return "networks" }
