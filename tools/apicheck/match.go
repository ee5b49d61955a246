package main

import (
	"go/types"
	"iter"
	"reflect"
	"slices"
)

// matches is types.Identical, except that a released defined type matches its successor.
func (c *comparison) matches(old, now types.Type) bool {
	old, now = types.Unalias(old), types.Unalias(now)
	if reflect.TypeOf(old) != reflect.TypeOf(now) {
		return false
	}
	switch old := old.(type) {
	case *types.Named:
		now := now.(*types.Named)
		return c.succeeds(old.Origin(), now.Origin()) && equal(old.TypeArgs().Types(), now.TypeArgs().Types(), c.matches)
	case *types.TypeParam:
		return old.Index() == now.(*types.TypeParam).Index()
	case *types.Array:
		now := now.(*types.Array)
		return old.Len() == now.Len() && c.matches(old.Elem(), now.Elem())
	case *types.Chan:
		now := now.(*types.Chan)
		return old.Dir() == now.Dir() && c.matches(old.Elem(), now.Elem())
	case *types.Map:
		now := now.(*types.Map)
		return c.matches(old.Key(), now.Key()) && c.matches(old.Elem(), now.Elem())
	case interface{ Elem() types.Type }: // a pointer or slice
		return c.matches(old.Elem(), now.(interface{ Elem() types.Type }).Elem())
	case *types.Signature:
		return c.signaturesMatch(old, now.(*types.Signature))
	case *types.Struct:
		return equal(old.Fields(), now.(*types.Struct).Fields(), func(a, b *types.Var) bool {
			return a.Name() == b.Name() && a.Embedded() == b.Embedded() && c.matches(a.Type(), b.Type())
		})
	case *types.Interface:
		now := now.(*types.Interface)
		if !old.IsMethodSet() && !equal(old.EmbeddedTypes(), now.EmbeddedTypes(), c.matches) {
			return false
		}
		return equal(old.Methods(), now.Methods(), func(a, b *types.Func) bool {
			return a.Name() == b.Name() && c.matches(a.Type(), b.Type())
		})
	case *types.Union:
		return equal(old.Terms(), now.(*types.Union).Terms(), func(a, b *types.Term) bool {
			return a.Tilde() == b.Tilde() && c.matches(a.Type(), b.Type())
		})
	}
	return types.Identical(old, now)
}

// succeeds reports whether now is the successor of old, and makes it so if old has none yet.
func (c *comparison) succeeds(old, now *types.Named) bool {
	if p := old.Obj().Pkg(); p == nil || c.released[p.Path()] != p { // not from the baseline
		return types.Identical(old, now)
	}
	if c.successors[old] == nil {
		c.successors[old] = now
		c.reached = append(c.reached, old)
	}
	return c.successors[old] == now
}

func (c *comparison) signaturesMatch(old, now *types.Signature) bool {
	same := func(a, b *types.Var) bool { return c.matches(a.Type(), b.Type()) }
	return old.Variadic() == now.Variadic() && c.typeParamsMatch(old.TypeParams(), now.TypeParams()) &&
		equal(old.Params().Variables(), now.Params().Variables(), same) && equal(old.Results().Variables(), now.Results().Variables(), same)
}

func (c *comparison) typeParamsMatch(old, now *types.TypeParamList) bool {
	return equal(old.TypeParams(), now.TypeParams(), func(a, b *types.TypeParam) bool { return c.matches(a.Constraint(), b.Constraint()) })
}

func equal[T any](a, b iter.Seq[T], same func(T, T) bool) bool {
	return slices.EqualFunc(slices.Collect(a), slices.Collect(b), same)
}
