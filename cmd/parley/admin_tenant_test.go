package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

// connectAllTenants creates a key for all tenants with the command.
func connectAllTenants(t *testing.T, s *chatServer, scopes string) *adminClient {
	t.Helper()
	key, _ := output(t, "key", "create", "service", "--all-tenants", "--scope", scopes, "--data", s.config.Data)
	a := &adminClient{t: t, url: "http://" + s.config.Listen, key: strings.TrimSpace(key)}
	testenv.Await(t, func() error {
		_, _, err := a.run("", "usage")
		return err
	})
	return a
}

func TestAdminChoosesATenant(t *testing.T) {
	s := newChatServer(t)
	ordinary := connectAdmin(t, "http://"+s.config.Listen, s.config.Data)
	all := connectAllTenants(t, s, "read,users")
	all.ok("--tenant", "7", "profile", "zoe", "--name", "Zoe")
	if got := all.ok("--tenant", "7", "users"); !strings.Contains(got, "zoe") || strings.Contains(got, "ann") {
		t.Errorf("tenant 7 has %s", got)
	}
	if got := all.ok("usage", "--since", "2027-01-01"); !strings.Contains(got, `{"tenant":0,"users":3,`) ||
		!strings.Contains(got, `{"tenant":7,"users":1,`) || !strings.Contains(got, `"since":"2027-01-01T00:00:00Z"`) {
		t.Errorf("the usage is %s", got)
	}
	if list, _ := output(t, "key", "list", "--data", s.config.Data); !strings.Contains(list, "service  all ") {
		t.Errorf("the keys are\n%s", list)
	}
	for _, c := range []struct {
		a          *adminClient
		args, want string
	}{
		{all, "users", "choose one with --tenant"},
		{all, "--tenant 010 users", "without leading zeros"},
		{all, "--tenant= users", "expected an integer"},
		{all, "--tenant 4294967296 users", "expected an integer"},
		{all, "erase-tenant acme", "invalid tenant"},
		{all, "--tenant 8 erase-tenant 7", "differs"},
		{ordinary, "--tenant 0 users", "--all-tenants"},
		{ordinary, "erase-tenant 0", "--all-tenants"},
	} {
		if _, _, err := c.a.run("", strings.Fields(c.args)...); !errors.Is(err, errUsage) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want a usage error with %q", c.args, err, c.want)
		}
	}
	all.key += "x"
	if _, _, err := all.run("", "usage"); err == nil || strings.Contains(err.Error(), "older") {
		t.Errorf("an unknown key: %v", err)
	}
}

func TestMigrateAndTraceChooseATenant(t *testing.T) {
	s := newChatServer(t)
	all, export := connectAllTenants(t, s, allScopes), t.TempDir()
	for name, text := range map[string]string{
		"users.jsonl":         `{"id":"zoe","name":"Zoe"}`,
		"conversations.jsonl": `{"id":"old","kind":"group","title":"Acme","members":[{"user":"zoe","role":"owner"}]}`,
	} {
		if err := os.WriteFile(filepath.Join(export, name), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	all.ok("--tenant", "7", "migrate", "--from", "parley", export)
	if got := all.ok("--tenant", "0", "users") + all.ok("--tenant", "0", "conversations"); strings.Contains(got, "zoe") {
		t.Errorf("tenant 0 has %s", got)
	}
	var moved struct{ ID string }
	all.decode(all.ok("--tenant", "7", "conversations"), &moved)
	for tenant, want := range map[string]string{"7": "message 1 of " + moved.ID, "8": "not_member"} {
		text, err := traced(t, "--url", all.url, "--key", all.key, "--tenant", tenant, moved.ID, "1")
		if !strings.Contains(text, want) {
			t.Errorf("tenant %s: got %q, %v; want %q", tenant, text, err, want)
		}
	}
	if _, err := traced(t, "--url", all.url, "--key", all.key, moved.ID, "1"); !errors.Is(err, errUsage) {
		t.Errorf("without a tenant: %v", err)
	}
}

func TestTenantsGuide(t *testing.T) {
	testenv.Require(t, "bash", "curl", "jq")
	page, err := os.ReadFile("../../docs/backend/tenants.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := map[string]string{"sh": `export PATH="$PWD/bin:$PATH"` + "\n"}
	for _, block := range regexp.MustCompile("(?s)```(sh|text)\n(.*?)```").FindAllStringSubmatch(string(page), -1)[1:] { // the first serves
		blocks[block[1]] += block[2]
	}
	s := newChatServer(t)
	s.end()
	s.config.RequireTenant = true
	s.start()
	if got := cloneOf(t, s)(blocks["sh"]); got != blocks["text"] {
		t.Errorf("the examples print\n%s\nand the page says\n%s", got, blocks["text"])
	}
}
