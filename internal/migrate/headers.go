package migrate

import (
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// Headers has the credentials for downloads, by lowercase host.
type Headers map[string]http.Header

var headerLine = regexp.MustCompile(`^(\S+)\s+([\w-]+):\s*([ -~]+)$`)

// ParseHeaders reads lines of the form "HOST NAME: VALUE". Its errors quote nothing, because any part of a wrong line can be a secret.
func ParseHeaders(text string, trusted []string) (Headers, error) {
	headers := Headers{}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		match := headerLine.FindStringSubmatch(line)
		if match == nil {
			return nil, fmt.Errorf(`line %d: expected a host and a header, such as "files.example.com Api-Token: VALUE"`, i+1)
		}
		host := strings.ToLower(match[1])
		if !slices.ContainsFunc(trusted, func(other string) bool { return strings.EqualFold(host, other) }) {
			return nil, fmt.Errorf("line %d: the host is not in --files-from", i+1)
		}
		if headers[host] == nil {
			headers[host] = http.Header{}
		}
		headers[host].Add(match[2], match[3])
	}
	return headers, nil
}

// RoundTrip implements http.RoundTripper. It adds the headers to each request on its own, because a client would copy them to
// the target of a redirect. A user can choose a file's URL, so they are not sent over a network without TLS.
func (h Headers) RoundTrip(r *http.Request) (*http.Response, error) {
	address, _ := netip.ParseAddr(r.URL.Hostname()) // a name is no loopback address
	if own := h[strings.ToLower(r.URL.Host)]; own != nil && (r.URL.Scheme == "https" || address.IsLoopback()) {
		r = r.Clone(r.Context())
		for name, values := range own {
			r.Header[name] = values
		}
	}
	return http.DefaultTransport.RoundTrip(r)
}
