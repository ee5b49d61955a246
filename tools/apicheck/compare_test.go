package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// version parses a module with one public package, whose source is p. It imports one internal package as q.
func version(t *testing.T, internal, public, q, p string) *baseline {
	t.Helper()
	b := &baseline{fset: token.NewFileSet(), files: map[string][]*ast.File{}, released: map[string]*types.Package{}}
	internal = module + "/internal/" + internal
	sources := map[string]string{internal: "package q;" + q, module + "/" + public: `package p; import q "` + internal + `";` + p}
	for path, source := range sources {
		file, err := parser.ParseFile(b.fset, path, source, 0)
		if err != nil {
			t.Fatal(err)
		}
		b.files[path] = []*ast.File{file}
	}
	return b
}

func TestCompare(t *testing.T) {
	const (
		q = "type Set struct{ N int }; func (Set) Has(int) bool"
		p = "const Max = 3; type State struct{ Last int `json:\"last\"` }; func (State) Empty() bool; func Of(State) q.Set;" +
			"type Sink interface{ Put(State) }; type Event interface{ event() }; func (State) event()"
	)
	edit := func(s string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(s) }
	const state = "type State struct{ Last int `json:\"last\"` }; func (State) Empty() bool;"
	const sealed = "type Event interface{ event() }; func (State) event()"
	moved := q + ";" + state + sealed
	aliased := edit(p, state, "type State = q.State;", sealed, "type Event = q.Event")
	for _, c := range []struct{ q, p, want string }{
		{q, p + "; func New()", ""},
		{edit(q, "Set", "Bits"), edit(p, "q.Set", "q.Bits"), ""},
		{moved, aliased, ""},
		{edit(moved, "Last int", "Last uint"), aliased, "p.State.Last: changed from int to uint"},
		{edit(moved, "Empty", "empty"), aliased, "p.State.Empty: removed from the method set"},
		{
			moved, edit(p, "Of(State)", "Of(q.State)"),
			"p.Of: changed from func(p.State) internal/old.Set to func(internal/new.State) internal/new.Set",
		},
		{edit(q, "Has", "Contains"), p, "internal/old.Set.Has: removed from the method set"},
		{q, edit(p, "func Of", "func of"), "p.Of: removed"},
		{q, edit(p, "= 3", "= 4"), "p.Max: value changed from 3 to 4"},
		{q, edit(p, "Last int", "Final int"), "p.State.Last: removed"},
		{q, edit(p, `"last"`, `"end"`), `p.State.Last: JSON name changed from "last" to "end"`},
		{q, edit(p, "Last int", "all []int; Last int"), "p.State: is no longer comparable"},
		{q, edit(p, "(State) Empty", "(*State) Empty"), "p.State.Empty: removed from the method set"},
		{q, edit(p, "Put(State)", "Put(State); Close()"), "p.Sink: has new methods, which existing implementations lack"},
		{q, edit(p, "; func (State) event()", ""), "p.State: no longer implements p.Event"},
	} {
		released := version(t, "old", "p", q, p)
		current, err := version(t, "new", "p", c.q, c.p).Import(module + "/p")
		if err != nil {
			t.Fatal(err)
		}
		released.current = map[string]*types.Package{current.Path(): current}
		if got := strings.Join(compare(released), "\n"); got != c.want {
			t.Errorf("%s\n%s\ngot  %q\nwant %q", c.q, c.p, got, c.want)
		}
	}
}
