package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A testGraph has, for each declaration in a package's tests, the names that it uses. A method is declared as
// "Type.Name". Without type information, a name stands for all that it may mean, which can only put a test into a row
// that does not need it.
type testGraph map[string]map[string]bool

// scanTests reads a package's test code. A method or field is used as ".Name", and testenv.Long as "testenv.Long".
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

func (g testGraph) addFile(file *ast.File) { eachDeclaration(file, g.add) }

func eachDeclaration(file *ast.File, visit func(name string, declaration ast.Node)) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if node.Recv != nil {
				receiver, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(node.Recv.List[0].Type), "*"), "[")
				visit(receiver+"."+node.Name.Name, node)
			} else {
				visit(node.Name.Name, node)
			}
			return false
		case *ast.TypeSpec:
			visit(node.Name.Name, node)
			return false
		case *ast.ValueSpec:
			for _, name := range node.Names {
				visit(name.Name, node)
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
	isUsed := func(uses map[string]bool) bool { return hasOne(uses, names) }
	if !slices.ContainsFunc(slices.Collect(maps.Values(g)), isUsed) { // as in most packages
		return nil
	}
	return g.testsReaching(names...)
}

// testsReaching is testsUsing for names that may also be declarations.
func (g testGraph) testsReaching(names ...string) []string {
	return slices.DeleteFunc(g.tests(), func(test string) bool { return !hasOne(g.reach(test), names) })
}

func hasOne(set map[string]bool, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return set[name] })
}

// reach returns all names that a test can use.
func (g testGraph) reach(test string) map[string]bool {
	used := map[string]bool{}
	var use func(name string)
	use = func(name string) {
		if !used[name] {
			used[name] = true
			for next := range g[name] {
				use(next)
			}
		}
	}
	use("init")
	use("TestMain")
	use(test)
	// A method needs its name, and also its type unless the product declares that.
	for before := 0; len(used) > before; {
		before = len(used)
		for name := range g {
			receiver, _, isMethod := strings.Cut(name, ".")
			if isMethod && used[name[len(receiver):]] && (used[receiver] || g[receiver] == nil) {
				use(name)
			}
		}
	}
	return used
}

// longSwitch matches a JavaScript test that has a long form.
var longSwitch = regexp.MustCompile(`import \{[^}]*\blong(Only)?\b|\bLONG\b`)

// longBrowserFiles returns the messenger's test files that have a long form, or that `make test-all` leaves out.
func (r *repository) longBrowserFiles() ([]string, error) {
	var long []string
	for _, file := range r.glob(browserTests) {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if longSwitch.Match(text) || isLongOnly(file) {
			long = append(long, file)
		}
	}
	return long, nil
}

var longFiles = regexp.MustCompile(`const longFiles = \[[^\]]*`)

// isLongOnly reports whether a test file is one of the messenger's that its runner lists for the long form only.
func isLongOnly(file string) bool {
	runner, _ := os.ReadFile("web/test/run.mjs") // without it, the messenger's suites fail
	return matchesFile(browserTests, file) && strings.Contains(longFiles.FindString(string(runner)), `"`+testName(file)+`"`)
}
