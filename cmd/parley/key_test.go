package main

import (
	"path/filepath"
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

func TestKeyListRefusesAMissingDataDirectory(t *testing.T) {
	empty := t.TempDir()
	if list := mustOutput(t, "key", "list", "--data", empty); !strings.HasPrefix(list, "ID") {
		t.Errorf("a directory without keys lists %q", list)
	}
	missing := filepath.Join(empty, "missing")
	if list, code := output(t, "key", "list", "--data", missing); code == 0 || list != "" {
		t.Errorf("a missing directory lists %q, and exits with %d", list, code)
	}
}
