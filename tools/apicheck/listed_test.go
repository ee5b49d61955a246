package main

import (
	"go/types"
	"strings"
	"testing"
)

func TestListed(t *testing.T) {
	const (
		config = "type Config struct{ N int };"
		pool   = "type Pool struct{ Size int }; func (*Pool) Close()"
	)
	for _, c := range []struct{ p, list, want string }{
		{config + "func open()", "# a comment\n\n", ""},
		{config + "func Open()", "", "chat.Open: is not listed"},
		{config + "func Open()", "chat.Open: bots\n", ""},
		{config + "func Open()", "chat.Open: \n", "chat.Open: is listed without its user"},
		{config + "func (Config) Check()", "", "chat.Config.Check: is not listed"},
		{"type Config struct{ N, M int }", "", "chat.Config.M: is not listed"},
		{config + pool, "", "chat.Pool: is not listed"},
		{config + pool, "chat.Pool: bots", ""},
		{config, "chat.Open: bots", "chat.Open: is released or does not exist; remove its line"},
		{config, "chat.Config: bots", "chat.Config: is released or does not exist; remove its line"},
	} {
		current, err := version(t, "q", "chat", "", c.p).Import(module + "/chat")
		if err != nil {
			t.Fatal(err)
		}
		released := []*baseline{version(t, "q", "chat", "", config)}
		if got := strings.Join(checkListed(released, map[string]*types.Package{current.Path(): current}, c.list), "\n"); got != c.want {
			t.Errorf("%s\n%s\ngot  %q\nwant %q", c.p, c.list, got, c.want)
		}
	}
}
