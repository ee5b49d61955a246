package main

import (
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
