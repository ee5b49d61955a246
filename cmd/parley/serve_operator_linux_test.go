package main

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/test/server"
)

// machine is a directory in which parley runs as an ordinary user, with a certificate authority that it does not trust.
type machine struct {
	*testing.T
	dir  string
	user *syscall.Credential
	vars *strings.Replacer
}

func newMachine(t *testing.T) *machine {
	dir, err := os.MkdirTemp("", "parley") // other users cannot enter t.TempDir
	m := &machine{T: t, dir: dir}
	m.must(err)
	t.Cleanup(func() {
		m.shell("chmod -R u+rwX .")
		m.must(os.RemoveAll(dir))
	})
	if os.Getuid() == 0 {
		m.user = &syscall.Credential{Uid: 65534, Gid: 65534}
		m.must(os.Chown(dir, 65534, 65534))
	}
	authority := httptest.NewUnstartedServer(http.NotFoundHandler())
	authority.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	authority.StartTLS()
	t.Cleanup(authority.Close)
	address := server.FreeAddress()
	m.vars = strings.NewReplacer(
		"DOMAIN", "--dev=false --keys keys.json --domain chat.test --acme-directory "+authority.URL,
		"CLUSTER", "--cluster-listen "+address+" --peers "+address,
		"MOCK", authority.Listener.Addr().String())
	keygen := m.serve("")
	keygen.Args = []string{"keygen", "keys.json"}
	_, err = keygen.Run(t.Context())
	m.must(err)
	return m
}

func (m *machine) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m *machine) enter(cmd *exec.Cmd) {
	cmd.Dir, cmd.SysProcAttr = m.dir, &syscall.SysProcAttr{Credential: m.user}
}

func (m *machine) shell(script string) {
	cmd := exec.Command("sh", "-ec", script)
	m.enter(cmd)
	_, err := server.Output(cmd)
	m.must(err)
}

func (m *machine) serve(flags string) *server.Process {
	p := server.Serve("data", strings.Fields("--head-size 8MiB "+m.vars.Replace(flags))...)
	p.Binary, p.Env, p.Prepare = "/proc/self/exe", []string{runAsParley + "=1", "PARLEY_URL=http://chat.test"}, m.enter
	return p
}

func TestCheckAgreesWithTheStart(t *testing.T) {
	m := newMachine(t)
	for _, c := range []struct{ script, flags, want string }{
		{"mkdir -m 0 data/.tls", "DOMAIN", "data/.tls"},
		{"mkdir -m 500 data/.tls", "DOMAIN", "data/.tls"},
		{"install -D -m 0 /dev/null data/.tls/certificate.pem", "DOMAIN", "certificate.pem"},
		{"install -D -m 0 /dev/null data/.tls/account.key", "DOMAIN", "account.key"},
		{"touch data/.tls", "DOMAIN", "not a directory"},
		{"chmod 500 data", "", "--data"},
		{"mkdir -m 0 data/wal", "", "data/wal"},
		{"echo junk >data/vapid.key", "", "VAPID"},
		{"echo junk >data/dev.key", "", "dev.key"},
		{"mkdir -m 500 archive", "--archive archive", "--archive"},
		{"mkdir -m 500 media", "--media-store media", "--media-store"},
		{"", "CLUSTER --region eu --nats nats://MOCK --nats-ca absent", "--nats-ca"},
		{"", "CLUSTER --region eu --nats nats://MOCK --nats-credentials absent", "--nats-credentials"},
		{"", "--redirect-listen 0", "requires --domain"},
		{"", "DOMAIN --redirect-listen true", "must be HOST:PORT"},
		{"mkdir -m 0 data/lost+found data/.tls", "", ""},
		{"install -D /dev/null data/.tls/certificate.pem", "DOMAIN", ""}, // the start replaces it
	} {
		m.shell("chmod -R u+rwX .; rm -rf data; mkdir data; " + c.script)
		out, err := m.serve(c.flags + " --check").Command(t.Context()).CombinedOutput()
		if (err == nil) != (c.want == "") || !strings.Contains(string(out), c.want) {
			t.Errorf("%+v: got %v: %s", c, err, out)
		}
	}
}

func TestIneffectiveSettingsWarn(t *testing.T) {
	m := newMachine(t)
	m.shell("mkdir -m 500 var")
	for flags, wants := range map[string][]string{
		"DOMAIN --head-growth 4 --buffered-log":            nil,
		"CLUSTER --head-growth 1 --metrics-by-node":        nil,
		"CLUSTER --head-growth 4 --buffered-log":           {"--head-growth", "--head-size 256MiB", "--buffered-log"},
		"CLUSTER --redis MOCK --gateway a":                 {"--gateway"},
		"--snapshot-rate 1MiB --metrics-by-node":           {"--snapshot-rate", "--metrics-by-node"},
		"--nats-ca a --nats-credentials b":                 {"--nats-ca", "--nats-credentials"},
		"--acme-directory https://MOCK":                    {"--acme-directory"},
		"--head-size 128KiB":                               {"using 8MiB"},
		"--head-size 1MiB":                                 {"at least 8MiB"},
		"--data var/lib/parley":                            {"cannot create"},
		"DOMAIN --listen 0.0.0.0:443 --redirect-listen 80": {"0.0.0.0:80"},
	} {
		out, err := m.serve(flags + " --check").Command(t.Context()).CombinedOutput()
		ofRunner := strings.Count(string(out), " variable=PARLEY_") - strings.Count(string(out), " variable=PARLEY_URL")
		ok := err == nil && (strings.Count(string(out), "WARN") > ofRunner) == (wants != nil)
		for _, want := range wants {
			ok = ok && strings.Contains(string(out), want)
		}
		if !ok {
			t.Errorf("%s: want warnings with %q, got %v: %s", flags, wants, err, out)
		}
	}

	m.shell("echo 'domain: chat.test' >parley.yaml")
	gateway := m.serve("")
	gateway.Args = []string{"gateway", "--config", "parley.yaml"}
	if out, _ := gateway.Command(t.Context()).CombinedOutput(); !strings.Contains(string(out), "--tls-cert") {
		t.Errorf("a gateway ignores domain silently: %s", out)
	}
}

func TestStartErrorsNameTheCure(t *testing.T) {
	m := newMachine(t)
	m.shell("mkdir -m 500 var")
	cases := map[string]string{"--data var/parley": "chown", "--listen MOCK": "another port", "DOMAIN --redirect-listen MOCK": "another port"}
	if first, _ := os.ReadFile("/proc/sys/net/ipv4/ip_unprivileged_port_start"); string(first) == "1024\n" {
		for _, flag := range []string{"--listen", "--gateways 1 --listen", "--admin-listen", "DOMAIN --redirect-listen"} {
			cases[flag+" 127.0.0.1:443"] = "setcap"
		}
	}
	for flags, want := range cases {
		if out, _ := m.serve(flags).Command(t.Context()).CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("%s: want %q in %s", flags, want, out)
		}
	}
}

// sendLargest sends a message of nearly the maximum size.
func (m *machine) sendLargest(client *http.Client, url, token string) {
	var group struct{ ID string }
	url += "/v1/conversations"
	m.must(server.Request(m.Context(), client, http.MethodPost, url, token, `{"kind": "group", "title": "a"}`, &group))
	message := fmt.Sprintf(`{"text": %q}`, strings.Repeat("a", 60_000))
	m.must(server.Request(m.Context(), client, http.MethodPost, url+"/"+group.ID+"/messages", token, message, nil))
}

func TestTinyHeadTakesTheLargestMessage(t *testing.T) {
	for _, flags := range []string{"", "CLUSTER"} {
		t.Run(flags, func(t *testing.T) {
			m := newMachine(t)
			p := server.Start(t, m.serve(flags+" --head-size 128KiB"))
			m.must(p.AwaitReady())
			token, err := server.DevToken(t.Context(), p.Address, "ann")
			m.must(err)
			m.sendLargest(server.Web, p.URL(), token)
		})
	}
}

func TestChangedDomainDegrades(t *testing.T) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	m, other := newMachine(t), t.TempDir()
	m.must(peer.Create(other)) // a valid certificate for another name
	pair, err := server.Output(exec.Command("cat", other+"/tls.key", other+"/tls.crt"))
	m.must(err)
	m.shell("mkdir -p data/.tls; echo '" + pair + "' >data/.tls/certificate.pem")
	m.shell("cp keys.json dev.key")
	token, err := server.Token(m.dir, "ann")
	m.must(err)
	for _, c := range []struct {
		flags   string
		failing bool
	}{{"DOMAIN", true}, {"DOMAIN --gateways 1", true}, {"--dev=false --keys keys.json", false}} {
		p := m.serve(c.flags)
		p.Cleanup(t)
		m.must(p.Launch())
		line, err := p.FirstLine()
		m.must(err)
		url := strings.TrimPrefix(line, "listening on ")
		var health strings.Builder
		m.must(server.Await(func() error {
			return server.Request(t.Context(), client, http.MethodGet, url+"/readyz?once", "", "", &health)
		}))
		metric, err := p.Metric("parley_tls_certificate_failing")
		if err != nil || (metric == 1) != c.failing || strings.Contains(health.String(), "certificate_failing") != c.failing {
			t.Errorf("%s: the metric is %v, %v; /readyz says %s", c.flags, metric, err, &health)
		}
		m.sendLargest(client, url, token)
		m.must(p.Stop())
	}
}

func TestRedirectToHTTPS(t *testing.T) {
	m := newMachine(t)
	p := m.serve("DOMAIN --redirect-listen 0")
	p.Cleanup(t)
	m.must(p.Launch())
	url, err := p.AwaitLog(`redirecting to HTTPS.* from=(\S+)\n`)
	m.must(err)
	for request, want := range map[string]string{
		"GET /":               "301 https://chat.test/",
		"HEAD /a%2Fb?c=d":     "301 https://chat.test/a%2Fb?c=d",
		"GET //other.test":    "301 https://chat.test//other.test",
		"POST /v1/admin/send": "400 ",
	} {
		method, path, _ := strings.Cut(request, " ")
		r, err := http.NewRequestWithContext(t.Context(), method, url+path, nil)
		m.must(err)
		response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
		m.must(err)
		m.must(response.Body.Close())
		if got := fmt.Sprint(response.StatusCode, " ", response.Header.Get("Location")); got != want {
			t.Errorf("%s: got %q, want %q", request, got, want)
		}
	}
	_, err = p.FirstLine()
	m.must(err)
	m.must(p.Stop())
}

func TestStrictTransportSecurity(t *testing.T) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	for flags, want := range map[string]string{
		"DOMAIN":                               "max-age=31536000",
		"DOMAIN --gateways 1":                  "max-age=31536000",
		"DOMAIN --gateways 1 --hsts-max-age 0": "",
		"--dev=false --keys keys.json --hsts-max-age 1h": "", // without TLS
	} {
		m, other := newMachine(t), t.TempDir()
		m.must(peer.Create(other))
		pair, err := server.Output(exec.Command("cat", other+"/tls.key", other+"/tls.crt"))
		m.must(err)
		m.shell("mkdir -p data/.tls; echo '" + pair + "' >data/.tls/certificate.pem")
		p := m.serve(flags)
		p.Cleanup(t)
		m.must(p.Launch())
		line, err := p.FirstLine()
		m.must(err)
		response, err := client.Get(strings.TrimPrefix(line, "listening on ") + "/")
		m.must(err)
		m.must(response.Body.Close())
		if got := strings.Join(response.Header.Values("Strict-Transport-Security"), ","); got != want {
			t.Errorf("%s: got %q, want %q", flags, got, want)
		}
		m.must(p.Stop())
	}
}
