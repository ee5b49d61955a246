package main

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// comparison walks the released and the current API side by side. Each defined type of the
// release has one successor: the type that its name now denotes or, if other modules cannot
// name it, the type that first appears in its place.
type comparison struct {
	*baseline
	successors map[*types.Named]*types.Named
	reached    []*types.Named // the keys of successors, in the order of their discovery
	breaks     []string
}

// compare lists the changes since a release that can break a program in another module.
func compare(b *baseline) []string {
	c := &comparison{baseline: b, successors: make(map[*types.Named]*types.Named)}
	var pairs [][2]types.Object
	for _, path := range slices.Sorted(maps.Keys(b.files)) {
		if !isInternal(path) {
			pairs = append(pairs, c.exports(path)...)
		}
	}
	for _, pair := range pairs { // names decide the successors, so they come first
		if name, ok := pair[0].(*types.TypeName); ok && !name.IsAlias() {
			c.object(name, pair[1])
		}
	}
	for _, pair := range pairs {
		c.object(pair[0], pair[1])
	}
	for i := 0; i < len(c.reached); i++ { // definition may reach more types
		c.definition(c.reached[i], c.successors[c.reached[i]])
	}
	c.implementations()
	slices.Sort(c.breaks)
	return slices.Compact(c.breaks)
}

func (c *comparison) reportf(where, format string, args ...any) {
	c.breaks = append(c.breaks, strings.ReplaceAll(where+": "+fmt.Sprintf(format, args...), module+"/", ""))
}

// exports pairs the exported objects of a released package with the current ones.
func (c *comparison) exports(path string) (pairs [][2]types.Object) {
	released, _ := c.Import(path) // it is in the baseline
	current := c.current[path]
	if current == nil {
		c.reportf(path, "removed")
		return nil
	}
	for _, name := range released.Scope().Names() {
		switch old, now := released.Scope().Lookup(name), current.Scope().Lookup(name); {
		case !old.Exported():
		case now == nil:
			c.reportf(path+"."+name, "removed")
		default:
			pairs = append(pairs, [2]types.Object{old, now})
		}
	}
	return pairs
}

func (c *comparison) object(old, now types.Object) {
	where := old.Pkg().Path() + "." + old.Name()
	if reflect.TypeOf(old) != reflect.TypeOf(now) {
		c.reportf(where, "changed from %s to %s", old, now)
		return
	}
	c.sameType(where, old.Type(), now.Type())
	if was, ok := old.(*types.Const); ok {
		a, b := was.Val(), now.(*types.Const).Val()
		relation := token.EQL
		if old.Name() == "NewestRules" { // it describes the build, and rises with each rules version
			relation = token.LEQ
		}
		if a.Kind() != b.Kind() || !constant.Compare(a, relation, b) {
			c.reportf(where, "value changed from %s to %s", a, b)
		}
	}
}

func (c *comparison) sameType(where string, old, now types.Type) {
	if !c.matches(old, now) {
		c.reportf(where, "changed from %s to %s", types.Unalias(old), types.Unalias(now))
	}
}

// definition compares a defined type with its successor.
func (c *comparison) definition(old, now *types.Named) {
	where := old.Obj().Pkg().Path() + "." + old.Obj().Name()
	was, is := old.Underlying(), now.Underlying()
	if reflect.TypeOf(was) != reflect.TypeOf(is) || !c.typeParamsMatch(old.TypeParams(), now.TypeParams()) {
		c.reportf(where, "changed from %s to %s", was, is)
		return
	}
	switch was := was.(type) {
	case *types.Struct:
		c.fields(where, was, now, map[*types.Struct]bool{})
		c.literals(where, was, is.(*types.Struct))
		if types.Comparable(old) && !types.Comparable(now) {
			c.reportf(where, "is no longer comparable")
		}
	case *types.Interface:
		if canImplement(was) && is.(*types.Interface).NumMethods() > was.NumMethods() {
			c.reportf(where, "has new methods, which existing implementations lack")
		}
	default:
		c.sameType(where, was, is)
	}
	c.methods(where, old, now)
	c.methods(where, types.NewPointer(old), types.NewPointer(now))
}

// canImplement reports whether another module can declare the methods of an interface.
func canImplement(i *types.Interface) bool {
	for m := range i.Methods() {
		if !m.Exported() || isInternal(m.Type().String()) {
			return false
		}
	}
	return true
}

// fields compares the fields that a selector reaches, including promoted ones.
func (c *comparison) fields(where string, old *types.Struct, now *types.Named, seen map[*types.Struct]bool) {
	top := len(seen) == 0
	seen[old] = true
	for f := range old.Fields() {
		found, index, _ := types.LookupFieldOrMethod(now, true, nil, f.Name())
		switch field, ok := found.(*types.Var); {
		case !f.Exported():
		case !ok:
			c.reportf(where+"."+f.Name(), "removed")
		case top || len(index) > 1: // otherwise a field of the outer struct hides it
			c.sameType(where+"."+f.Name(), f.Type(), field.Type())
		}
		t := f.Type().Underlying()
		if pointer, ok := t.(*types.Pointer); ok {
			t = pointer.Elem().Underlying()
		}
		if embedded, ok := t.(*types.Struct); ok && f.Embedded() && !seen[embedded] {
			c.fields(where, embedded, now, seen)
		}
	}
}

// literals checks that the exported fields can still be set in a literal, and keep their JSON names.
func (c *comparison) literals(where string, old, now *types.Struct) {
	jsonName := func(s *types.Struct, i int) string {
		name, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		return name
	}
	fields := slices.Collect(now.Fields())
	for i := range old.NumFields() {
		name := old.Field(i).Name()
		switch j := slices.IndexFunc(fields, func(f *types.Var) bool { return f.Name() == name }); {
		case !token.IsExported(name):
		case j < 0:
			c.reportf(where+"."+name, "removed")
		case jsonName(old, i) != jsonName(now, j):
			c.reportf(where+"."+name, "JSON name changed from %q to %q", jsonName(old, i), jsonName(now, j))
		}
	}
}

// uncallable is a released method whose receiver no public package provides. The only way to it is engine.Options.Budget,
// which only a cluster node sets, in a private copy. Its released results were types of Pebble, which every user
// of the engine then compiled again.
const uncallable = module + "/internal/budget.Catalogues.Caches"

func (c *comparison) methods(where string, old, now types.Type) {
	current := types.NewMethodSet(now)
	for m := range types.NewMethodSet(old).Methods() {
		name := m.Obj().Name()
		switch found := current.Lookup(nil, name); {
		case !token.IsExported(name), where+"."+name == uncallable:
		case found == nil:
			c.reportf(where+"."+name, "removed from the method set")
		default:
			c.sameType(where+"."+name, m.Type(), found.Type())
		}
	}
}

// implementations finds the types that no longer implement an interface of the API.
func (c *comparison) implementations() {
	plain := slices.DeleteFunc(slices.Clone(c.reached), func(t *types.Named) bool { return t.TypeParams().Len() > 0 })
	for _, i := range plain {
		was, wasInterface := i.Underlying().(*types.Interface)
		is, isInterface := c.successors[i].Underlying().(*types.Interface)
		if !wasInterface || !isInterface {
			continue
		}
		for _, old := range plain {
			now := c.successors[old]
			lostByValue := types.Implements(old, was) && !types.Implements(now, is)
			lostByPointer := types.Implements(types.NewPointer(old), was) && !types.Implements(types.NewPointer(now), is)
			if lostByValue || lostByPointer {
				c.reportf(old.String(), "no longer implements %s", i)
			}
		}
	}
}
