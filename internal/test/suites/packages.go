package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/parleychat/parley"

// goCommand follows the Makefile's variable GO.
var goCommand = cmp.Or(os.Getenv("GO"), "go")

// A goPackage is what `go list` reports of a package.
type goPackage struct {
	ImportPath                         string
	GoFiles, TestGoFiles, XTestGoFiles []string
	EmbedFiles, SFiles                 []string
	Imports, TestImports, XTestImports []string
}

// packages holds the packages of this module by directory. The root is ".".
type packages map[string]goPackage

func listPackages() (packages, error) {
	// With -e, a file that does not compile is left to the compiler to report.
	fields := "ImportPath,GoFiles,TestGoFiles,XTestGoFiles,EmbedFiles,SFiles,Imports,TestImports,XTestImports"
	out, err := output(goCommand, "list", "-e", "-json="+fields, "./...")
	if err != nil {
		return nil, err
	}
	all := packages{}
	for decoder := json.NewDecoder(strings.NewReader(out)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		if dir, ok := directory(p.ImportPath); ok {
			all[dir] = p
		}
	}
	return all, nil
}

// directory returns the directory of a package, if it belongs to this module.
func directory(importPath string) (string, bool) {
	if importPath == module {
		return ".", true
	}
	return strings.CutPrefix(importPath, module+"/")
}

func (all packages) withTests() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(dir string) bool {
		return len(all[dir].TestGoFiles)+len(all[dir].XTestGoFiles) == 0
	})
}

// sources returns inputs.sources for a package and all that it imports.
func (all packages) sources(dir string) map[string]bool {
	sources := map[string]bool{}
	all.addSources(sources, dir)
	return sources
}

func (all packages) addSources(sources map[string]bool, dir string) {
	if sources[dir+"/"] {
		return
	}
	sources[dir+"/"] = true
	for _, file := range slices.Concat(all[dir].EmbedFiles, all[dir].SFiles) {
		sources[path.Join(dir, file)] = true
	}
	all.addImports(sources, all[dir].Imports)
}

func (all packages) addImports(sources map[string]bool, importPaths []string) {
	for _, importPath := range importPaths {
		if dir, ok := directory(importPath); ok {
			all.addSources(sources, dir)
		}
	}
}

// testCode returns the names of a package's test files. Under internal/test, all files count.
func (all packages) testCode(dir string) []string {
	files := slices.Concat(all[dir].TestGoFiles, all[dir].XTestGoFiles)
	if strings.HasPrefix(dir, "internal/test/") {
		files = append(files, all[dir].GoFiles...)
	}
	return files
}

// pathLiteral matches a string that may be a path, such as "../docs/README.md".
var pathLiteral = regexp.MustCompile(`"([\w./*-]+)"`)

// testInputs returns the inputs of a package's tests: its directory, all that it imports, the server if the tests can
// start one, and the files and packages that the tests name.
func (all packages) testInputs(dir string) (inputs, error) {
	p := all[dir]
	in := inputs{sources: all.sources(dir), paths: []string{dir}}
	all.addImports(in.sources, slices.Concat(p.TestImports, p.XTestImports))
	for _, file := range all.testCode(dir) {
		text, err := os.ReadFile(path.Join(dir, file))
		if err != nil {
			return inputs{}, err
		}
		for _, match := range pathLiteral.FindAllStringSubmatch(string(text), -1) {
			all.addNamed(&in, match[1])
		}
	}
	slices.Sort(in.data)
	in.data = slices.Compact(in.data)
	if in.startServer() {
		all.addSources(in.sources, "cmd/parley")
	}
	return in, nil
}

// addNamed adds what a string in a test may name, taken as a path from the root: files to read, or a package to build.
func (all packages) addNamed(in *inputs, literal string) {
	name := strings.TrimLeft(strings.TrimPrefix(literal, module), "./")
	name, _, _ = strings.Cut(name, "*")
	name = strings.TrimSuffix(name, "/")
	if name == "" {
		return
	}
	in.data = append(in.data, name)
	if _, ok := all[name]; ok && strings.Contains(literal, "/") {
		all.addSources(in.sources, name)
	}
	// JavaScript under clients imports its neighbours, which no Go file names.
	if strings.HasPrefix(name, "clients/") {
		in.data = append(in.data, "clients/js", "clients/conformance")
	}
}
