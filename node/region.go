package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"strings"

	"github.com/parleychat/parley/internal/cluster/bus"
	"github.com/parleychat/parley/internal/cluster/peer"
)

// NATSConfig names the NATS servers through which a process reaches the nodes of other regions.
// Without Servers it connects to them directly.
type NATSConfig struct {
	Servers     string // URLs, separated by commas
	Credentials string // a NATS credentials file
	CA          string // a file with the servers' CA certificates; default: the system's
}

// regions is a process's way to other regions. Its zero value dials directly.
type regions struct{ bus *bus.Bus }

func openRegions(c NATSConfig, region string, credentials *peer.Credentials, logger *slog.Logger) (regions, error) {
	if err := checkNATS(c, region, credentials); err != nil || c.Servers == "" {
		return regions{}, err
	}
	b, err := bus.Open(bus.Options{Servers: c.Servers, Credentials: c.Credentials, CA: c.CA, Region: region, Logger: logger})
	if err != nil {
		return regions{}, fmt.Errorf("node: %w", err)
	}
	return regions{b}, nil
}

func checkNATS(c NATSConfig, region string, credentials *peer.Credentials) error {
	if c.Servers == "" {
		return nil
	} else if region == "" {
		return errors.New("node: --nats requires --region")
	}
	for server := range strings.SplitSeq(c.Servers, ",") {
		u, err := url.Parse(strings.TrimSpace(server))
		if err != nil || u.Hostname() == "" || (u.Scheme != "nats" && u.Scheme != "tls") { // the text may hold a password
			return errors.New("node: --nats must list URLs such as nats://HOST:4222 or tls://HOST:4222")
		}
		if ip, _ := netip.ParseAddr(u.Hostname()); credentials == nil && !ip.IsLoopback() && u.Hostname() != "localhost" {
			return fmt.Errorf("node: the NATS server %s is not on loopback, so the cluster needs TLS; set --cluster-credentials", u.Host)
		}
	}
	return nil
}

func (r regions) dialer() peer.Dialer {
	if r.bus == nil {
		return nil
	}
	return r.bus.Dial
}

// serve lets other regions reach the node at an address, which listens on listen.
func (r regions) serve(address, listen string) error {
	if r.bus == nil {
		return nil
	}
	return r.bus.Serve(address, listen) // a dial to a wildcard address reaches this machine
}

func (r regions) close() {
	if r.bus != nil {
		r.bus.Close()
	}
}
