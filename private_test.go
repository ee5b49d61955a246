package parley_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// TestPrivateKeysAreChecked enforces the rules of package private, on which apicheck relies.
func TestPrivateKeysAreChecked(t *testing.T) {
	files := 0
	for _, e := range edges(t) {
		if e.to != "internal/private" || e.inTest() {
			continue
		}
		files++
		for _, problem := range keyMisuses(parse(t, e.file)) {
			t.Errorf("%s: %s", e.file, problem)
		}
	}
	if files == 0 {
		t.Error("no file imports internal/private")
	}
}

func TestKeyMisusesAreFound(t *testing.T) {
	const (
		unchecked = "F must name its key, and begin with the key's Check"
		passedOn  = "F uses its key after the check; call private.NewKey instead"
		misplaced = "private.Key may only be the type of a declared function's first parameter"
		stored    = "private.NewKey may only be called as the first argument of a call"
	)
	for source, want := range map[string]string{
		"func F(key private.Key, n int) { key.Check(); G(private.NewKey(), n) }": "",
		"func F(key private.Key) {}":                              unchecked,
		"func F(private.Key) { work() }":                          unchecked,
		"func F(key private.Key) { work(); key.Check() }":         unchecked,
		"func F(key private.Key) any { key.Check(); return key }": passedOn,
		"func F(n int, key private.Key) { key.Check() }":          misplaced,
		"type Options struct{ On func(private.Key) }":             misplaced,
		"func F() any { return private.NewKey() }":                stored,
		"var New = private.NewKey":                                stored,
		`import p "` + module + `/internal/private"`:              "package private must be imported under its own name",
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p;"+source, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(keyMisuses(file), "\n"); got != want {
			t.Errorf("%s\ngot  %q\nwant %q", source, got, want)
		}
	}
}

// keyMisuses lists the places where a file leaves a private.Key unchecked, or could let one out of the module.
func keyMisuses(file *ast.File) (problems []string) {
	allowed := make(map[ast.Expr]bool) // a parent is visited before its children
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.ImportSpec:
			if n.Name != nil && n.Path.Value == `"`+module+`/internal/private"` {
				problems = append(problems, "package private must be imported under its own name")
			}
		case *ast.FuncDecl:
			if parameters := n.Type.Params.List; len(parameters) > 0 && types.ExprString(parameters[0].Type) == "private.Key" {
				allowed[parameters[0].Type] = true
				problems = append(problems, keyParameterMisuses(n)...)
			}
		case *ast.CallExpr:
			if len(n.Args) > 0 && types.ExprString(n.Args[0]) == "private.NewKey()" {
				allowed[n.Args[0].(*ast.CallExpr).Fun] = true
			}
		case *ast.SelectorExpr:
			switch name := types.ExprString(n); {
			case allowed[n]:
			case name == "private.Key":
				problems = append(problems, name+" may only be the type of a declared function's first parameter")
			case name == "private.NewKey":
				problems = append(problems, name+" may only be called as the first argument of a call")
			}
		}
	}
	return problems
}

// keyParameterMisuses checks a function whose first parameter is a key.
func keyParameterMisuses(f *ast.FuncDecl) []string {
	unchecked := []string{f.Name.Name + " must name its key, and begin with the key's Check"}
	names := f.Type.Params.List[0].Names
	if len(names) != 1 || len(f.Body.List) == 0 {
		return unchecked
	}
	key := names[0].Name
	if first, ok := f.Body.List[0].(*ast.ExprStmt); !ok || types.ExprString(first.X) != key+".Check()" {
		return unchecked
	}
	for _, statement := range f.Body.List[1:] {
		for node := range ast.Preorder(statement) {
			if name, ok := node.(*ast.Ident); ok && name.Name == key {
				return []string{f.Name.Name + " uses its key after the check; call private.NewKey instead"}
			}
		}
	}
	return nil
}
