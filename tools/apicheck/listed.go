package main

import (
	"go/types"
	"slices"
	"strings"
)

// checkListed compares the exports that no release has with a list of lines "NAME: USER".
// The line of a new type also covers its fields and methods.
func checkListed(baselines []*baseline, current map[string]*types.Package, list string) (problems []string) {
	released := releasedNames(baselines)
	added := make(map[string]bool)
	for name := range publicExports(current) {
		if !released[name] {
			added[shortName(name)] = true
		}
	}
	listed := make(map[string]bool)
	for line := range strings.Lines(list) {
		name, user, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch {
		case name == "" || strings.HasPrefix(name, "#"):
		case !added[name]:
			problems = append(problems, name+": is released or does not exist; remove its line")
		case user == "":
			problems = append(problems, name+": is listed without its user")
		}
		listed[name] = true
	}
	for name := range added {
		if owner := name[:strings.LastIndex(name, ".")]; !listed[name] && !added[owner] {
			problems = append(problems, name+": is not listed")
		}
	}
	slices.Sort(problems)
	return problems
}

// shortName removes the module's path from a name. The root package becomes "parley".
func shortName(name string) string {
	return strings.NewReplacer(module+"/", "", module+".", "parley.").Replace(name)
}
