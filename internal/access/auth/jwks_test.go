package auth

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
)

// startWithProvider returns when the first fetch has ended or is blocked.
func startWithProvider(t *testing.T, file string, r responder) (*Verifier, *provider, *logBuffer) {
	t.Helper()
	p := &provider{respond: r}
	v, log := startVerifier(t, file, Options{JWKSURL: testIssuer + "/jwks?key=secret", Issuer: testIssuer}, p)
	synctest.Wait()
	return v, p, log
}

func hang(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func after(delay time.Duration, respond responder) responder {
	return func(r *http.Request) (*http.Response, error) {
		time.Sleep(delay)
		return respond(r)
	}
}

func redirectTo(location string, then responder) responder {
	return func(r *http.Request) (*http.Response, error) {
		if r.URL.String() == location && then != nil {
			return then(r)
		}
		return &http.Response{StatusCode: http.StatusFound, Header: http.Header{"Location": {location}}, Body: http.NoBody}, nil
	}
}

// spaces is an endless response body.
type spaces struct{}

func (spaces) Read(b []byte) (int, error) { return copy(b, strings.Repeat(" ", len(b))), nil }

func TestJWKSRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newECKey(), newEdKey()
		first, second := tokenBy(t, a, "a"), tokenBy(t, b, "b")
		v, p, _ := startWithProvider(t, "", serving(publicJWK("a", a)))
		expect(t, v, first, nil)

		p.set(after(time.Second, serving(publicJWK("a", a), publicJWK("b", b))))
		var wg sync.WaitGroup
		for range missWaitersMax {
			wg.Go(func() { expect(t, v, second, nil) })
		}
		wg.Wait()
		if p.count() != 2 {
			t.Errorf("%d fetches, want one at startup and one for the new key", p.count())
		}

		expect(t, v, first, nil)
		p.set(serving(publicJWK("b", b)))
		time.Sleep(jwksRefresh + time.Second)
		expect(t, v, first, errKey) // although it was cached
		expect(t, v, second, nil)
	})
}

func TestJWKSRotationDuringAFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newECKey(), newECKey()
		v, p, _ := startWithProvider(t, "", after(time.Second, serving(publicJWK("a", a))))
		p.set(serving(publicJWK("b", b)))
		expect(t, v, tokenBy(t, b, "b"), nil)
	})
}

func TestJWKSRotationWithoutKeyIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, p, _ := startWithProvider(t, "", serving(publicJWK("", newECKey())))
		for range 2 {
			k := newECKey()
			p.set(serving(publicJWK("", k)))
			expect(t, v, tokenBy(t, k, ""), nil)
		}
	})
}

func TestKeyFileDoesNotHideAProviderKeyWithTheSameID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, remote := newEdKey(), newECKey()
		v, p, _ := startWithProvider(t, writeKeyFile(t, "", setOf(publicJWK("1", local))), respondWith(http.StatusBadGateway, ""))
		expect(t, v, tokenBy(t, remote, "1"), parley.Unavailable)
		expect(t, v, tokenBy(t, newEdKey(), "1"), errSignature)
		p.set(serving(publicJWK("1", remote)))
		expect(t, v, tokenBy(t, remote, "1"), nil)
		expect(t, v, tokenBy(t, local, "1"), nil)
	})
}

func TestUnknownKeyIDsAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newEdKey()
		v, p, _ := startWithProvider(t, "", serving(publicJWK("a", a)))
		_, hs256 := keys(t)
		expect(t, v, tokenBy(t, hs256, "secret"), errKey) // no fetch can provide this key
		for i := range 100 {
			want := errJWKSLimited
			if i < missBurst {
				want = errKey
			}
			expect(t, v, tokenBy(t, a, fmt.Sprint(i)), want)
		}
		if p.count() != 1+missBurst {
			t.Errorf("%d fetches, want %d", p.count(), 1+missBurst)
		}
		time.Sleep(missInterval)
		for i := range 100 { // one more fetch settles them all
			expect(t, v, tokenBy(t, a, fmt.Sprint(99-i)), errKey)
		}
		if p.count() != 2+missBurst {
			t.Errorf("%d fetches, want %d", p.count(), 2+missBurst)
		}
	})
}

func TestStaleTokenDoesNotDelayARotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newEdKey(), newEdKey()
		v, p, _ := startWithProvider(t, "", serving(publicJWK("a", a)))
		for range 60 {
			time.Sleep(time.Second)
			expect(t, v, tokenBy(t, a, "stale"), errKey)
		}
		if p.count() != 7 {
			t.Errorf("%d fetches, want one at startup and one every 10 seconds", p.count())
		}
		p.set(serving(publicJWK("b", b)))
		expect(t, v, tokenBy(t, b, "b"), nil)
	})
}

func TestBrokenJWKSKeepsTheLastGoodKeys(t *testing.T) {
	a, b := newEdKey(), newEdKey()
	good := serving(publicJWK("b", b))
	ok := func(body string) responder { return respondWith(http.StatusOK, body) }
	for logged, broken := range map[string]responder{
		"connection refused": func(*http.Request) (*http.Response, error) { return nil, errors.New("connection refused") },
		"larger than": func(*http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(spaces{})}, nil
		},
		"deadline exceeded":  hang,
		"HTTP status 500":    respondWith(http.StatusInternalServerError, setOf(publicJWK("b", b))),
		"invalid JSON":       ok("<html>"),
		"unexpected end":     ok(""),
		"found 0 keys":       ok(`{"keys":[]}`),
		"found 1001 keys":    serving(slices.Repeat([]string{publicJWK("b", b)}, jwksKeysMax+1)...),
		"array":              ok(`{"error":"busy"}`),
		"discovery document": ok(`{"jwks_uri":"https://id.example/keys"}`),
		"n is missing":       serving(`{"kty":"RSA","e":"AQAB"}`),
		"needs a kid":        serving(publicJWK("", a), publicJWK("", b)),
		"never accepted":     serving(`{"kid":"b","kty":"oct","k":"` + b64(make([]byte, 32)) + `"}`),
		"HTTPS to HTTP":      redirectTo("http://localhost/jwks", good),
		"5 redirects":        redirectTo(testIssuer+"/loop", nil),
	} {
		t.Run(logged, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, p, log := startWithProvider(t, "", serving(publicJWK("a", a)))
				p.set(broken)
				expect(t, v, tokenBy(t, b, "b"), parley.Unavailable)
				time.Sleep(2 * jwksRefresh)
				expect(t, v, tokenBy(t, a, "a"), nil)
				if text := log.String(); !strings.Contains(text, logged) || strings.Contains(text, "key=secret") {
					t.Errorf("log:\n%s", text)
				}
				p.set(redirectTo(testIssuer+"/moved", good))
				time.Sleep(jwksTimeout + jwksRetryMax + time.Second)
				expect(t, v, tokenBy(t, a, "a"), errKey)
				expect(t, v, tokenBy(t, b, "b"), nil)
			})
		})
	}
}

func TestHungJWKSHoldsFewCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, remote := newEdKey(), newEdKey()
		start := time.Now()
		v, _, _ := startWithProvider(t, writeKeyFile(t, "", setOf(publicJWK("local", local))), hang)
		var wg sync.WaitGroup
		var waiting atomic.Int32
		for range 256 {
			waiting.Add(1)
			wg.Go(func() {
				expect(t, v, tokenBy(t, remote, "remote"), parley.Unavailable)
				waiting.Add(-1)
			})
		}
		synctest.Wait()
		expect(t, v, tokenBy(t, local, "local"), nil)
		if n, took := waiting.Load(), time.Since(start); n != missWaitersMax || took != 0 {
			t.Errorf("%d callers wait, and startup and a known key took %v", n, took)
		}
		wg.Wait()
		wg.Go(func() { expect(t, v, tokenBy(t, remote, "remote"), errJWKSDown) })
		synctest.Wait()
		v.Close()
		wg.Wait()
		if took := time.Since(start); took != missWait {
			t.Errorf("took %v on the fake clock, want %v", took, missWait)
		}
	})
}

func TestJWKSSkipsUnusableKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		good, other := newECKey(), newECKey()
		secret := make([]byte, 32)
		v, _, _ := startWithProvider(t, "", serving(
			`7`, `{"kty":"future"}`, `{"kid":"enc","use":"enc",`+publicMembers(other)+`}`,
			`{"kid":"oct","kty":"oct","k":"`+b64(secret)+`"}`, publicJWK("good", good)))
		expect(t, v, tokenBy(t, good, "good"), nil)
		expect(t, v, tokenBy(t, other, "enc"), errKey)
		expect(t, v, tokenBy(t, must(jwk{"k": b64(secret)}.secretKey()), "oct"), errKey)
	})
}

func TestJWKSURLMustBeSecure(t *testing.T) {
	for url, allowed := range map[string]bool{
		"https://id.example/jwks": true, "http://127.0.0.1:9/jwks": true, "http://[::1]/jwks": true, "http://localhost/jwks": true,
		"http://id.example/jwks": false, "http://localhost.example/jwks": false, "http://127.0.0.1@id.example/": false,
		"id.example/jwks": false, "file:///keys.json": false, "https:///jwks": false, "https://id example": false,
	} {
		if err := CheckJWKSURL(url); (err == nil) != allowed {
			t.Errorf("%s: %v", url, err)
		}
	}
	p := &provider{respond: redirectTo("http://id.example/jwks", serving())}
	if _, err := must(newJWKSClient("http://localhost/jwks", p)).get(t.Context()); err == nil || p.count() != 1 {
		t.Errorf("a redirect from loopback to plain HTTP gave %v after %d requests", err, p.count())
	}
	if _, err := newVerifier("", Options{JWKSURL: testIssuer}, p); err == nil {
		t.Error("a JWKS URL was accepted without an issuer")
	}
}
