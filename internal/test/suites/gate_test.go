package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// smallRepository has three Go packages and two targets, one with a suite for each of two test files.
var smallRepository = map[string]string{
	"go.mod":               "module " + module + "\n",
	".gitignore":           "/bin/\n",
	"Makefile":             "include scripts/suites.mk\n",
	"scripts/suites.mk":    "check:\n\tscripts/check.sh\n\nbrowser:\n\tnode $(FILES)\n",
	"scripts/check.sh":     ". scripts/library.sh # not scripts/unused.sh\n",
	"scripts/library.sh":   "",
	"scripts/unused.sh":    "",
	"low/low.go":           "package low\n",
	"low/low_test.go":      "package low\n",
	"low/testdata/golden":  "",
	"high/high.go":         "package high\nimport _ \"" + module + "/low\"\n",
	"high/high_test.go":    "package high\nvar page = filepath.Join(\"..\", \"manual\", \"read.md\")\n",
	"high/sub/sub.go":      "package sub\n",
	"high/sub/sub_test.go": "package sub\n",
	"manual/read.md":       "",
	"manual/unread.md":     "",
	"ui/a.test.mjs":        `import "./helper.mjs";`,
	"ui/b.test.mjs":        "",
	"ui/helper.mjs":        "readFileSync(`${root}ui/fixture.json`)",
	"ui/fixture.json":      "",
	"ui/package-lock.json": "",
	"bin/redis-server":     "#!/bin/sh\necho 7.0\n",
}

const allSmallSuites = "browser/a browser/b check high high/sub low"

// A workplace is a clone of smallRepository, with a cache directory of its own.
type workplace struct {
	t *testing.T
	// scripts has what a suite runs at each try, in sh. After the last, it passes.
	scripts map[string][]string
	real    func([]suite) suite // if set, chooses the only suite, which runs its own command instead of a script
	all     bool
}

func newWorkplace(t *testing.T) *workplace {
	root := t.TempDir()
	t.Chdir(root)
	goCache, err := output(goCommand, "env", "GOCACHE")
	must(t, err)
	t.Setenv("GOCACHE", strings.TrimSpace(goCache))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("PATH", filepath.Join(root, "bin")+":"+os.Getenv("PATH"))
	for name, text := range smallRepository {
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must(t, os.WriteFile(name, []byte(text), 0o700))
	}
	must(t, os.MkdirAll(logDir, 0o755))
	// Asking the machine's own tools at each step would take most of the time.
	commands := versionCommands
	versionCommands = slices.DeleteFunc(slices.Clone(commands), func(command string) bool { return !strings.HasPrefix(command, "redis") })
	t.Cleanup(func() { versionCommands = commands })
	w := &workplace{t: t}
	w.shell("git init -q . && git add . && git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm first")
	return w
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *workplace) shell(script string) {
	w.t.Helper()
	_, err := output("sh", "-ec", script)
	must(w.t, err)
}

func (w *workplace) suites() (*repository, []suite) {
	repo, err := openRepository()
	must(w.t, err)
	suites := slices.Concat(repo.targetSuites(target{name: "check"}), repo.targetSuites(target{name: "browser", files: "ui/*.test.mjs"}))
	for _, dir := range repo.packages.withTests() {
		suites = append(suites, repo.goSuite(dir))
	}
	return repo, suites
}

// gate runs the gate, and returns the sorted names of the tries, and the report.
func (w *workplace) gate() (tries, report string, err error) {
	memory, err := openMemory()
	must(w.t, err)
	memory.environment = describeEnvironment()
	var (
		mu      sync.Mutex
		ran     []string
		running int
		out     strings.Builder
	)
	g := &gate{memory: memory, all: w.all, out: &out, prepare: func([]suite) []result { return nil }}
	g.execute = func(s suite, _ bool) result {
		mu.Lock()
		if slices.Contains(ran, s.name) && running > 0 {
			w.t.Errorf("the second try of %s is not alone", s.name)
		}
		ran = append(ran, s.name)
		running++
		script := "echo the passing try"
		if left := w.scripts[s.name]; len(left) > 0 {
			script = left[0]
			w.scripts[s.name] = left[1:]
		}
		mu.Unlock()
		outcome := runLogged(s.name, exec.Command("sh", "-c", script))
		mu.Lock()
		defer mu.Unlock()
		running--
		return outcome
	}
	_, suites := w.suites()
	if w.real != nil {
		suites, g.execute = []suite{w.real(suites)}, execute
	}
	err = g.run(suites, time.Now())
	slices.Sort(ran)
	return strings.Join(ran, " "), out.String(), err
}

// expect runs the gate, which must pass, and returns the report.
func (w *workplace) expect(when, want string) string {
	w.t.Helper()
	tries, report, err := w.gate()
	if tries != want || err != nil {
		w.t.Errorf("%s: ran %q, want %q; %v", when, tries, want, err)
	}
	return report
}

func TestChangedInputMakesItsSuitesRunAgain(t *testing.T) {
	w := newWorkplace(t)
	w.expect("the first run", allSmallSuites)
	if report := w.expect("no change", ""); !strings.HasSuffix(report, "0 passed, 0 failed, 6 skipped\n") {
		t.Errorf("the report does not count the skipped suites:\n%s", report)
	}
	for _, c := range []struct{ what, change, want string }{
		{"a source", "echo >>low/low.go", "high low"},
		{"a new source", "echo package low >low/new.go", "high low"},
		{"its removal", "rm low/new.go", ""},
		{"a deleted source", "echo package low >low/other.go && rm low/low.go", "high low"},
		{"a test", "echo >>low/low_test.go", "low"},
		{"a package in a subdirectory", "echo >>high/sub/sub.go", "high/sub"},
		{"a fixture", "echo >>low/testdata/golden", "low"},
		{"a page that a test reads", "echo >>manual/read.md", "high"},
		{"another page", "echo >>manual/unread.md", ""},
		{"a script", "echo >>scripts/check.sh", "check"},
		{"a script that it runs", "echo >>scripts/library.sh", "check"},
		{"its permissions", "chmod -x scripts/library.sh", "check"},
		{"a script that nothing runs", "echo >>scripts/unused.sh", ""},
		{"a recipe", "echo >>scripts/suites.mk", "browser/a browser/b check"},
		{"a JavaScript test", "echo >>ui/b.test.mjs", "browser/b"},
		{"its helper's fixture", "echo >>ui/fixture.json", "browser/a"},
		{"an npm package's version", "echo >>ui/package-lock.json", "browser/a browser/b"},
		{"a pinned tool's version", "echo >>scripts/tools.sh", allSmallSuites},
		{"a system tool's version", "echo 'echo .1' >>bin/redis-server", allSmallSuites},
		{"the time of a file", "touch high/high.go", ""},
		{"an edit", "echo >>high/high.go", "high"},
		{"its undoing", "git checkout high/high.go", ""},
	} {
		w.shell(c.change)
		w.expect(c.what, c.want)
	}
	for _, name := range []string{"PARLEY_SEED", "PARLEY_TIMEOUT_FACTOR", "LONG"} {
		t.Setenv(name, os.Getenv(name)+"1")
		w.expect(name, allSmallSuites)
	}
	t.Setenv("PARLEY_TEST_BINARY", "which the gate replaces")
	t.Setenv("TERM", "other")
	w.expect("variables that change nothing", "")
	w.all = true
	w.expect("ALL=1", allSmallSuites)
}

func TestClonesShareTheirPasses(t *testing.T) {
	w := newWorkplace(t)
	w.expect("the first clone", allSmallSuites)
	t.Setenv("CI", "true")
	clone := t.TempDir()
	w.shell("git clone -q . " + clone)
	t.Chdir(clone)
	w.expect("another clone", "")
}

func TestSuiteThatWalksTheRepositoryAlwaysRuns(t *testing.T) {
	w := newWorkplace(t)
	unnamedInputs["low"] = []string{everything}
	defer delete(unnamedInputs, "low")
	w.expect("the first run", allSmallSuites)
	w.expect("no change", "low")
}

func TestPassDoesNotCountAfterAnEdit(t *testing.T) {
	w := newWorkplace(t)
	w.scripts = map[string][]string{"low": {"echo >>low/testdata/golden && git checkout -q low && touch -t 203001010000 low/testdata/golden"}}
	if _, _, err := w.gate(); err == nil || !strings.HasSuffix(err.Error(), "during the run: low") {
		t.Errorf("after an edit that is undone during the run: %v", err)
	}
	w.expect("the next run", "low")
}

func TestFailureCancelsAnEarlierPass(t *testing.T) {
	w := newWorkplace(t)
	w.expect("the first run", allSmallSuites)
	w.all = true
	w.scripts = map[string][]string{"low": {"echo cause one; exit 1", "echo cause two; exit 1"}}
	if _, report, err := w.gate(); err == nil || !strings.Contains(report, "It failed twice") || !strings.Contains(report, "cause two") {
		t.Errorf("a suite that failed twice: %v\n%s", err, report)
	}
	w.all = false
	if report := w.expect("the next run", "low"); !strings.Contains(report, "FLAKY  low\n") || !strings.Contains(report, "cause two") {
		t.Errorf("a pass after a failure with the same inputs is not named:\n%s", report)
	}
}

func TestRepairedSuiteIsNotFlaky(t *testing.T) {
	w := newWorkplace(t)
	w.scripts = map[string][]string{"low": {"exit 1", "exit 1"}}
	if _, _, err := w.gate(); err == nil {
		t.Error("the gate passed")
	}
	w.shell("echo >>low/low_test.go")
	if report := w.expect("after the repair", "low"); strings.Contains(report, "FLAKY") {
		t.Errorf("the suite is flaky:\n%s", report)
	}
}

func TestSuiteThatFailsOnceIsFlaky(t *testing.T) {
	w := newWorkplace(t)
	w.scripts = map[string][]string{"high": {"echo the failing try; exit 1"}}
	report := w.expect("one failure", "browser/a browser/b check high high high/sub low")
	if !strings.Contains(report, "the failing try") {
		t.Errorf("the report hides the failure:\n%s", report)
	}
	must(t, os.RemoveAll(logDir))
	must(t, os.MkdirAll(logDir, 0o755))
	for _, report := range []string{report, w.expect("no change", "")} {
		_, notes, _ := strings.Cut(report, "FLAKY  high\n")
		for label, want := range map[string]string{"first try:": "the failing try\nsuites: exit status 1\n", "second try:": "the passing try\n"} {
			_, rest, _ := strings.Cut(notes, label)
			file, _, _ := strings.Cut(strings.TrimSpace(rest), "\n")
			if log, err := os.ReadFile(file); string(log) != want {
				t.Errorf("%s got %q, %v in this report:\n%s", label, log, err, report)
			}
		}
	}
	w.all = true
	if report := w.expect("a pass at the first try", allSmallSuites); strings.Contains(report, "FLAKY") {
		t.Errorf("the suite is still flaky:\n%s", report)
	}
}

func TestFourFlakySuitesFailTheGate(t *testing.T) {
	w := newWorkplace(t)
	once := []string{"exit 1"}
	w.scripts = map[string][]string{"check": once, "high": once, "high/sub": once, "low": once}
	if tries, _, err := w.gate(); tries != "browser/a browser/b check check high high high/sub high/sub low low" || err == nil {
		t.Errorf("four flaky suites in one run: ran %q; %v", tries, err)
	}
	w.shell("echo >>scripts/tools.sh")
	w.scripts = map[string][]string{"check": once, "high": once, "low": once}
	w.expect("three flaky suites", "browser/a browser/b check check high high high/sub low low")
	w.shell("echo >>ui/b.test.mjs")
	w.scripts["browser/b"] = once
	if tries, _, err := w.gate(); tries != "browser/b browser/b" || err == nil || !strings.Contains(err.Error(), "4 suites are flaky") {
		t.Errorf("a fourth flaky suite: ran %q; %v", tries, err)
	}
	w.expect("the next run", "browser/b check high low")
}
