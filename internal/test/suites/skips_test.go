package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// harmlessSkip matches the skips that do not apply to `make test-all` on a machine that has everything.
var harmlessSkip = regexp.MustCompile(strings.Join([]string{
	"race detector", "on Linux only", "only root", "io_uring", "open files are too few", "user namespace", "ptrace_scope",
	"no creation times", "the temporary directory", "other half of BenchmarkFront",
}, "|"))

// skippingTests returns the tests in some sources that can skip for another reason than those.
func skippingTests(t *testing.T, sources ...string) []string {
	graph := testGraph{}
	for _, source := range sources {
		file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			call, ok := node.(*ast.CallExpr)
			if !ok {
				continue
			}
			method, ok := call.Fun.(*ast.SelectorExpr)
			if ok && strings.HasPrefix(method.Sel.Name, "Skip") && harmlessSkip.MatchString(source[call.Pos()-1:call.End()-1]) {
				method.Sel.Name = "Log"
			}
		}
		graph.addFile(file)
	}
	return graph.testsUsing(".LongOnly", ".Skip", ".Skipf", ".SkipNow")
}

func TestSkipsAreFound(t *testing.T) {
	got := skippingTests(t, `package p
		func TestDirect(t *testing.T) { t.Skip("later") }
		func TestHelper(t *testing.T) { newWorld(t).start() }
		func (w world) start() { cases[0](w.t) }
		var cases = []func(*testing.T){func(t *testing.T) { testenv.LongOnly(t) }}
		type world struct{}
		func newWorld(*testing.T) world
		func TestOtherType(t *testing.T) { new(server).start() }
		func TestMachine(t *testing.T) { t.Skip("no io_uring here") }
		func TestPlain(t *testing.T) { newWorld(t) }`)
	if want := []string{"TestDirect", "TestHelper"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A row fails if one of its tests skips there too; see checkNoneSkipped.
func TestEverySkippedGoTestHasARow(t *testing.T) {
	rows := tableRows(t)
	all, err := listPackages()
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range all.withTests() {
		if dir == "internal/test/testenv" { // it tests skipping
			continue
		}
		var sources []string
		for _, file := range all.testCode(dir) {
			sources = append(sources, readAll(t, path.Join(dir, file)))
		}
		for _, test := range skippingTests(t, sources...) {
			if !slices.ContainsFunc(rows, func(r row) bool { return r.dir == dir && slices.Contains(r.goTests, test) }) {
				t.Errorf("%s in %s can skip, and no row runs it; use testenv.LongOnly, or add a row", test, dir)
			}
		}
	}
}

func TestEverySkippedJavaScriptTestHasARow(t *testing.T) {
	var commands string
	for _, r := range rowsIn(releaseForm, tableRows(t)) {
		commands += r.command + "\n"
	}
	if strings.Contains(commands, "web/test/calls/run.sh") {
		commands += readAll(t, "web/test/calls/run.sh")
	}
	const importsRunner = `^import (\{|\*|test).* from "(node:test|.*/suite\.mjs)"`
	files, err := output("git", "grep", "--untracked", "-lE", importsRunner, "--", "*.mjs", "*.ts", "*.tsx")
	if err != nil {
		t.Fatal(err)
	}
	skips := regexp.MustCompile(`\blongOnly\b|\b(skip|todo):|\.(skip|todo)\(`)
	always := regexp.MustCompile(`\b(skip|todo): (true|")|\b(test|it|describe)\.(skip|todo)\(`)
	for file := range strings.FieldsSeq(files) {
		name, source := path.Base(file), readAll(t, file)
		inGate := strings.Contains(name, ".test.") || slices.Contains([]string{"run.mjs", "suite.mjs", "strict.mjs"}, name)
		inGate = inGate && !skips.MatchString(source) && !isLongOnly(file)
		inRow := regexp.MustCompile(`[ /]` + regexp.QuoteMeta(name)).MatchString(commands)
		if path.Dir(file) == "clients/react/test" {
			inRow = strings.Contains(commands, "react-test LONG=1")
		}
		if always.MatchString(source) || (!inGate && !inRow) {
			t.Errorf("%s has a test that neither make test-all nor make release-check runs", file)
		}
	}
}
