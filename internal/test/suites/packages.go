package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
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

// testCode returns the names of a package's test files. Under internal/test, all files count.
func (all packages) testCode(dir string) []string {
	files := slices.Concat(all[dir].TestGoFiles, all[dir].XTestGoFiles)
	if strings.HasPrefix(dir, "internal/test/") {
		files = append(files, all[dir].GoFiles...)
	}
	return files
}
