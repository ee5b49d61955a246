package main

import (
	"errors"
	"strings"
	"testing"
)

func TestAdminRunsARoom(t *testing.T) {
	a := newAdminClient(t)
	show := []string{"create", "--room", "--title", "Final", "--external-id", "match"}
	a.prints(show, `"public":true`, `"send":"member"`, `"backend_owned":true`)
	a.ok("controls", "external:match", "--max-length", "200", "--slow-mode", "3s", "--pause-newcomers", "5m")
	a.prints(show, `"max_length":200`, `"slow_mode":3`, `"joined_before"`)
	a.ok("controls", "external:match", "--pause-newcomers", "0", "--public=false")
	if out := a.ok(show...); strings.Contains(out, "joined_before") || strings.Contains(out, "public") {
		t.Errorf("the controls were not lifted: %s", out)
	}
	a.ok("profile", "bob", "--name", "Bob")
	a.ok("ban", "external:match", "bob", "--for", "1h", "--delete-messages")
	a.prints([]string{"bans", "external:match"}, `"bob":"2`)
	for _, args := range []string{"ban x bob --for 0", "controls x", "controls x --slow-mode 1500ms", "controls x --pause-newcomers -1m"} {
		if _, _, err := a.run("", strings.Fields(args)...); !errors.Is(err, errUsage) {
			t.Errorf("%s: got %v, want a usage error", args, err)
		}
	}
}
