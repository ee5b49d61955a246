package main

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

func TestKeyCreateSaysThatAddingMembersGivesAccess(t *testing.T) {
	for scopes, want := range map[string]bool{
		"conversations": true, "users,conversations,messages": true, "conversations,read": false, "conversations,tokens": false, "users": false,
	} {
		var key, note strings.Builder
		cmd := keyCommand()
		cmd.SetOut(&key)
		cmd.SetErr(&note)
		cmd.SetArgs([]string{"create", "backend", "--scope", scopes, "--data", t.TempDir()})
		if err := cmd.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(note.String(), "the past of a channel") != want || len(strings.Fields(key.String())) != 1 {
			t.Errorf("--scope %s prints %q and the note %q; want a note: %t", scopes, &key, &note, want)
		}
	}
}

func TestKeyCommandsNameAWrongDataDirectory(t *testing.T) {
	empty := t.TempDir()
	missing := filepath.Join(empty, "missing")
	for _, c := range []struct {
		command, data string
		fails         bool
	}{
		{"list", missing, true}, {"revoke abc", missing, true}, {"create backend --scope users", missing, true},
		{"list", empty, false}, {"revoke abc", empty, true},
	} {
		var out, note strings.Builder
		cmd := keyCommand()
		cmd.SetOut(&out)
		cmd.SetErr(&note)
		cmd.SetArgs(append(strings.Fields(c.command), "--data", c.data))
		err := cmd.ExecuteContext(t.Context())
		if (err != nil) != c.fails || !strings.Contains(note.String(), strconv.Quote(c.data)) {
			t.Errorf("key %s --data %s prints the note %q, and returns %v", c.command, c.data, &note, err)
		}
	}
}
