package main

import (
	"fmt"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// wholes are the types that a new function may not take. It should take the few things that it needs.
var wholes = []string{module + "/chat.Service", module + "/engine.Engine"}

func releasedNames(baselines []*baseline) map[string]bool {
	released := make(map[string]bool)
	for _, b := range baselines {
		for path := range b.files {
			if isInternal(path) {
				continue
			}
			p, _ := b.Import(path) // it is in the baseline
			for name := range exportsOf(p) {
				released[name] = true
			}
		}
	}
	return released
}

func publicExports(current map[string]*types.Package) map[string]types.Object {
	exports := make(map[string]types.Object)
	for path, p := range current {
		if strings.HasPrefix(path, module) && !isInternal(path) {
			maps.Copy(exports, exportsOf(p))
		}
	}
	return exports
}

// checkAdditions lists the exports that no release has and that would promise plumbing in the next one.
func checkAdditions(baselines []*baseline, current map[string]*types.Package) (problems []string) {
	released, exports := releasedNames(baselines), publicExports(current)
	aliased := make(map[*types.TypeName]bool) // types that a released name denotes
	for name, object := range exports {
		if named, ok := types.Unalias(object.Type()).(*types.Named); ok && isTypeName(object) && released[name] {
			aliased[named.Obj()] = true
		}
	}
	for name, object := range exports {
		if released[name] {
			continue
		}
		report := func(format string, t types.Type) {
			problems = append(problems, strings.ReplaceAll(name+": "+fmt.Sprintf(format, t), module+"/", ""))
		}
		for _, t := range wholesTaken(object) {
			report("takes a whole %s", t)
		}
		for _, t := range namedIn(definitionOf(object)) {
			if p := t.Obj().Pkg(); p != nil && strings.HasPrefix(p.Path(), module) && isInternal(p.Path()) && !aliased[t.Obj()] {
				report("names the internal type %s", t)
			}
		}
	}
	slices.Sort(problems)
	return slices.Compact(problems)
}

func isTypeName(object types.Object) bool {
	_, ok := object.(*types.TypeName)
	return ok
}

// privateKey is the type that only this module has valid values of.
const privateKey = module + "/internal/private.Key"

// isPrivate reports whether an object is a function or a concrete method whose first parameter is a private.Key. No release
// promises it, and apistub leaves it out. Variables, fields and interfaces do not count: another module could supply the function.
func isPrivate(object types.Object) bool {
	f, ok := object.(*types.Func)
	if !ok {
		return false
	}
	s := f.Signature()
	if s.Recv() != nil && types.IsInterface(s.Recv().Type()) {
		return false
	}
	return s.Params().Len() > 0 && s.Params().At(0).Type().String() == privateKey
}

// exportsOf returns a package's exported objects, and the exported fields and methods of its types, by their full names.
// It leaves out private functions.
func exportsOf(p *types.Package) map[string]types.Object {
	exports := make(map[string]types.Object)
	add := func(owner string, object types.Object) {
		if object.Exported() && !isPrivate(object) {
			exports[owner+"."+object.Name()] = object
		}
	}
	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		add(p.Path(), object)
		if !object.Exported() || !isTypeName(object) {
			continue
		}
		owner, t := p.Path()+"."+name, object.Type()
		if s, ok := t.Underlying().(*types.Struct); ok {
			for field := range s.Fields() {
				add(owner, field)
			}
		}
		if !types.IsInterface(t) {
			t = types.NewPointer(t)
		}
		for method := range types.NewMethodSet(t).Methods() {
			add(owner, method.Obj())
		}
	}
	return exports
}

func wholesTaken(object types.Object) (taken []types.Type) {
	signature, ok := object.Type().Underlying().(*types.Signature)
	if !ok {
		return nil
	}
	for _, t := range namedIn(signature.Params()) {
		if slices.Contains(wholes, t.String()) {
			taken = append(taken, t)
		}
	}
	return taken
}

// definitionOf returns the type that a declaration spells out.
func definitionOf(object types.Object) types.Type {
	if name, ok := object.(*types.TypeName); ok && !name.IsAlias() {
		return name.Type().Underlying()
	}
	return object.Type()
}

// namedIn returns the defined types that another module sees in t. It does not look inside them.
func namedIn(t types.Type) (found []*types.Named) {
	var parts []types.Type
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		found, parts = []*types.Named{t}, slices.Collect(t.TypeArgs().Types())
	case *types.Map:
		parts = []types.Type{t.Key(), t.Elem()}
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		parts = []types.Type{t.Elem()}
	case *types.Signature:
		parts = []types.Type{t.Params(), t.Results()}
		for p := range t.TypeParams().TypeParams() {
			parts = append(parts, p.Constraint())
		}
	case *types.Tuple:
		for v := range t.Variables() {
			parts = append(parts, v.Type())
		}
	case *types.Struct:
		for field := range t.Fields() {
			if field.Exported() {
				parts = append(parts, field.Type())
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			if method.Exported() {
				parts = append(parts, method.Type())
			}
		}
	}
	for _, part := range parts {
		found = append(found, namedIn(part)...)
	}
	return found
}
