package main

import (
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

// A choice collects tests by suite. A suite without tests runs whole.
type choice struct {
	repo   *repository
	suites []suite
	chosen map[string]suite
}

// chooseForStress returns suites that run only the named tests, or else the changed and the flaky ones.
func chooseForStress(since string, names []string) ([]suite, error) {
	repo, err := openRepository()
	if err != nil {
		return nil, err
	}
	suites, err := repo.allSuites()
	if err != nil {
		return nil, err
	}
	c := &choice{repo: repo, suites: suites, chosen: map[string]suite{}}
	for _, name := range names {
		if err := c.addNamed(name); err != nil {
			return nil, err
		}
	}
	if len(names) == 0 {
		h, err := openHistory()
		if err != nil {
			return nil, err
		}
		c.addFlaky(h)
		if err := c.addChanged(since); err != nil {
			return nil, err
		}
	}
	return c.sorted(), nil
}

func (c *choice) sorted() []suite {
	return slices.SortedFunc(maps.Values(c.chosen), func(a, b suite) int { return strings.Compare(a.name, b.name) })
}

func (c *choice) add(s suite, tests ...string) {
	earlier, isChosen := c.chosen[s.name]
	isWhole := isChosen && len(earlier.tests) == 0
	if len(tests) > 0 && !isWhole {
		s.tests = slices.Compact(slices.Sorted(slices.Values(slices.Concat(earlier.tests, tests))))
	}
	c.chosen[s.name] = s
}

// addFile adds a JavaScript test file, and reports whether a target runs it.
func (c *choice) addFile(file string) bool {
	for _, t := range targets {
		if slices.Contains(c.repo.glob(t.files), file) {
			c.add(c.repo.targetSuite(t, t.name+"/"+testName(file), file))
			return true
		}
	}
	return false
}

// addNamed takes a suite, a JavaScript test file, or a Go test as in "wal:TestPowerCut".
func (c *choice) addNamed(name string) error {
	if c.addFile(name) {
		return nil
	}
	suiteName, rest, namesTest := strings.Cut(name, ":Test")
	suites := slices.DeleteFunc(slices.Clone(c.suites), func(s suite) bool { return !s.selectedBy(suiteName) })
	if len(suites) == 0 {
		return fmt.Errorf("TESTS has %q, which is no suite, no JavaScript test file, and no Go test such as wal:TestPowerCut", name)
	}
	if !namesTest {
		for _, s := range suites {
			c.add(s)
		}
		return nil
	}
	graph, err := c.repo.packages.scanTests(suites[0].dir)
	if err != nil {
		return err
	}
	if !slices.Contains(graph.tests(), "Test"+rest) {
		return fmt.Errorf("%s has no Go test named Test%s", suiteName, rest)
	}
	c.add(suites[0], "Test"+rest)
	return nil
}

// addFlaky adds the tests that failed at a flaky suite's first try or had a strict failure, or else the whole suite.
func (c *choice) addFlaky(h history) {
	suites := slices.Clone(c.suites)
	for _, s := range c.suites {
		if s.name == s.dir {
			suites = append(suites, s.shortForm())
		}
	}
	for _, s := range h.those(suites, func(r record) bool { return r.Flaky || r.failedStrictly() }) {
		log, _ := h.flakyLogs(s.name)
		if h.read(s.name).failedStrictly() {
			log = h.strictLog(s.name)
		}
		if s.short {
			s.inputs.needs = []string{"build"}
		}
		c.add(s, s.failedTests(log)...)
	}
}

// addChanged adds the JavaScript test files that differ from a commit, and the Go tests that do or whose helpers do.
func (c *choice) addChanged(since string) error {
	ancestor, err := commonAncestor(since)
	if err != nil {
		return err
	}
	changed, err := changedFiles(ancestor)
	if err != nil {
		return err
	}
	declarations := map[string][]string{}
	for _, file := range changed {
		dir := path.Dir(file)
		if !c.addFile(file) && slices.Contains(c.repo.packages.testCode(dir), path.Base(file)) {
			declarations[dir] = append(declarations[dir], changedDeclarations(ancestor, file)...)
		}
	}
	for _, s := range c.suites {
		if len(declarations[s.dir]) == 0 || len(s.tests) > 0 {
			continue
		}
		graph, err := c.repo.packages.scanTests(s.dir)
		if err != nil {
			return err
		}
		if tests := graph.testsReaching(declarations[s.dir]...); len(tests) > 0 {
			c.add(s, tests...)
		}
	}
	return nil
}

// changedDeclarations returns the names that a Go file declares, and that it lacked or declared otherwise at a commit.
func changedDeclarations(commit, file string) []string {
	before, _ := output("git", "show", commit+":"+file) // the file may be new
	after, _ := os.ReadFile(file)                       // or deleted
	old := declarationTexts(before)
	var names []string
	for name, text := range declarationTexts(string(after)) {
		if text != old[name] {
			names = append(names, name)
		}
	}
	return names
}

func declarationTexts(source string) map[string]string {
	texts := map[string]string{}
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil { // scanTests reports an error in the working tree
		return texts
	}
	eachDeclaration(file, func(name string, declaration ast.Node) {
		var text strings.Builder
		_ = format.Node(&text, token.NewFileSet(), declaration) // without comments and line breaks; a Builder takes all
		texts[name] += text.String()
	})
	return texts
}
