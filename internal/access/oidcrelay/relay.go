// Package oidcrelay passes a page's token requests to an identity provider that requires a client secret.
// It adds the secret, so that no browser has it, and stores nothing.
package oidcrelay

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/access/auth"
)

const (
	requestMax  = 32 << 10
	responseMax = 128 << 10
	timeout     = 10 * time.Second
)

// grantFields has the fields of each grant that a page may use. All are required, so a code is useless without
// its PKCE verifier. Other grants, such as client_credentials, would give the client's own rights to anyone.
var grantFields = map[string][]string{
	"authorization_code": {"grant_type", "code", "code_verifier", "redirect_uri"},
	"refresh_token":      {"grant_type", "refresh_token"},
}

// Relay serves one client of the provider.
type Relay struct {
	clientID, secret string
	endpoints        func() auth.TokenEndpoints
	transport        http.RoundTripper // unlike a client, it does not take the secret along a redirect
	behindGateway    bool
	inFlight         shares
}

// New returns a relay to the endpoints that discovery has found.
// With behindGateway, all requests come from gateways, which put the client's address in X-Forwarded-For.
func New(clientID, secret string, endpoints func() auth.TokenEndpoints, behindGateway bool) *Relay {
	return &Relay{
		clientID: clientID, secret: secret, endpoints: endpoints, behindGateway: behindGateway,
		inFlight:  shares{taken: map[netip.Prefix]int{}},
		transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: responseMax},
	}
}

// Token serves a request for the token endpoint (RFC 6749).
func (r *Relay) Token(w http.ResponseWriter, q *http.Request) {
	if !parseForm(w, q) {
		return
	}
	fields, ok := grantFields[q.PostForm.Get("grant_type")]
	if !ok {
		refuse(w, http.StatusBadRequest, "unsupported_grant_type", "grant_type must be authorization_code or refresh_token")
		return
	}
	at := r.endpoints()
	r.forward(w, q, at.Token, at.SecretInBody, fields)
}

// Revoke serves a request for the revocation endpoint (RFC 7009).
func (r *Relay) Revoke(w http.ResponseWriter, q *http.Request) {
	if parseForm(w, q) {
		at := r.endpoints()
		r.forward(w, q, at.Revocation, at.SecretInBody, []string{"token"})
	}
}

func parseForm(w http.ResponseWriter, q *http.Request) bool {
	q.Body = http.MaxBytesReader(w, q.Body, requestMax)
	if err := q.ParseForm(); err != nil {
		refuse(w, http.StatusBadRequest, "invalid_request", fmt.Sprintf("the body must be a form of at most %d bytes", requestMax))
		return false
	}
	return true
}

func (r *Relay) forward(w http.ResponseWriter, q *http.Request, endpoint string, secretInBody bool, fields []string) {
	form := url.Values{}
	for _, name := range fields {
		value := q.PostForm.Get(name)
		if strings.TrimSpace(value) == "" {
			refuse(w, http.StatusBadRequest, "invalid_request", name+" is missing")
			return
		}
		form.Set(name, value)
	}
	if endpoint == "" {
		refuse(w, http.StatusServiceUnavailable, "temporarily_unavailable", "OpenID discovery has not found this endpoint")
		return
	}
	from := origin(q, r.behindGateway)
	if !r.inFlight.take(from) {
		refuse(w, http.StatusServiceUnavailable, "temporarily_unavailable", "too many requests are waiting for the identity provider")
		return
	}
	defer r.inFlight.release(from)
	status, body, err := r.post(q.Context(), endpoint, secretInBody, form)
	if err != nil {
		refuse(w, http.StatusServiceUnavailable, "temporarily_unavailable", "the identity provider is busy or unreachable")
		return
	}
	respond(w, status, body)
}

func (r *Relay) post(ctx context.Context, endpoint string, secretInBody bool, form url.Values) (status int, body []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if secretInBody {
		form.Set("client_id", r.clientID)
		form.Set("client_secret", r.secret)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept", "application/json")
	if !secretInBody {
		request.SetBasicAuth(url.QueryEscape(r.clientID), url.QueryEscape(r.secret))
	}
	response, err := r.transport.RoundTrip(request)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err = io.ReadAll(http.MaxBytesReader(nil, response.Body, responseMax))
	if response.StatusCode != http.StatusOK {
		body = r.errorOf(body)
	}
	return response.StatusCode, body, err
}

type oauthError struct {
	Code        string `json:"error"`
	Description string `json:"error_description,omitempty"`
}

// errorOf keeps only the standard fields of an error response, which may quote the request.
func (r *Relay) errorOf(body []byte) []byte {
	var e oauthError
	_ = json.Unmarshal(body, &e) // any other body becomes server_error
	hide := strings.NewReplacer(r.secret, "[secret]", url.QueryEscape(r.secret), "[secret]")
	body, _ = json.Marshal(oauthError{hide.Replace(cmp.Or(e.Code, "server_error")), hide.Replace(e.Description)}) // strings always encode
	return body
}

func refuse(w http.ResponseWriter, status int, code, description string) {
	body, _ := json.Marshal(oauthError{code, description}) // strings always encode
	respond(w, status, body)
}

func respond(w http.ResponseWriter, status int, body []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write(body)
}
