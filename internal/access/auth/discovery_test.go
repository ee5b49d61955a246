package auth

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// document answers the discovery request for https://id.example/ without a network.
type document string

func (d document) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.String() != "https://id.example/.well-known/openid-configuration" {
		return nil, fmt.Errorf("unexpected request for %s", r.URL)
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(string(d)))}, nil
}

func discovered(t *testing.T, doc string) (*Verifier, error) {
	t.Helper()
	v, err := prepareVerifier("", Options{Issuer: "https://id.example/", Discover: true}, document(doc))
	if err != nil {
		t.Fatal(err)
	}
	_, err = v.discovery.keysURL(t.Context())
	return v, err
}

func TestDiscoveryRefusesBadDocuments(t *testing.T) {
	for doc, want := range map[string]string{
		`<html>`: "not a discovery document",
		`{"issuer": "https://id.example", "jwks_uri": "https://id.example/keys"}`: "set --issuer to exactly that value",
		`{"issuer": "https://id.example/"}`:                                       "jwks_uri",
		`{"issuer": "https://id.example/", "jwks_uri": "http://127.0.0.1/keys"}`:  "jwks_uri",
	} {
		v, err := discovered(t, doc)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", doc, err, want)
		}
		if got := v.ProviderOrigins(); !slices.Equal(got, []string{"https://id.example"}) {
			t.Errorf("%s: origins are %q", doc, got)
		}
	}
}

func TestProviderOriginsAreSafeForAPolicy(t *testing.T) {
	v, err := discovered(t,
		`{"issuer": "https://id.example/", "jwks_uri": "https://keys.example/", "token_endpoint": "https://login.example:8443/token",
		"userinfo_endpoint": "https://a.example;script-src/me", "revocation_endpoint": "https://id.example/revoke"}`)
	if got := v.ProviderOrigins(); err != nil || !slices.Equal(got, []string{"https://id.example", "https://login.example:8443"}) {
		t.Errorf("got %q, %v", got, err)
	}
}
