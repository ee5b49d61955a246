package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A testGraph has, for each function and variable of a package's tests, the names that it uses. Without type
// information, methods of the same name count as one, which can only put a test into a row that does not need it.
type testGraph map[string]map[string]bool

// scanTests reads a package's test code. A method or field appears as ".Name", and testenv.Long as "testenv.Long".
func (all packages) scanTests(dir string) (testGraph, error) {
	graph := testGraph{}
	for _, name := range all.testCode(dir) {
		file, err := parser.ParseFile(token.NewFileSet(), path.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		graph.addFile(file)
	}
	return graph, nil
}

func (g testGraph) addFile(file *ast.File) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if node.Recv != nil {
				g.add("."+node.Name.Name, node)
			} else {
				g.add(node.Name.Name, node)
			}
			return false
		case *ast.ValueSpec:
			for _, name := range node.Names {
				g.add(name.Name, node)
			}
			return false
		}
		return true
	})
}

func (g testGraph) add(name string, declaration ast.Node) {
	if g[name] == nil {
		g[name] = map[string]bool{}
	}
	ast.Inspect(declaration, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.Ident:
			g[name][node.Name] = true
		case *ast.SelectorExpr:
			g[name]["."+node.Sel.Name] = true
			if x, ok := node.X.(*ast.Ident); ok {
				g[name][x.Name+"."+node.Sel.Name] = true
			}
		}
		return true
	})
}

// tests returns the names of all tests.
func (g testGraph) tests() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g)), func(name string) bool {
		return !strings.HasPrefix(name, "Test") || name == "TestMain"
	})
}

// testsUsing returns the tests that use one of the names, directly or through their package's functions.
func (g testGraph) testsUsing(names ...string) []string {
	users := map[string]bool{}
	for queue := slices.Clone(names); len(queue) > 0; queue = queue[1:] {
		for name, uses := range g {
			if uses[queue[0]] && !users[name] {
				users[name] = true
				queue = append(queue, name)
			}
		}
	}
	return slices.DeleteFunc(g.tests(), func(name string) bool { return !users[name] && !users["TestMain"] })
}

// longSwitch matches a JavaScript test that has a long form.
var longSwitch = regexp.MustCompile(`import \{[^}]*\blong(Only)?\b|\bLONG\b`)

// longBrowserFiles returns the messenger's test files that have a long form, or that short.mjs leaves out.
func longBrowserFiles() ([]string, error) {
	short, err := os.ReadFile("web/test/short.mjs")
	if err != nil {
		return nil, err
	}
	files, err := filepath.Glob("web/test/*.test.mjs")
	if err != nil {
		return nil, err
	}
	var long []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if name := path.Base(file); longSwitch.Match(text) || strings.Contains(string(short), `"`+name+`"`) {
			long = append(long, name)
		}
	}
	return long, nil
}
