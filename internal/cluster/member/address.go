package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"
)

// Address returns the entry of peers at which the others reach a node that listens on listen.
func Address(listen string, peers []string) (string, error) {
	return thisMachine().address(listen, peers)
}

func thisMachine() machine {
	name, _ := os.Hostname() // without one, only addresses are compared
	return machine{name, net.InterfaceAddrs, func(host string) ([]netip.Addr, error) {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	}}
}

// machine is the network configuration that Address uses.
type machine struct {
	name       string
	interfaces func() ([]net.Addr, error)
	lookup     func(host string) ([]netip.Addr, error)
}

func (m machine) address(listen string, peers []string) (string, error) {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return "", fmt.Errorf("invalid --cluster-listen %q: expected HOST:PORT", listen)
	}
	matching := func(is func(host string) bool) []string {
		return slices.DeleteFunc(slices.Clone(peers), func(peer string) bool {
			h, p, err := net.SplitHostPort(peer)
			return err != nil || p != port || !is(h)
		})
	}
	wildcard := isWildcard(host)
	found := matching(func(h string) bool {
		if wildcard { // a Kubernetes pod's name may not resolve before the pod is ready
			return m.name != "" && strings.HasPrefix(strings.ToLower(h)+".", strings.ToLower(m.name)+".")
		}
		return h == host
	})
	if len(found) != 1 {
		var own []netip.Addr
		own, err = m.listensOn(host, wildcard)
		if err != nil {
			return "", fmt.Errorf("--cluster-listen %s: %w", listen, err)
		}
		found = matching(func(h string) bool {
			ips, lookupErr := m.resolve(h)
			err = errors.Join(err, lookupErr)
			return slices.ContainsFunc(ips, func(ip netip.Addr) bool { return slices.Contains(own, ip) || (wildcard && ip.IsLoopback()) })
		})
	}
	switch len(found) {
	case 0:
		return "", errors.Join(fmt.Errorf("--cluster-listen %s matches no entry of --peers (%s); "+
			"--peers must include this node's own address, with the same port",
			listen, strings.Join(peers, ",")), err)
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("--cluster-listen %s matches several entries of --peers (%s); set it to the one that is this node",
		listen, strings.Join(found, ","))
}

func isWildcard(host string) bool {
	ip, _ := netip.ParseAddr(host) // a name gives the zero value
	return host == "" || ip.IsUnspecified()
}

func (m machine) listensOn(host string, wildcard bool) (ips []netip.Addr, err error) {
	if !wildcard {
		return m.resolve(host)
	}
	interfaces, err := m.interfaces()
	if err != nil {
		return nil, fmt.Errorf("list the interface addresses: %w; set --cluster-advertise, or allow AF_NETLINK in the systemd unit", err)
	}
	for _, a := range interfaces {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			ips = append(ips, prefix.Addr().Unmap())
		}
	}
	return ips, nil
}

func (m machine) resolve(host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	ips, err := m.lookup(host)
	for i := range ips {
		ips[i] = ips[i].Unmap()
	}
	return ips, err
}
