package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/config"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/node"
)

const testWebhookSecret = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n"

// loadWebhooks returns the endpoints that a config file and flags describe.
func loadWebhooks(path string, args ...string) ([]node.Webhook, error) {
	var s webhookFlags
	var c node.Config
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	s.add(f)
	addConfigFlag(f)
	if err := f.Parse(append(args, "--config", path)); err != nil {
		return nil, err
	}
	sources, err := config.Load(f, serveCommand().Flags())
	if err == nil {
		err = sources.Explain(s.apply(f, &c))
	}
	return c.Webhooks, err
}

func TestWebhookSettings(t *testing.T) {
	secret := writeConfig(t, testWebhookSecret)
	path := writeConfig(t, fmt.Sprintf(`webhook-url: https://example.com/one
webhook-secret-file: &secret %s
webhook-types: message.created, member.*
webhooks:
  - name: acme
    url: https://example.com/two?a=1,2&b=3
    secret-file: *secret
    types: [user.erased, "*"]
    tenants: [7, 010]
    batch-size: 020
    timeout: 1m
  - {name: Other_2, url: "https://example.com/three", secret-file: *secret}
`, secret))
	want := []node.Webhook{
		{URL: "https://example.com/one", Types: []string{"message.created", "member.*"}, BatchSize: 100, Timeout: 15 * time.Second},
		{
			Name:      "acme",
			URL:       "https://example.com/two?a=1,2&b=3",
			Types:     []string{"user.erased", "*"},
			Tenants:   []parley.TenantID{7, 10},
			BatchSize: 20,
			Timeout:   time.Minute,
		},
		{Name: "Other_2", URL: "https://example.com/three", BatchSize: 100, Timeout: 15 * time.Second},
	}
	for i := range want {
		want[i].Secret = testWebhookSecret
	}
	if got, err := loadWebhooks(path); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
	if got, err := loadWebhooks(path, "--webhooks=[]"); err != nil || !reflect.DeepEqual(got, want[:1]) {
		t.Errorf("with a flag that replaces the list: got %+v and %v", got, err)
	}
	t.Setenv("PARLEY_WEBHOOKS", `[{"name": "a", "url": "https://example.com/?hunter2", "secret": "hunter2"}]`)
	const unknownKey = `PARLEY_WEBHOOKS: line 1: unknown key "secret"; the nearest valid key is "secret-file"`
	if _, err := loadWebhooks(path); fmt.Sprint(err) != unknownKey {
		t.Errorf("with an invalid variable: %v", err)
	}
}

func TestWebhookSettingErrors(t *testing.T) {
	const entry = "webhooks:\n- name: a\n  url: https://example.com\n  secret-file: SECRET\n"
	const single = "webhook-url: https://example.com\nwebhook-secret-file: "
	many := "webhooks:\n"
	for i := range 33 {
		many += fmt.Sprintf("- {name: n%d, url: 'https://example.com', secret-file: x}\n", i)
	}
	files := strings.NewReplacer("SECRET", writeConfig(t, testWebhookSecret), "INVALID", writeConfig(t, "hunter2"))
	for text, want := range map[string]string{
		entry + "  tennants: [1]":           `FILE:5: unknown key "tennants"; the nearest valid key is "tenants"`,
		entry + "  name: b":                 `FILE:5: duplicate key "name"`,
		entry + "  tenants: []":             "FILE:5: tenants has no value",
		entry + "  tenants: [acme]":         `FILE:5: invalid value for tenants: "acme" is not a tenant ID`,
		entry + "  types: [message.create]": `unknown event type "message.create"`,
		entry + "  batch-size: 0":           "FILE:5: invalid value for batch-size: 0 must be between 1 and 1000",
		entry + "  timeout: 15":             `FILE:5: invalid value "15" for timeout: expected a duration`,
		entry + "- name: a":                 `FILE:5: invalid value for name: another webhook is named "a"`,
		entry + "- name: b":                 "FILE:5: this entry has no secret-file",
		entry + "- url: x":                  "FILE:5: this entry has no name",
		entry + "- https://example.com":     `FILE:5: expected "key: value" lines`,
		"webhooks:\n  name: a":              "FILE:2: expected a list",
		many:                                "FILE:34: webhooks has more than 32 entries",

		strings.Replace(entry, "name: a", "name: a/b", 1):   `FILE:2: invalid value for name: "a/b" must be`,
		strings.Replace(entry, "https://", "u:hunter2@", 1): "FILE:3: invalid value for url: expected an http",
		strings.Replace(entry, "SECRET", "./missing", 1): `secret-file of "a": open ./missing: ` +
			`no such file or directory (webhooks is set by FILE:1)`,

		"webhook-url: https://example.com":  "--webhook-url requires --webhook-secret-file",
		"webhook-types: gap":                "--webhook-types requires --webhook-url",
		single + "INVALID":                  "line 1: the secret does not start with whsec_",
		single + "whsec_hunter2":            "not the secret itself (webhook-secret-file is set by FILE:2)",
		single + "SECRET\nwebhook-types: x": "(webhook-types is set by FILE:3)",
	} {
		path := writeConfig(t, files.Replace(text))
		_, err := loadWebhooks(path)
		if got := fmt.Sprint(err); !strings.Contains(got, strings.ReplaceAll(want, "FILE", path)) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// A gateway reads the same file as the store, and needs no access to the secrets.
func TestDocumentedWebhooksLoadInEveryCommand(t *testing.T) {
	page, err := os.ReadFile("../../docs/backend/events.md")
	if err != nil {
		t.Fatal(err)
	}
	path := writeConfig(t, regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(string(page))[1])
	for _, name := range []string{"serve", "store", "gateway", "health"} {
		cmd, _, err := rootCommand().Find([]string{name})
		if err := errors.Join(err, cmd.ParseFlags([]string{"--config", path})); err != nil {
			t.Fatal(err)
		}
		if _, err := config.Load(cmd.Flags(), configSchema(cmd)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWebhooksUnderASupervisor(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("--gateways is tested on Linux only")
	}
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	requests := make(chan string, 16)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- r.URL.Path + " " + string(body)
	}))
	defer receiver.Close()
	dir := t.TempDir()
	key, err := auth.CreateAPIKey(dir, "test", 0, auth.Scopes...)
	if err != nil {
		t.Fatal(err)
	}
	s := server.Serve(dir, "--gateways=1", "--config",
		writeConfig(t, fmt.Sprintf(`
webhook-url: %[1]s/single?hunter2
webhook-secret-file: %[2]s
webhook-types: [conversation.created]
webhooks:
  - {name: a, url: "%[1]s/named?hunter2", secret-file: %[2]s, types: [message.*], tenants: [0, 1]}
`, receiver.URL, writeConfig(t, testWebhookSecret))))
	s.Prepare = func(cmd *exec.Cmd) { cmd.SysProcAttr.Setsid = true }
	startSelf(t, s)
	for _, step := range [][2]string{
		{"users", `{"users":[{"user":"ann"},{"user":"bob"}]}`},
		{"messages", `{"from":"ann","users":["bob"],"text":"hello"}`},
	} {
		if err := server.Request(ctx, server.Web, http.MethodPost, s.URL()+"/v1/admin/"+step[0], key, step[1], nil); err != nil {
			t.Fatalf("%s: %v", step[0], err)
		}
	}
	for want := map[string]string{"/single": "conversation.created", "/named": "message.created"}; len(want) > 0; {
		select {
		case got := <-requests:
			path, body, _ := strings.Cut(got, " ")
			if want[path] == "" || !strings.Contains(body, want[path]) || strings.Count(body, "specversion") != 1 {
				t.Fatalf("unexpected request %s", got)
			}
			delete(want, path)
		case <-ctx.Done():
			t.Fatalf("still waiting for %v", want)
		}
	}

	processes, _ := filepath.Glob("/proc/[0-9]*")
	children := 0
	for _, process := range processes {
		if status, _ := os.ReadFile(process + "/status"); strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", s.PID())) {
			children++
			if args, err := os.ReadFile(process + "/cmdline"); err != nil || strings.Contains(string(args), "hunter2") {
				t.Errorf("a child has the arguments %q (%v)", args, err)
			}
		}
	}
	if children != 2 {
		t.Errorf("found %d child processes, want 2", children)
	}
}
