package main

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func TestImportResumesWithoutTheReadScope(t *testing.T) {
	server := newChatServer(t)
	key, err := auth.CreateAPIKey(server.config.Data, "writer", parley.DefaultTenant, auth.ScopeMessages)
	if err != nil {
		t.Fatal(err)
	}
	a := connectAdmin(t, "http://"+server.config.Listen, server.config.Data)
	group, writer := a.group(), &adminClient{t: t, url: a.url, key: key}
	start := importLine("ann", 0, "a") + importLine("ann", 0, "b")
	all := start + importLine("ann", 0, "c") + importLine("ann", 1, "d")
	writer.imports(group, start, `{"imported":2}`)
	writer.imports(group, all, "2 stored, 2 already")
	a.imports(group, all, "0 stored, 4 already")
}
