// Package publicaddr keeps the URLs that users supply away from private networks (server-side request forgery).
package publicaddr

import (
	"net/netip"
	"regexp"
	"strings"

	"code.dny.dev/ssrf"
)

var (
	publicOnly = ssrf.New()

	// A host name's last label is never a number. Some resolvers read such a name, for
	// example 2130706433 or 0x7f.1, as an IPv4 address.
	hostName   = regexp.MustCompile(`^([a-z0-9_-]{1,63}\.)*[a-z0-9_-]{1,63}$`)
	numberLast = regexp.MustCompile(`(^|\.)([0-9]+|0x[0-9a-f]*)$`)
)

// Destination returns the IPv4 address that a mapped or NAT64 address reaches, and any other address unchanged.
func Destination(ip netip.Addr) netip.Addr {
	if ssrf.IPv6NAT64Prefix.Contains(ip) { // how an IPv6-only server reaches IPv4
		return netip.AddrFrom4([4]byte(ip.AsSlice()[12:]))
	}
	return ip.Unmap()
}

// IsPublic reports whether an address is neither private nor reserved.
func IsPublic(ip netip.Addr) bool {
	return ip.IsValid() && ip.Zone() == "" && publicOnly.SafeAddr(Destination(ip)) == nil
}

// IsName reports whether name is a DNS name in lower case, without a final dot.
func IsName(name string) bool {
	return len(name) <= 253 && hostName.MatchString(name) && !numberLast.MatchString(name)
}

// Under reports whether a host name is domain or one of its subdomains.
func Under(name, domain string) bool { return name == domain || strings.HasSuffix(name, "."+domain) }
