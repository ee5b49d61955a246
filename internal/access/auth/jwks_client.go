package auth

import (
	"context"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

// The limits of one JWKS fetch.
const (
	jwksTimeout      = 10 * time.Second
	jwksBytesMax     = 1 << 20 // after decompression
	jwksHeaderMax    = 64 << 10
	jwksKeysMax      = 1000
	jwksRedirectsMax = 5
)

// CheckJWKSURL returns an error unless rawURL uses HTTPS, or HTTP on a loopback
// address. Anyone who can alter the key set in transit can sign in as any user.
func CheckJWKSURL(rawURL string) error {
	_, err := parseJWKSURL(rawURL)
	return err
}

func parseJWKSURL(rawURL string) (*url.URL, error) {
	u, err := url.Parse(rawURL)
	if err != nil {
		return nil, fmt.Errorf("invalid JWKS URL: %w", errors.Unwrap(err))
	}
	address, _ := netip.ParseAddr(u.Hostname())
	loopback := address.IsLoopback() || u.Hostname() == "localhost"
	secure := u.Scheme == "https" && u.Hostname() != ""
	local := u.Scheme == "http" && loopback
	if secure || local {
		return u, nil
	}
	return nil, fmt.Errorf("JWKS URL %q must start with https:// (http:// is allowed only for localhost and loopback addresses)",
		displayURL(u))
}

// displayURL omits the parts of a URL that may hold credentials.
func displayURL(u *url.URL) string {
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}

// jwksTransport keeps no idle connections: fetches are minutes apart.
func jwksTransport() http.RoundTripper {
	return &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: jwksHeaderMax}
}

// jwksClient downloads a key set.
type jwksClient struct {
	url  *url.URL
	http http.Client
}

func newJWKSClient(rawURL string, transport http.RoundTripper) (*jwksClient, error) {
	u, err := parseJWKSURL(rawURL)
	if err != nil {
		return nil, err
	}
	return &jwksClient{url: u, http: http.Client{Transport: transport, CheckRedirect: checkRedirect}}, nil
}

func checkRedirect(next *http.Request, via []*http.Request) error {
	if len(via) > jwksRedirectsMax {
		return fmt.Errorf("more than %d redirects", jwksRedirectsMax)
	}
	if via[len(via)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return errors.New("refused a redirect from HTTPS to HTTP")
	}
	if err := CheckJWKSURL(next.URL.String()); err != nil {
		return fmt.Errorf("refused a redirect: %w", err)
	}
	return nil
}

// statusError is an HTTP status other than 200.
type statusError int

// Error implements error.
func (e statusError) Error() string { return fmt.Sprintf("HTTP status %d", int(e)) }

func (c *jwksClient) get(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, jwksTimeout, fmt.Errorf("timed out after %v", jwksTimeout))
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url.String(), nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json, application/jwk-set+json")
	request.Header.Set("User-Agent", "parley")
	response, err := c.http.Do(request)
	if err != nil {
		return nil, errors.Unwrap(err) // the *url.Error quotes the query string
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return nil, statusError(response.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, jwksBytesMax+1))
	if err != nil {
		return nil, fmt.Errorf("read response: %w", err)
	}
	if len(body) > jwksBytesMax {
		return nil, fmt.Errorf("response is larger than %d bytes", jwksBytesMax)
	}
	return body, nil
}

// parseJWKS returns the usable keys of a provider's key set, and why others were
// skipped. One bad key does not spoil the set, but a set without any usable key
// is an error.
func parseJWKS(body []byte) (keys []*Key, skipped []error, err error) {
	entries, err := jwksEntries(body)
	if err != nil {
		return nil, nil, err
	}
	if len(entries) == 0 || len(entries) > jwksKeysMax {
		return nil, nil, fmt.Errorf("found %d keys; expected 1 to %d", len(entries), jwksKeysMax)
	}
	for i, entry := range entries {
		k, err := parseJWK(entry)
		if err == nil && k.sign != nil {
			err = errors.New("a secret or private key is never accepted from a URL")
		}
		if err != nil {
			skipped = append(skipped, fmt.Errorf("key %d: %w", i+1, err))
			continue
		}
		keys = append(keys, k)
	}
	if len(keys) == 0 {
		return nil, nil, fmt.Errorf("no usable key: %w", skipped[0])
	}
	if len(keys) > 1 && hasKeyID(keys, "") { // each token would be tried with all of these
		keys = slices.DeleteFunc(keys, func(k *Key) bool { return k.id == "" })
		skipped = append(skipped, errors.New("every key needs a kid when the set has several keys"))
		if len(keys) == 0 {
			return nil, nil, skipped[len(skipped)-1]
		}
	}
	return keys, skipped, nil
}

// jwksEntries returns the JWKs of a response. It also reads the format that
// Firebase documents: an object that maps each kid to a PEM certificate.
func jwksEntries(body []byte) ([]any, error) {
	body, err := textfile.Decode(body)
	if err != nil {
		return nil, err
	}
	members, err := parseDocument(body)
	if err != nil {
		return nil, err
	}
	if entries, ok := members["keys"].([]any); ok {
		return entries, nil
	}
	if uri, ok := members["jwks_uri"].(string); ok {
		return nil, fmt.Errorf("this is an OpenID discovery document; use its jwks_uri, %.200q", uri)
	}
	var entries []any
	for _, id := range slices.Sorted(maps.Keys(members)) {
		text, _ := members[id].(string)
		block, _ := pem.Decode([]byte(text))
		if block == nil || block.Type != "CERTIFICATE" {
			return nil, errors.New(`expected a "keys" array`)
		}
		entries = append(entries, map[string]any{"kid": id, "x5c": []any{base64.StdEncoding.EncodeToString(block.Bytes)}})
	}
	return entries, nil
}
