package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// withGoTests makes the suite "low" the only one, with the tests of testdata/faults_test.go.
func withGoTests(t *testing.T, race bool) *workplace {
	sources, err := os.Getwd()
	must(t, err)
	w := newWorkplace(t)
	must(t, os.CopyFS("internal/test/strict", os.DirFS(filepath.Join(sources, "../strict"))))
	must(t, copyFile(filepath.Join(sources, "testdata/faults_test.go"), "low/low_test.go"))
	w.shell("echo go 1.27 >>go.mod")
	w.real = func(suites []suite) suite {
		s := suites[slices.IndexFunc(suites, func(s suite) bool { return s.name == "low" })]
		s.race = race
		return s
	}
	_, suites := w.suites()
	if compiled := runLogged("compile", compileCommands([]suite{w.real(suites)}, race)...); compiled.err != nil {
		t.Fatalf("%v\n%s", compiled.err, failureIn(compiled.logFile()))
	}
	return w
}

// withFaults runs the gate without records, and with a fault for each try.
func (w *workplace) withFaults(faults ...string) (report string, err error) {
	h, err := openHistory()
	must(w.t, errors.Join(err, os.RemoveAll(string(h)), os.WriteFile("bin/faults", []byte(strings.Join(faults, "\n")), 0o644)))
	_, report, err = w.gate()
	return report, err
}

func (w *workplace) wantNoSecondTry(fault, reason string) {
	w.t.Helper()
	report, err := w.withFaults(fault)
	if err == nil || strings.Contains(report, "Trying once more") || !strings.Contains(report, "no second try, because "+reason) {
		w.t.Errorf("%s: %v\n%s", fault, err, report)
	}
}

func TestStrictChecksAndPanicsGetNoSecondTry(t *testing.T) {
	w := withGoTests(t, false)
	for _, fault := range []string{"lost", "duplicated", "reordered", "wrong user"} {
		w.wantNoSecondTry(fault, "a check reports")
	}
	w.wantNoSecondTry("panic", "its output has a data race or a panic")
	if report, err := w.withFaults("failure", "lost"); err == nil || !strings.Contains(report, "message 7") {
		t.Errorf("a loss in the second try: %v\n%s", err, report)
	}
}

func TestRaceGetsNoSecondTry(t *testing.T) {
	testenv.Require(t, "cc")
	withGoTests(t, true).wantNoSecondTry("race", "its output has a data race or a panic")
}

func TestOtherFailuresRepeatOnlyTheirTest(t *testing.T) {
	w := withGoTests(t, false)
	const all = "TestBefore TestFault TestFaultless"
	for _, c := range []struct{ fault, repeated, named string }{
		{"failure", "TestFault", "low: TestFault"},
		{"leak", all, "low"},
		{"failure and leak", all, "low"},
		{"exit", all, "low"},
	} {
		report, err := w.withFaults(c.fault)
		repeated := strings.Join(namesIn(readAll(t, result{name: "low"}.logFile()), goListing.passed), " ")
		if err != nil || repeated != c.repeated || !strings.Contains(report, "FLAKY  "+c.named+"\n") {
			t.Errorf("%s: repeated %q, want %q; %v\n%s", c.fault, repeated, c.repeated, err, report)
		}
	}
	for _, second := range []string{"failure", "skip"} {
		if report, err := w.withFaults("failure", second); err == nil || !strings.HasSuffix(report, "\n0 passed, 1 failed, 0 skipped\n") {
			t.Errorf("a %s in the second try: %v\n%s", second, err, report)
		}
	}
}

func TestCrashOfAServerGetsNoSecondTry(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, log := range []string{
		"fatal error: concurrent map writes\n",
		"    process.go:1: end of the log of server :\n        panic: nil map\n",
		`ERROR closed a connection stack="goroutine 7 [running]:"`,
	} {
		must(t, os.WriteFile("log", []byte(log), 0o644))
		if whyStrict("log") == "" {
			t.Errorf("this gets a second try:\n%s", log)
		}
	}
}

func TestLaterRunsNameAStrictFailure(t *testing.T) {
	w := newWorkplace(t)
	w.scripts = map[string][]string{"low": {"echo '" + strict.Marker + "lost'; exit 1"}}
	if tries, _, err := w.gate(); tries != allSmallSuites || err == nil {
		t.Errorf("ran %q; %v", tries, err)
	}
	for _, c := range []struct {
		what, change, runs string
		named              bool
	}{
		{"the next run", "", "low", true},
		{"a run that skips it", "", "", true},
		{"the first pass with other inputs", "echo >>low/low_test.go", "low", true},
		{"the run after that", "", "", false},
	} {
		w.shell(c.change)
		if report := w.expect(c.what, c.runs); strings.Contains(report, "STRICT low\n") != c.named {
			t.Errorf("%s: want it named: %t\n%s", c.what, c.named, report)
		}
	}
}

func TestSecondTriesEndWhenManyFailTwice(t *testing.T) {
	w := newWorkplace(t)
	twice := []string{"exit 1", "exit 1"}
	w.scripts = map[string][]string{"check": twice, "high": twice, "high/sub": twice, "low": twice}
	if tries, _, err := w.gate(); len(strings.Fields(tries)) != len(strings.Fields(allSmallSuites))+failedTwiceMax || err == nil {
		t.Errorf("ran %q; %v", tries, err)
	}
}

func TestFailuresOfNode(t *testing.T) {
	testenv.Require(t, "node")
	helper, err := filepath.Abs("../../../web/test/strict.mjs")
	must(t, err)
	t.Chdir(t.TempDir())
	must(t, os.MkdirAll(logDir, 0o755))
	const flaky = `describe("messenger", () => describe("a.test.mjs", () => test("it (sends)", () => { throw new Error("no") })));`
	for _, c := range []struct {
		source, tests, files string
		strict               bool
	}{
		{source: flaky, tests: "it (sends)", files: "a.test.mjs"},
		{source: `test("loses", () => { strictTest(); throw new Error("no") })`, tests: "loses", strict: true},
		{source: `test("waits", () => strictly(() => Promise.reject(new Error("no"))))`, tests: "waits", strict: true},
		{source: flaky + `after(() => { throw new Error("a hook") })`},
		{source: flaky + `test("ends", () => process.exit(1))`},
	} {
		source := fmt.Sprintf(`import { after, describe, test } from "node:test"; import { strictly, strictTest } from %q;
			test("passes", () => strictTest()); %s`, helper, c.source)
		must(t, os.WriteFile("a.mjs", []byte(source), 0o644))
		logFile := runLogged("node", exec.Command("node", "--test-reporter=spec", "a.mjs")).logFile()
		log := readAll(t, logFile)
		tests, files := strings.Join(nodeListing.failedTests(log), ","), strings.Join(browserListing.failedTests(log), ",")
		if tests != c.tests || files != c.files || (whyStrict(logFile) != "") != c.strict {
			t.Errorf("%s: the tests %q, the files %q, strict: %q\n%s", c.source, tests, files, whyStrict(logFile), log)
		}
		if missing := nodeListing.notPassed([]string{"passes", "absent"}, log); tests != "" && !slices.Equal(missing, []string{"absent"}) {
			t.Errorf("%s: these did not pass: %q", c.source, missing)
		}
	}
}

func TestFailuresOfScenarios(t *testing.T) {
	const end = "make: *** [scripts/suites.mk:19: a] Error 1\nsuites: exit status 2\n"
	const table = "scenario  go proto   go json\na.json        0.31         -\n" +
		"b.json           -    FAILED\nc.json           -         -\n3 scenarios, 1 times failed\n"
	const lines = "ok   a.json (0.3 s)\nFAIL b.json (2.0 s)\nfailed: b.json\n1 passed, 1 failed\n"
	for l, log := range map[*listing]string{scenarioListing: table + end, conformanceListing: lines + end} {
		failed, missing := l.failedTests(log), l.notPassed([]string{"a.json", "b.json", "c.json"}, log)
		if !slices.Equal(failed, []string{"b.json"}) || !slices.Equal(missing, []string{"b.json", "c.json"}) {
			t.Errorf("%q failed and %q did not pass in:\n%s", failed, missing, log)
		}
	}
	if failed := scenarioListing.failedTests(table + "Error: the Go actor has failed\n" + end); failed != nil {
		t.Errorf("after a failure of the actor, only %q are repeated", failed)
	}
}

func TestShortSuites(t *testing.T) {
	all, err := thisRepository(t).allSuites()
	must(t, err)
	suites, err := chooseShort(all, []string{"./node", "./" + crashTests + ":TestKill"})
	must(t, err)
	for i, s := range suites {
		args, env := s.command("")
		if len(s.inputs.needs) > 0 || slices.Contains(env, requireTools) || !slices.Contains(args, "-test.short=true") || s.always != (i == 1) {
			t.Errorf("%s needs %q, always runs: %t, and has the command %q %q", s.name, s.inputs.needs, s.always, env, args)
		}
	}
	if !suites[0].inputs.include(bundle + "/index.html") {
		t.Errorf("the bundle is no input of %s", suites[0].name)
	}
	if _, err := chooseShort(all, []string{"./absent"}); err == nil {
		t.Error("a package that does not exist is accepted")
	}
}
