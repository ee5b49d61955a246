package main

import (
	"go/types"
	"strings"
	"testing"
)

func TestAdditions(t *testing.T) {
	const (
		q       = "type Set struct{}; type Config struct{ N int }"
		config  = "type Config struct{ N int };"
		service = "type Service struct{}; func Sweep(*Service) q.Set;"
		alias   = "type Config = q.Config;"
	)
	for _, c := range []struct{ q, p, want string }{
		{q, config + service + "func (*Service) New(n int); func Open() *Service; func sweep(*Service, q.Set)", ""},
		{q, config + service + "type Pool struct{ set q.Set }", ""},
		{q, alias + service + "func Load() Config", ""},
		{q, config + service + "func Count(int, *Service)", "chat.Count: takes a whole chat.Service"},
		{q, config + service + "func (Config) Apply(...*Service)", "chat.Config.Apply: takes a whole chat.Service"},
		{q, config + service + "func All() map[int][]*q.Set", "chat.All: names the internal type internal/q.Set"},
		{q, config + service + "type Set = q.Set", "chat.Set: names the internal type internal/q.Set"},
		{q, "type Config struct{ N int; On func(q.Set) };" + service, "chat.Config.On: names the internal type internal/q.Set"},
		{q + "; func (Config) Set() Set", alias + service, "chat.Config.Set: names the internal type internal/q.Set"},
	} {
		current, err := version(t, "q", "chat", c.q, c.p).Import(module + "/chat")
		if err != nil {
			t.Fatal(err)
		}
		released := []*baseline{version(t, "q", "chat", q, config+service)}
		if got := strings.Join(checkAdditions(released, map[string]*types.Package{current.Path(): current}), "\n"); got != c.want {
			t.Errorf("%s\n%s\ngot  %q\nwant %q", c.q, c.p, got, c.want)
		}
	}
}
