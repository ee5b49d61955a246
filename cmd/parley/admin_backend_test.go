package main

import (
	"errors"
	"strings"
	"testing"
)

func TestAdminRunsTickets(t *testing.T) {
	a := newAdminClient(t)
	a.ok("profile", "agent", "--name", "Support", "--metadata", `{"team": 7}`)
	a.prints([]string{"user", "agent"}, `"name":"Support"`, `"metadata":{"team":7}`)
	a.prints([]string{"create", "--as", "ann", "--title", "Open", "--open-history"}, `"open_history":true`)
	var ticket struct{ ID string }
	a.decode(a.ok("create", "--as", "ann", "--title", "Ticket", "--metadata", `{"state": "a,b"}`), &ticket)
	a.ok("send", "earlier", "--from", "ann", "--conversation", ticket.ID)
	a.ok("add", ticket.ID, "agent", "--share-history")
	a.prints([]string{"export", "agent"}, `"text":"earlier"`)
	for flags, want := range map[string]int{
		"--order activity": 2, "--member ann --member agent": 1, "--metadata state:a,b": 1, "--kind channel": 0,
		"--member agent --last-message-not-from ann": 0, "--member agent --last-message-not-from agent": 1,
	} {
		if out := a.ok(strings.Fields("conversations " + flags)...); strings.Count(out, "\n") != want {
			t.Errorf("%s printed %s, want %d lines", flags, out, want)
		}
	}
	for _, args := range [][]string{{"profile", "agent"}, {"profile", "agent", "--metadata", "7"}, {"conversations", "--member", ""}} {
		if _, _, err := a.run("", args...); !errors.Is(err, errUsage) {
			t.Errorf("%q: got %v, want a usage error", args, err)
		}
	}
}
