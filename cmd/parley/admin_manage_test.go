package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/parleychat/parley/client"
)

// prints runs a command that must succeed, and whose output must contain each of want.
func (a *adminClient) prints(args []string, want ...string) {
	a.t.Helper()
	out := a.ok(args...)
	for _, w := range want {
		if !strings.Contains(out, w) {
			a.t.Errorf("%q printed %s, want %s", args, out, w)
		}
	}
}

func TestAdminManagesConversations(t *testing.T) {
	a := newAdminClient(t)
	create := []string{
		"create", "--as", "shop", "--title", "Order", "--members", "ann", "--external-id", "order 17/a", "--metadata", `{"n": 17}`,
	}
	var order struct{ ID string }
	a.decode(a.ok(create...), &order)
	a.prints(create, order.ID, `"metadata":{"n":17}`)
	a.prints([]string{"create", "--as", "shop", "--title", "News", "--channel"}, `"kind":"channel"`)
	a.prints([]string{"conversations", "--external-id", "order 17/a"}, order.ID)
	for command, want := range map[string]int{"users": 4, "conversations": 2, "conversations --external-id none": 0} {
		if out := a.ok(strings.Fields(command)...); strings.Count(out, "\n") != want {
			t.Errorf("%s printed %s, want %d lines", command, out, want)
		}
	}

	show := []string{"conversation", order.ID}
	a.ok("update", order.ID, "--title", "Shipped", "--description", "By post", "--policy", "admins_send", "--timer", "24h")
	a.prints(show, `"title":"Shipped"`, `"description":"By post"`, `"admins_send":true`, `"metadata":{"n":17}`)
	a.prints([]string{"list", "ann"}, `"timer":86400`)
	a.ok("update", order.ID, "--policy", "", "--metadata", "{}")
	if out := a.ok(show...); strings.Contains(out, "metadata") || strings.Contains(out, "policy") || !strings.Contains(out, "Shipped") {
		t.Errorf("after removing the policy and metadata: %s", out)
	}
	a.fails("body.policy.silent", "update", order.ID, "--policy", "silent")

	a.ok("add", order.ID, "bob", "u55")
	a.ok("role", order.ID, "bob", "admin")
	a.fails("body.role", "role", order.ID, "bob", "king")
	a.prints(show, `"user":"bob","role":"admin"`, `"user":"u55"`)
	a.ok("remove", order.ID, "u55")
	a.ok("ban", order.ID, "bob")
	if out := a.ok(show...); strings.Contains(out, "bob") || strings.Contains(out, "u55") {
		t.Errorf("after removing u55 and banning bob: %s", out)
	}
	a.prints([]string{"bans", order.ID}, `{"users":["bob"]}`)
	a.fails("not_allowed", "add", order.ID, "bob")
	a.ok("unban", order.ID, "bob")
	a.ok("add", order.ID, "bob")

	a.ok("suspend", "bob")
	a.prints([]string{"users"}, `"suspended":true`)
	a.ok("suspend", "bob", "--for", "72h", "--reason", "spam")
	a.prints([]string{"user", "bob"}, `"until"`, `"spam"`)
	a.ok("reports", "--about", "bob")
	a.fails("unknown_user", "reports", "--about", "nobody")
	a.ok("reinstate", "bob")
	a.fails("unknown_user", "reinstate", "nobody")
	a.fails("not_member", "delete-conversation", "00000000-0000-4000-8000-000000000001")

	a.ok("update", order.ID, "--encrypt")
	a.prints(show, `"encrypted":true`)
	_, _, err := a.run(`{"from": "ann", "at": "2024-05-01T12:00:00Z", "text": "hello"}`, "import", order.ID)
	if err == nil || !strings.Contains(err.Error(), "end-to-end encrypted") {
		t.Errorf("import into an encrypted conversation: %v", err)
	}

	for _, args := range [][]string{
		{"create"}, {"create", "--as", "shop", "--metadata", "[]"}, {"update", order.ID}, {"add", order.ID},
		{"conversations", "--external-id", ""}, {"revoke", "ann", ""}, {"import"}, {"import", order.ID, "--encoding", "x"},
	} {
		if _, _, err := a.run("", args...); !errors.Is(err, errUsage) {
			t.Errorf("%q: got %v, want a usage error", args, err)
		}
	}
}

func TestAdminRevokesDevices(t *testing.T) {
	server := newChatServer(t)
	a := connectAdmin(t, "http://"+server.config.Listen, server.config.Data)
	for _, user := range []string{"ann", "bob"} {
		device := startTalker(t, chatFlags{as: user, url: server.url()})
		device.sees("* online")
		args := []string{"revoke", user}
		if user == "ann" {
			var shown struct{ Devices []struct{ ID string } }
			a.decode(a.ok("user", user), &shown)
			args = append(args, shown.Devices[0].ID)
		}
		a.ok(args...)
		if err := <-device.done; !errors.Is(err, client.ErrRevoked) {
			t.Errorf("%q: the client ended with %v", args, err)
		}
	}
}
