package linkpreview

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/idna"

	"github.com/parleychat/parley/internal/base/publicaddr"
)

const urlMax = 2048

var errRefused = errors.New("the destination is not allowed")

// hostNames maps names as browsers do, which also accept underscores, and hyphens anywhere.
var hostNames = idna.New(idna.MapForLookup(), idna.StrictDomainName(false), idna.CheckHyphens(false), idna.BidiRule())

// guard decides where the fetcher may connect. Its lists are refused in addition to private addresses.
type guard struct {
	networks []netip.Prefix
	domains  []string
}

func newGuard(deny []string) (guard, error) {
	g := guard{domains: []string{"localhost"}}
	for _, entry := range strings.Fields(strings.Join(deny, " ")) { // tolerates "a, b,"
		network, err := netip.ParsePrefix(entry)
		if ip, notIP := netip.ParseAddr(entry); notIP == nil {
			network, err = ip.Prefix(ip.BitLen())
		}
		if err == nil && !network.Addr().Is4In6() {
			g.networks = append(g.networks, network)
			continue
		}
		domain, ok := canonicalName(entry)
		if !ok {
			return g, fmt.Errorf("--link-deny (%q) must be an IP address, a network such as 203.0.113.0/24 or a domain such as example.com", entry)
		}
		g.domains = append(g.domains, domain)
	}
	return g, nil
}

// canonicalName returns a DNS name in lower case and Punycode, without a final dot.
func canonicalName(host string) (string, bool) {
	name, err := hostNames.ToASCII(host)
	name = strings.TrimSuffix(name, ".")
	return name, err == nil && publicaddr.IsName(name)
}

func (g guard) refusesAddress(ip netip.Addr) bool {
	return !publicaddr.IsPublic(ip) || slices.ContainsFunc(g.networks, func(network netip.Prefix) bool {
		return network.Contains(ip) || network.Contains(publicaddr.Destination(ip))
	})
}

// refusesName also refuses a name of one label, which only a private network can resolve.
func (g guard) refusesName(name string) bool {
	return !strings.Contains(name, ".") || slices.ContainsFunc(g.domains, func(domain string) bool { return publicaddr.Under(name, domain) })
}

// parse checks what can be checked without DNS. It returns the URL with the host in the form that it has checked.
func (g guard) parse(link string) (*url.URL, error) {
	u, err := url.Parse(link)
	if err != nil || len(link) > urlMax || u.User != nil || (u.Scheme != "http" && u.Scheme != "https") {
		return nil, errRefused
	}
	port := u.Port()
	if port != "" && port != "80" && port != "443" {
		return nil, errRefused
	}
	u.RawQuery = strings.ReplaceAll(u.RawQuery, " ", "%20") // net/http would send the space
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil {
		if g.refusesAddress(ip) {
			return nil, errRefused
		}
		return u, nil
	}
	name, ok := canonicalName(u.Hostname())
	if !ok || g.refusesName(name) {
		return nil, errRefused
	}
	u.Host = name
	if port != "" {
		u.Host += ":" + port
	}
	return u, nil
}
