package autotls

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

const day = 24 * time.Hour

type object = map[string]any

// behaviour is how an authority answers. The zero value issues certificates for 90 days, and has no renewal information.
type behaviour struct {
	lifetime       time.Duration
	window         func(issued time.Time) time.Time // the start of a renewal window of a minute
	refuses        string                           // a resource, or * for all
	status         int                              // of a refusal; 0 is no connection
	retryAfter     string
	refusesReplace bool
}

// authority is an ACME server in memory, for a synctest bubble. It takes every name as validated.
type authority struct {
	t     *testing.T
	url   string
	dir   string
	began time.Time

	mu sync.Mutex // guards below
	behaviour
	leaf     *x509.Certificate
	requests map[string][]time.Duration // by resource, since began
	replaced int
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func withAuthority(t *testing.T, name string, b behaviour, test func(*testing.T, *authority)) {
	t.Run(name, func(t *testing.T) {
		network := http.DefaultTransport
		defer func() { http.DefaultTransport = network }()
		synctest.Test(t, func(t *testing.T) {
			a := &authority{
				url: "https://127.0.0.1/" + rand.Text() + "/", // acmez caches directories by URL
				t:   t, dir: filepath.Join(t.TempDir(), ".tls"), began: time.Now(), behaviour: b, requests: map[string][]time.Duration{},
			}
			http.DefaultTransport = a
			test(t, a)
		})
	})
}

// start runs a manager until stop is called or the test ends.
func (a *authority) start(domain string) (stop func()) {
	m := &Manager{Domain: domain, Directory: a.url + "directory", Dir: a.dir, Logger: slog.New(slog.DiscardHandler)}
	must(a.t, m.Prepare())
	ctx, cancel := context.WithCancel(a.t.Context())
	go m.Run(ctx)
	synctest.Wait()
	return func() { cancel(); synctest.Wait() }
}

func (a *authority) behave(b behaviour, d time.Duration) {
	a.mu.Lock()
	a.behaviour = b
	a.mu.Unlock()
	time.Sleep(d)
	synctest.Wait()
}

func (a *authority) RoundTrip(r *http.Request) (*http.Response, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	resource, _, _ := strings.Cut(strings.TrimPrefix(r.URL.String(), a.url), "/")
	a.requests[resource] = append(a.requests[resource], time.Since(a.began))
	w := httptest.NewRecorder()
	w.Header().Set("Replay-Nonce", "nonce")
	w.Header().Set("Location", r.URL.String())
	w.Header().Set("Retry-After", a.retryAfter)
	w.Header().Set("Content-Type", "application/json")
	switch {
	case a.refuses != resource && a.refuses != "*":
		a.answer(w, r, resource)
	case a.status == 0:
		return nil, errors.New("connection refused")
	default:
		refuse(w, a.status)
	}
	return w.Result(), nil
}

func refuse(w *httptest.ResponseRecorder, status int) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	w.Body.WriteString(`{"type": "urn:example:unknown"}`)
}

func (a *authority) answer(w *httptest.ResponseRecorder, r *http.Request, resource string) {
	var order struct{ Replaces, CSR string }
	if resource == "order" || resource == "finalize" {
		var signed struct{ Payload string }
		must(a.t, json.NewDecoder(r.Body).Decode(&signed))
		must(a.t, json.Unmarshal(a.decode(signed.Payload), &order))
	}
	reply := object{"status": "valid", "finalize": a.url + "finalize", "certificate": a.url + "certificate"}
	switch resource {
	case "directory":
		reply = object{"newNonce": a.url + "nonce", "newAccount": a.url + "account", "newOrder": a.url + "order"}
		if a.window != nil {
			reply["renewalInfo"] = a.url + "window"
		}
	case "window":
		a.checkCurrent(path.Base(r.URL.Path))
		start := a.window(a.leaf.NotBefore)
		reply = object{"suggestedWindow": object{"start": start, "end": start.Add(time.Minute)}}
	case "order":
		if order.Replaces != "" {
			if a.refusesReplace {
				refuse(w, http.StatusForbidden)
				return
			}
			a.checkCurrent(order.Replaces)
			a.replaced++
		}
	case "finalize":
		a.issue(a.decode(order.CSR))
	case "certificate":
		w.Header().Set("Content-Type", "application/pem-certificate-chain")
		w.Body.Write(withCertificate(nil, a.leaf.Raw))
		return
	}
	must(a.t, json.NewEncoder(w).Encode(reply))
}

func (a *authority) checkCurrent(id string) {
	if want, _ := acme.ARIUniqueIdentifier(a.leaf); id != want || time.Now().After(a.leaf.NotAfter) {
		a.t.Errorf("a request names the replaced or expired certificate %s", id)
	}
}

func (a *authority) decode(text string) []byte {
	b, err := base64.RawURLEncoding.DecodeString(text)
	must(a.t, err)
	return b
}

func (a *authority) issue(request []byte) {
	csr, err := x509.ParseCertificateRequest(request)
	must(a.t, err)
	key, _, err := newKey()
	must(a.t, err)
	template := &x509.Certificate{DNSNames: csr.DNSNames, NotBefore: time.Now(), NotAfter: time.Now().Add(cmp.Or(a.lifetime, 90*day))}
	der, err := x509.CreateCertificate(rand.Reader, template, template, csr.PublicKey, key)
	must(a.t, err)
	a.leaf, err = x509.ParseCertificate(der)
	must(a.t, err)
}
