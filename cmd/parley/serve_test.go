package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/parleychat/parley/node"
)

// TestServeUsage has calls that are wrong in themselves end before anything is
// opened.
func TestServeUsage(t *testing.T) {
	for _, args := range [][]string{
		{"serve"},
		{"serve", "--dev", "--keys", "keys.json"},
		{"serve", "--dev", "more"},
		{"serve", "--dev", "--redis-tls"},
		{"serve", "--dev", "--redis-tls-ca", "ca.pem"},
		{"serve", "--dev", "--redis", "127.0.0.1:1", "--redis-tls-cert", "cert.pem"},
		{"serve", "--dev", "--redis", "127.0.0.1:1", "--redis-tls=false", "--redis-tls-ca", "ca.pem"},
		{"serve", "--dev", "--redis", "redis://127.0.0.1:1"},
		{"serve", "--dev", "--redis-user", "parley"},
		{"serve", "--dev", "--redis-password-file", "x"},
		{"serve", "--dev", "--redis-prefix", "x"},
		{"serve", "--dev", "--gateway", "a"},
		{"serve", "--dev", "--tls-cert", "cert.pem"},
		{"serve", "--dev", "--proxy-from", "10.0.0.0/8,lb.example"},
		{"serve", "--dev", "--gateways", "-1"},
		{"serve", "--dev", "--gateways", "999"},
		{"serve", "--dev", "--sessions", "0"},
		{"serve", "--dev", "--pollers", "-1"},
		{"serve", "--dev", "--pollers", "33"},
		{"serve", "--dev", "--origin", "https://a.example/"},
		{"serve", "--dev", "--origin", "https://a.example,b.example"},
		{"serve", "--dev", "--origin", "https://*.example"},
		{"serve", "--dev", "--origin", "https://a.example:443"},
		{"serve", "--dev", "--login", "app.example.com/token"},
		{"serve", "--dev", "--login", "javascript:alert(1)"},
		{"serve", "--dev", "--login", "https://a.example/%zz"},
		{"serve", "--dev", "--login", "//app.example.com/token"},
		{"serve", "--dev", "--login", `/\app.example.com/token`},
		{"serve", "--dev", "--login", "https://a.example;script-src/token"},
		{"serve", "--dev", "--login", "https://ann:secret@a.example/token"},
		{"serve", "--dev", "--media-uploads", "0"},
		{"serve", "--dev", "--scrub-every", "-1h"},
		{"serve", "--dev", "--erase-within", "0s"},
		{"serve", "--dev", "--archive-keep", "0s"},
		{"serve", "--dev", "--scrub-rate", "0"},
		{"serve", "--dev", "--media-relay"},
		{"serve", "--dev", "--media-store", "gs://bucket"},
		{"serve", "--dev", "--seal-after", "0"},
		{"store"},
		{"gateway"},
		{"gateway", "--store", "data", "--listen", "fd:0"},
		{"gateway", "--store", "data", "--sessions", "20000000"},
		{"gateway", "--store", "data", "--origin", "a.example"},
	} {
		if code := run(args); code != 2 {
			t.Errorf("%q ended with %d", args, code)
		}
	}
}

func TestOriginsThatBrowsersName(t *testing.T) {
	for _, o := range []string{"*", "https://chat.example.com", "http://localhost:5173", "http://[::1]:8080", "capacitor://localhost", "file://", "null"} {
		c := node.GatewayConfig{}
		c.Gateway.SessionsMax, c.Gateway.Origins = 1, []string{o}
		if err := checkSocketFlags(&c); err != nil {
			t.Error(err)
		}
	}
}

func TestLoginsOfApps(t *testing.T) {
	for _, l := range []string{"", "/chat-token", "https://app.example.com/chat/token?for=parley", "https://app.example.com", "http://[::1]:3000/token"} {
		if !loginForm.MatchString(l) {
			t.Errorf("--login %q is refused", l)
		}
	}
}

// What the unit for systemd starts is a call that there is.
func TestUnitStartsTheServer(t *testing.T) {
	b, err := os.ReadFile("../../deploy/systemd/parley.service")
	if err != nil {
		t.Fatal(err)
	}
	call := regexp.MustCompile(`(?m)^ExecStart=\S*parley serve (.*)$`).FindSubmatch(b)
	if call == nil {
		t.Fatal("it starts no server")
	}
	if err := serveCommand().ParseFlags(strings.Fields(string(call[1]))); err != nil {
		t.Error(err)
	}
	// It starts again however often it fails, and may have the port of HTTPS.
	for _, line := range []string{"StartLimitIntervalSec=0", "OOMPolicy=continue", "AmbientCapabilities=CAP_NET_BIND_SERVICE"} {
		if !strings.Contains(string(b), "\n"+line+"\n") {
			t.Errorf("it has no %s", line)
		}
	}
}
