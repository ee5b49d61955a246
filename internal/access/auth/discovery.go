package auth

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// discovery keeps what an issuer's OpenID discovery document says current.
type discovery struct {
	issuer  string
	client  *jwksClient
	current atomic.Pointer[endpoints] // nil until the first successful fetch
}

// endpoints is the part of a discovery document that Parley uses.
type endpoints struct {
	keys    *url.URL
	origins []string // of the endpoints that a browser calls, other than the issuer's
	client  TokenEndpoints
}

// plainHost excludes the characters that would end a source in a Content-Security-Policy.
var plainHost = regexp.MustCompile(`^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]+)?$`)

func originOf(u *url.URL) string { return u.Scheme + "://" + u.Host }

func newDiscovery(issuer string, transport http.RoundTripper) (*discovery, error) {
	client, err := newJWKSClient(strings.TrimSuffix(issuer, "/")+"/.well-known/openid-configuration", transport)
	if err != nil || strings.ContainsAny(issuer, "?#") || client.url.User != nil || !plainHost.MatchString(client.url.Host) {
		return nil, fmt.Errorf("OpenID discovery needs an issuer that is an https:// URL (or http:// on loopback) without a query, not %q",
			issuer)
	}
	return &discovery{issuer: issuer, client: client}, nil
}

func (d *discovery) run(ctx context.Context, logger *slog.Logger) {
	for retry := jwksRetryMin; ; {
		_, err := d.load(ctx)
		if ctx.Err() != nil {
			return
		}
		delay := jwksRefresh
		if err != nil {
			delay, retry = retry, min(2*retry, jwksRetryMax)
			logger.Warn("OpenID discovery failed; keeping the previous result, if any",
				"url", displayURL(d.client.url), "err", err, "retry_in", delay)
		} else {
			retry = jwksRetryMin
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
		}
	}
}

// keysURL returns the jwks_uri. It fetches the document only if there is none yet.
func (d *discovery) keysURL(ctx context.Context) (*url.URL, error) {
	if p := d.current.Load(); p != nil {
		return p.keys, nil
	}
	p, err := d.load(ctx)
	if err != nil {
		return nil, fmt.Errorf("OpenID discovery: %w", err)
	}
	return p.keys, nil
}

func (d *discovery) load(ctx context.Context) (*endpoints, error) {
	body, err := d.client.get(ctx)
	if err != nil {
		return nil, err
	}
	return d.parse(body)
}

// parse checks a discovery document, and makes it the current one.
func (d *discovery) parse(body []byte) (*endpoints, error) {
	var doc struct {
		Issuer     string `json:"issuer"`
		Keys       string `json:"jwks_uri"`
		Token      string `json:"token_endpoint"`
		UserInfo   string `json:"userinfo_endpoint"`
		Revocation string `json:"revocation_endpoint"`

		AuthMethods any `json:"token_endpoint_auth_methods_supported"`
	}
	if err := json.Unmarshal(body, &doc); err != nil {
		return nil, fmt.Errorf("the response is not a discovery document: %w", err)
	}
	if doc.Issuer != d.issuer { // OpenID Connect Discovery 1.0, section 4.3
		return nil, fmt.Errorf("the provider's issuer is %.200q, not %q; set --issuer to exactly that value", doc.Issuer, d.issuer)
	}
	p := &endpoints{keys: d.endpoint(doc.Keys)}
	if p.keys == nil {
		return nil, fmt.Errorf("jwks_uri (%.200q) must be an https:// URL", doc.Keys)
	}
	for _, text := range []string{doc.Token, doc.UserInfo, doc.Revocation} {
		if u := d.endpoint(text); u != nil && originOf(u) != originOf(d.client.url) && !slices.Contains(p.origins, originOf(u)) {
			p.origins = append(p.origins, originOf(u))
		}
	}
	if d.endpoint(doc.Token) != nil {
		p.client.Token = doc.Token
	}
	if d.endpoint(doc.Revocation) != nil {
		p.client.Revocation = doc.Revocation
	}
	methods, _ := doc.AuthMethods.([]any)
	p.client.SecretInBody = slices.Contains(methods, any("client_secret_post"))
	d.current.Store(p)
	return p, nil
}

// endpoint parses a URL of the document. It returns nil for one that is invalid or less secure than the issuer.
func (d *discovery) endpoint(text string) *url.URL {
	u, err := parseJWKSURL(text)
	if err != nil || !plainHost.MatchString(u.Host) || (u.Scheme != "https" && d.client.url.Scheme == "https") {
		return nil
	}
	return u
}

// ProviderOrigins returns the origins that a browser calls to sign in: the issuer's, and once
// discovery has succeeded those of the token, UserInfo and revocation endpoints. They are safe
// to put into a Content-Security-Policy. Without Options.Discover there are none.
func (v *Verifier) ProviderOrigins() []string {
	if v.discovery == nil {
		return nil
	}
	origins := []string{originOf(v.discovery.client.url)}
	if p := v.discovery.current.Load(); p != nil {
		origins = append(origins, p.origins...)
	}
	return origins
}
