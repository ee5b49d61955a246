package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/test/strict"
)

// failedTwiceMax is how many suites may fail twice before the others get no second try. The gate has failed by then.
const failedTwiceMax = 3

// crash matches the report of a data race or a panic, of a test or of a process whose log the test shows.
var crash = regexp.MustCompile(`(?m)WARNING: DATA RACE|(^|\s)(panic|fatal error): |goroutine \d+ .*\[running`)

// whyStrict returns why a failure with this log gets no second try, or "".
func whyStrict(logFile string) string {
	log, err := os.ReadFile(logFile)
	failure := withoutPassedTests(string(log))
	switch {
	case err != nil:
		return "its output is missing"
	case strings.Contains(failure, strict.Marker):
		return "a check reports a lost, duplicated or reordered message, or a read by the wrong user"
	case crash.MatchString(failure):
		return "its output has a data race or a panic"
	}
	return ""
}

// secondTries repeats the failures that may pass as flaky, one at a time. It returns the final results.
func (g *gate) secondTries(suites []suite, results []result) []result {
	failedTwice := 0
	for i, first := range results {
		switch {
		case first.err == nil:
		case first.strict != "":
			results[i].remark = "It gets no second try, because " + first.strict + ".\n"
		case failedTwice == failedTwiceMax:
			results[i].remark = fmt.Sprintf("It gets no second try, because %d suites have failed twice.\n", failedTwice)
		default:
			results[i] = g.secondTry(suites[slices.IndexFunc(suites, func(s suite) bool { return s.name == first.name })], first)
			if results[i].err != nil {
				failedTwice++
			}
		}
	}
	return results
}

// secondTry repeats the tests that have failed, or else the whole suite.
func (g *gate) secondTry(s suite, first result) result {
	if err := os.Rename(first.logFile(), first.firstLogFile()); err != nil {
		first.err = errors.Join(first.err, err)
		return first
	}
	again, failed := s, s.failedTests(first.firstLogFile())
	if len(failed) > 0 {
		again.tests = failed
	}
	_, _ = fmt.Fprintf(g.out, "Trying once more, alone: %s\n", withTests(s.name, failed))
	second := g.execute(again, false)
	second.wall += first.wall
	second.cpu += first.cpu
	log, _ := os.ReadFile(second.logFile()) // the result has the cause if the file could not be written
	if missing := s.listing.notPassed(failed, string(log)); second.err == nil && len(missing) > 0 {
		second.err = fmt.Errorf("the second try did not run %s", strings.Join(missing, ", "))
	}
	if second.err != nil {
		second.remark = "It failed twice. The output of the first try is in " + first.firstLogFile() + ".\n"
	}
	return g.record(s, second)
}

// failedTests returns the tests to repeat after a failure, or none for all.
func (s suite) failedTests(logFile string) []string {
	log, _ := os.ReadFile(logFile) // without it, the whole suite runs
	return s.listing.failedTests(string(log))
}

func withTests(suite string, tests []string) string {
	if len(tests) == 0 {
		return suite
	}
	return suite + ": " + strings.Join(tests, ", ")
}

// record remembers an outcome. It keeps the log of a failure, and of a pass that follows one with the same inputs, in this
// run or a later one. The next run in this clone replaces its logs, and other clones name the suite too.
func (g *gate) record(s suite, outcome result) result {
	first, second := g.history.flakyLogs(s.name)
	if outcome.err != nil {
		outcome.strict = whyStrict(outcome.logFile())
	}
	err := g.remember(s.check(), outcome)
	switch {
	case outcome.strict != "":
		err = errors.Join(err, copyFile(outcome.logFile(), first), copyFile(outcome.logFile(), g.history.strictLog(s.name)))
	case outcome.err != nil:
		err = errors.Join(err, copyFile(outcome.logFile(), first))
	case g.history.read(s.name).Flaky:
		outcome.failedLog = first
		err = errors.Join(err, copyFile(outcome.logFile(), second))
	}
	outcome.err = errors.Join(outcome.err, err)
	if s.short {
		return outcome.announceAsGoTest(s.dir)
	}
	return outcome.announce()
}

func copyFile(from, to string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, text, 0o644)
}
