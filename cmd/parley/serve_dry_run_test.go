package main

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// startIssuer serves the discovery document of one realm, and returns its issuer.
func startIssuer(t *testing.T) string {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch realm, ok := strings.CutSuffix(r.URL.Path, "/.well-known/openid-configuration"); {
		case !ok:
			t.Errorf("--check requested %s", r.URL)
		case realm == "/acme":
			_, _ = fmt.Fprintf(w, `{"issuer":"http://%[1]s/acme","jwks_uri":"http://%[1]s/keys"}`, r.Host)
		case realm == "/acme-down":
			w.WriteHeader(http.StatusBadGateway)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(provider.Close)
	return provider.URL + "/acme"
}

func TestCheckWritesAndBindsNothing(t *testing.T) {
	issuer := startIssuer(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	address := taken.Addr().String()
	for _, more := range []string{
		"dev: true",
		"dev: true\ngateways: 2",
		"dev: true\ncluster-listen: " + address + "\npeers: [" + address + "]",
		"issuer: " + issuer,
		"issuer: " + issuer + "-down",
		"issuer: " + issuer + "\nmoderator-client-id: console\nmoderators: [Trust and Safety=read + audit, b=read]",
		"issuer: " + issuer + "\noidc-client-id: chat\nbrand-name: Acme\nbrand-color: '#5b3cc4'\npush-contact: ops@example.com",
	} {
		dir := t.TempDir()
		file := writeConfig(t, "data: "+dir+"/data\narchive: "+dir+"/archive\nmedia-store: file://"+dir+"/media\nlisten: "+address+"\n"+more)
		if out, err := execute("serve", "--config", file, "--check"); err != nil || out != "the configuration is valid\n" {
			t.Errorf("%q: got %q, %v", more, out, err)
		}
		if written, _ := os.ReadDir(dir); len(written) > 0 {
			t.Errorf("%q: --check created %v", more, written)
		}
	}
}

func TestCheckFindsMistakes(t *testing.T) {
	dir := t.TempDir()
	junk := filepath.Join(dir, "junk")
	if err := os.WriteFile(junk, []byte("junk"), 0o600); err != nil {
		t.Fatal(err)
	}
	issuer := "issuer: " + startIssuer(t)
	dev, oidc := "dev: true\n", issuer+"\noidc-client-id: chat\n"
	for settings, want := range map[string]string{
		"keys: " + junk: "junk",
		dev + "tls-cert: " + junk + "\ntls-key: " + junk:        "--tls-cert",
		dev + "archive: " + junk:                                "is not a directory",
		dev + "push-contact: nobody":                            "--push-contact",
		dev + "vapid-key-file: " + junk:                         "VAPID",
		dev + "cluster-listen: 7081\npeers: [127.0.0.1:7082]":   "--peers",
		dev + "check: true":                                     "only valid on the command line",
		dev + "oidc-client-id: chat":                            "--dev cannot be combined",
		dev + "brand-color: 'red;x'":                            "--brand-color",
		dev + "brand-name: " + strings.Repeat("x", 61):          "--brand-name",
		dev + "brand-logo: " + junk:                             "not a PNG or SVG",
		"oidc-client-id: chat":                                  "requires --issuer",
		"issuer: http://id.example\noidc-client-id: chat":       "https://",
		"issuer: 'https://127.0.0.1:1/?a'\noidc-client-id: app": "without a query",
		oidc + "login: /token":                                  "--login",
		oidc + "oidc-scopes: [profile]":                         "must include openid",
		issuer + "/":                                            "set --issuer to exactly",
		issuer + "x":                                            "check the realm",
		dev + "moderators: staff":                               "requires --issuer",
		oidc + "moderators: staff=tokens":                       "cannot have the scope",
		oidc + "moderators: staff=":                             "cannot have the scope",
		oidc + "moderators: =read":                              "each entry",
		oidc + "moderators: staff=read,users":                   "not a comma",
		oidc + "moderators: Ann\nmoderator-claim: name":         "users can change",
		oidc + "moderator-claim: roles":                         "require --moderators",
		oidc + "oidc-client-secret-file: " + dir + "/absent":    "absent",
	} {
		_, err := execute("serve", "--check", "--data", dir+"/data", "--config", writeConfig(t, settings))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", settings, err, want)
		}
	}
}

func TestCheckWarnsAboutTheDescriptorLimit(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for flags, warns := range map[string]bool{"": false, "--sessions 480": false, "--sessions 481": true} {
		script := `ulimit -n 512 && ulimit -Sn 128 && exec "$0" serve --dev --check --data data ` + flags
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script, program)
		cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), runAsParley+"=1")
		if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "fewer connections than --sessions") != warns {
			t.Errorf("%q: got %q, %v", flags, out, err)
		}
	}
}
