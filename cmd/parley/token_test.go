package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/access/auth"
)

// Who has no development key is told what gives tokens there, and not to start a server that anybody can enter.
func TestTokenWithoutADevelopmentKey(t *testing.T) {
	cmd := tokenCommand()
	cmd.SetArgs([]string{"ann", "--data", t.TempDir()})
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	if err := cmd.Execute(); err == nil || !strings.Contains(err.Error(), "parley admin token ann") {
		t.Error(err)
	}
}

func TestDevelopmentTokensNameTenantZero(t *testing.T) {
	data := newChatServer(t).config.Data
	strict, err := auth.Open(filepath.Join(data, auth.DevelopmentKeyFile), auth.Options{RequireTenant: true})
	if err != nil {
		t.Fatal(err)
	}
	defer strict.Close()
	printed, _ := output(t, "token", "ann", "--data", data)
	ofChat, err := (&chatFlags{as: "ann", data: data}).token(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for command, token := range map[string]string{"token": strings.TrimSpace(printed), "chat": ofChat} {
		if _, err := strict.Verify(token); err != nil {
			t.Errorf("parley %s: %v", command, err)
		}
	}
}
