package push

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// Only TestGuardAtDialTime connects to anything, and only to its own listener.

func TestGuardAddresses(t *testing.T) {
	exempt := guard{netip.MustParsePrefix("10.1.0.0/16"), netip.MustParsePrefix("fd00:1::/32")}
	for _, test := range []struct {
		addresses    string
		https, plain error
	}{
		{"0.0.0.0 127.0.0.1 127.9.9.9 10.2.0.1 172.16.0.1 192.168.1.1 169.254.1.1 100.64.0.1 224.0.0.1 255.255.255.255", errPrivate, errPrivate},
		{":: ::1 fe80::1 fe80::1%eth0 fd00:2::1 ff02::1 ::ffff:127.0.0.1 ::127.0.0.1 " +
			"64:ff9b::7f00:1 64:ff9b::a01:1 2002:7f00:1:: 2001::1", errPrivate, errPrivate},
		{"17.0.0.1 172.32.0.1 ::ffff:17.0.0.1 64:ff9b::1100:1 2a00::1", nil, errPlainHTTP},
		{"10.1.2.3 ::ffff:10.1.2.3 fd00:1::5", nil, nil},
	} {
		for text := range strings.FieldsSeq(test.addresses) {
			ip := netip.MustParseAddr(text)
			if https, plain := exempt.permit(ip, true), exempt.permit(ip, false); !errors.Is(https, test.https) || !errors.Is(plain, test.plain) {
				t.Errorf("%s: HTTPS: %v; HTTP: %v", text, https, plain)
			}
		}
	}
}

func TestGuardURLs(t *testing.T) {
	for want, urls := range map[string]string{
		"https:// URL": "secret //a.example/secret ftp://a.example/secret https:///secret " +
			"https:secret https://a.example/secret%zz https://ä.example/secret",
		"password": "https://u:p@a.example/secret",
		"port":     "https://a.example:0/secret https://a.example:65536/secret",
		"DNS name": "https://2130706433/secret https://0x7f.1/secret " +
			"https://0177.0.0.1/secret https://127.1/secret https://a..example/secret",
		"public address": "https://127.0.0.1/secret https://127.0.0.1./secret " +
			"https://[::1]:8443/secret https://LOCALHOST./secret https://a.localhost/secret",
		"plain HTTP is al": "http://a.example/secret http://17.0.0.1/secret",
	} {
		for address := range strings.FieldsSeq(urls) {
			_, err := guard(nil).endpoint(address)
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s: got %v, want %q", address, err, want)
			}
		}
	}
	for address, want := range map[string]string{
		"HTTPS://A.Example:443/Ab?up=1": "https://a.example/Ab?up=1", "https://a.example:8443/a%2Fb": "https://a.example:8443/a%2Fb",
		"https://[2a00::1]/x":    "https://[2a00::1]/x",
		"https://[2a00::]:443/x": "https://[2a00::]/x",
		"http://localhost:81/x":  "http://localhost:81/x",
	} {
		if u, err := (guard{netip.MustParsePrefix("127.0.0.1/32")}).endpoint(address); err != nil || u.String() != want {
			t.Errorf("%s: got %v, %v; want %s", address, u, err, want)
		}
	}
}

// A name that resolves to a private address passes the check of the URL, so the transports
// must refuse by themselves.
func TestGuardAtDialTime(t *testing.T) {
	s := httptest.NewServer(http.NotFoundHandler())
	defer s.Close()
	key, err := EnsureVAPIDKey(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for network, want := range map[string]error{"10.0.0.0/8": errPrivate, "127.0.0.1/32": nil} {
		w, err := newWeb(WebOptions{Contact: "ops@example.com", KeyFile: key}, guard{netip.MustParsePrefix(network)})
		if err != nil {
			t.Fatal(err)
		}
		for i, transport := range []*http.Transport{w.browsers, w.other, w.plain} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.URL, nil)
			if err != nil {
				t.Fatal(err)
			}
			x := exchange{transport: transport}
			if _, err := x.Do(r); !errors.Is(err, want) || (x.outcome("").result == Blocked) != (want != nil) || transport.Proxy != nil {
				t.Errorf("transport %d with %s allowed: %v, %v", i, network, err, x.outcome(""))
			}
		}
		w.close()
	}
}

func TestRetryAfterDate(t *testing.T) {
	now := time.Date(2026, 12, 1, 8, 0, 0, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"Tue, 01 Dec 2026 08:01:30 GMT": 90 * time.Second,
		"Tue, 01 Dec 2026 07:00:00 GMT": 0,
		"soon":                          0,
	} {
		if got := retryAfter(value, now); got != want {
			t.Errorf("%q: got %v, want %v", value, got, want)
		}
	}
}
