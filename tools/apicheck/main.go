// Apicheck compares the Go API of the module in DIR with baselines from apistub. It
// prints the changes that can break a program in another module, and exits with
// status 1 if there are any. It does the same for a new export that takes a whole
// Service or Engine, that names an internal type, or that the file ADDITIONS does not
// list with its user. A function whose first parameter is a private.Key is exempt,
// because other modules cannot call it.
//
//	go run -C tools ./apicheck DIR ADDITIONS BASELINE...
//
// It does not use apidiff, which identifies a type of another package by its import
// path. Here a type may move to an internal package and leave an alias, and the
// internal types that exported declarations use may move or be renamed.
package main

import (
	"errors"
	"fmt"
	"go/types"
	"log"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

const module = "github.com/parleychat/parley"

func main() {
	log.SetFlags(0)
	if len(os.Args) < 4 {
		log.Fatal("usage: apicheck DIR ADDITIONS BASELINE...")
	}
	if err := check(os.Args[1], os.Args[2], os.Args[3:]); err != nil {
		log.Fatal(err)
	}
}

func check(dir, additions string, files []string) error {
	list, err := os.ReadFile(additions)
	if err != nil {
		return err
	}
	var baselines []*baseline
	for _, file := range files {
		b, err := parseBaseline(file)
		if err != nil {
			return err
		}
		baselines = append(baselines, b)
	}
	current, err := loadCurrent(dir, baselines)
	if err != nil {
		return err
	}
	var report []string
	for i, b := range baselines {
		b.current = current
		if breaks := compare(b); len(breaks) > 0 {
			report = append(append(report, files[i]+":"), breaks...)
		}
	}
	var broken, leaked, unlisted error
	if len(report) > 0 {
		broken = fmt.Errorf("incompatible with the released Go API\n%s", strings.Join(report, "\n"))
	}
	if problems := checkAdditions(baselines, current); len(problems) > 0 {
		leaked = fmt.Errorf("new exports expose plumbing; move them under internal/, narrow their types, or have them take a "+
			"private.Key\n%s", strings.Join(problems, "\n"))
	}
	if problems := checkListed(baselines, current, string(list)); len(problems) > 0 {
		unlisted = fmt.Errorf("each new export needs a line \"NAME: USER\" in %s; if only this module uses it, move it under internal/\n%s",
			additions, strings.Join(problems, "\n"))
	}
	return errors.Join(broken, leaked, unlisted)
}

// isInternal reports whether an import path, or a type that is written with import paths, names an internal package.
func isInternal(name string) bool { return strings.Contains(name, "/internal/") }

// loadCurrent loads the module's public packages, and each package that a baseline imports
// but does not contain, unless it no longer exists.
func loadCurrent(dir string, baselines []*baseline) (map[string]*types.Package, error) {
	names := make(map[string]bool)
	all, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName}, "./...")
	if err != nil {
		return nil, err
	}
	for _, p := range all {
		if p.Name != "main" && !isInternal(p.PkgPath+"/") && !strings.Contains(p.PkgPath, "/node_modules/") {
			names[p.PkgPath] = true
		}
	}
	for _, b := range baselines {
		for _, files := range b.files {
			for _, file := range files {
				for _, spec := range file.Imports {
					if imported := strings.Trim(spec.Path.Value, `"`); b.files[imported] == nil {
						names[imported] = true
					}
				}
			}
		}
	}
	config := &packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedFiles | packages.NeedTypes}
	loaded, err := packages.Load(config, slices.Collect(maps.Keys(names))...)
	if err != nil {
		return nil, err
	}
	current := make(map[string]*types.Package)
	for _, p := range loaded {
		if len(p.GoFiles) == 0 {
			continue
		}
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("load %s: %w", p.PkgPath, p.Errors[0])
		}
		current[p.PkgPath] = p.Types
	}
	return current, nil
}
