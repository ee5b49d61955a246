package push

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/parleychat/parley/internal/base/publicaddr"
)

var (
	errPrivate   = errors.New("not a public address, and not in --push-allow")
	errPlainHTTP = errors.New("plain HTTP is allowed only to the networks in --push-allow")
)

// guard keeps URLs that users give away from private addresses. It lists the exempt networks.
type guard []netip.Prefix

// permit reports whether a connection to ip is allowed.
func (g guard) permit(ip netip.Addr, tls bool) error {
	ip = ip.Unmap()
	if slices.ContainsFunc(g, func(p netip.Prefix) bool { return p.Contains(ip) }) {
		return nil
	}
	switch {
	case !publicaddr.IsPublic(ip):
		return errPrivate
	case !tls:
		return errPlainHTTP
	}
	return nil
}

// control is a net.Dialer.Control. It sees the address after DNS, so a name that changes
// after registration gains nothing.
func (g guard) control(tls bool) func(string, string, syscall.RawConn) error {
	return func(_, address string, _ syscall.RawConn) error {
		to, err := netip.ParseAddrPort(address)
		if err != nil {
			return err
		}
		return g.permit(to.Addr(), tls)
	}
}

// endpoint parses a subscription's URL, checks what can be checked without DNS, and puts the
// host in the form of an origin. Its errors do not contain the path, which is a secret.
func (g guard) endpoint(address string) (*url.URL, error) {
	u, err := url.Parse(address)
	switch {
	case err != nil || !printable(address) || u.Hostname() == "" || (u.Scheme != "https" && u.Scheme != "http"):
		return nil, errors.New("a Web Push endpoint must be an https:// URL")
	case u.User != nil:
		return nil, errors.New("a Web Push endpoint must not contain a user name or password")
	}
	tls := u.Scheme == "https"
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return nil, errors.New("the port of a Web Push endpoint must be between 1 and 65535")
	} else if u.Port() == "" || (tls && port == 443) || (!tls && port == 80) {
		u.Host = strings.TrimSuffix(u.Host, ":"+u.Port())
	}
	u.Host = strings.ToLower(u.Host)
	name := strings.TrimSuffix(u.Hostname(), ".")
	ip, err := netip.ParseAddr(name)
	switch {
	case err == nil:
		err = g.permit(ip, tls)
	case !publicaddr.IsName(name):
		return nil, errors.New("the host of a Web Push endpoint must be a DNS name or an IP address")
	case publicaddr.Under(name, "localhost"):
		err = g.permit(netip.IPv6Loopback(), tls)
		if err != nil {
			err = g.permit(netip.AddrFrom4([4]byte{127, 0, 0, 1}), tls)
		}
	case !tls && len(g) == 0:
		err = errPlainHTTP
	default:
		err = nil
	}
	if err != nil {
		return nil, fmt.Errorf("push endpoint on %s: %w", name, err)
	}
	return u, nil
}

// printable reports whether s is ASCII without spaces and control characters.
func printable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
}
