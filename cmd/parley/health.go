package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/base/config"
	"github.com/parleychat/parley/node"
)

func healthCommand() *cobra.Command {
	var address string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check whether a server is ready",
		Long: `Request /readyz and print the response. The exit status is 0 if the server is
ready, and 1 if it is not ready or cannot be reached. Use it as a container health
check.

Without --url, the address comes from the server's own settings: listen, domain,
tls-cert and proxy-from, in the environment or the config file. An address such as
0.0.0.0 means loopback. The TLS certificate is verified only if --url names a host
other than loopback, because certificates are issued for a server's public name.`,
		Example: `  parley health
  parley health --config /etc/parley/parley.yaml
  parley health --url https://chat.example.com`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := probeFor(cmd, address)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			return p.check(ctx, cmd.OutOrStdout())
		},
	}
	cmd.Flags().StringVar(&address, "url", "", "base `URL` of the server (default: from the server's settings, or http://127.0.0.1:8080)")
	cmd.Flags().DurationVar(&timeout, "timeout", 3*time.Second, "how long to wait for the response")
	addConfigFlag(cmd.Flags())
	return cmd
}

// probe is a request for a server's readiness.
type probe struct {
	url       *url.URL
	local     bool     // the server is on this machine; its certificate is not verified
	proxyFrom networks // addresses from which the server expects a PROXY header
}

func probeFor(cmd *cobra.Command, address string) (probe, error) {
	if address == "" {
		return configuredProbe(cmd)
	}
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return probe{}, usagef("--url (%q) must be a URL such as http://127.0.0.1:8080", address)
	}
	u.Path = strings.TrimSuffix(strings.TrimRight(u.Path, "/"), "/readyz") + "/readyz"
	return probe{url: u, local: u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()}, nil
}

// configuredProbe finds the server from the settings that it was started with.
func configuredProbe(cmd *cobra.Command) (probe, error) {
	var c node.GatewayConfig
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.AddFlag(cmd.Flags().Lookup(config.FileFlag))
	addSocketFlags(flags, &c)
	var https httpsFlags
	https.add(flags)
	if _, err := config.Load(flags, configSchema(cmd)); err != nil {
		return probe{}, err
	}
	if err := https.check(flags); err != nil {
		return probe{}, err
	}
	host, port, err := net.SplitHostPort(c.Listen)
	if err != nil || host == "fd" || port == "0" {
		return probe{}, fmt.Errorf("cannot find the server's port in the listen address %q; use --url", c.Listen)
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1" // Go's wildcard listeners accept IPv4, even on [::]
	}
	u := &url.URL{Scheme: "http", Host: net.JoinHostPort(host, port), Path: "/readyz"}
	if c.Front.CertFile != "" || https.enabled() {
		u.Scheme = "https"
	}
	return probe{url: u, local: true, proxyFrom: c.Front.ProxyFrom}, nil
}

func (p probe) check(ctx context.Context, out io.Writer) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url.String(), nil)
	if err != nil {
		return err
	}
	request.URL.RawQuery = "once" // not a load balancer, so a stopping server need not wait for it
	// A bare transport uses no HTTP proxy and follows no redirects.
	transport := http.Transport{DialContext: p.dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: p.local}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return fmt.Errorf("no response from %s: %w", p.url.Redacted(), err)
	}
	defer func() { _ = response.Body.Close() }()
	_, err = io.Copy(out, io.LimitReader(response.Body, 4<<10))
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("server is not ready: %s returned %s", p.url.Redacted(), response.Status)
	}
	return err
}

// proxyLocalHeader is the PROXY protocol v2 header that marks a health check.
const proxyLocalHeader = "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"

func (p probe) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	from := conn.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	if slices.ContainsFunc(p.proxyFrom, func(n netip.Prefix) bool { return n.Contains(from) }) {
		_, _ = io.WriteString(conn, proxyLocalHeader) // if this fails, so does the request
	}
	return conn, nil
}
