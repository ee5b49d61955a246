package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// flakyMax is how many suites may be flaky before the gate fails.
const flakyMax = 3

// crash matches the report of a data race or a panic, of a test or of a process whose log the test shows.
var crash = regexp.MustCompile(`(?m)WARNING: DATA RACE|(^|\s)(panic|fatal error): |goroutine \d+ .*\[running`)

// secondTries runs the failed suites that may pass as flaky once more, one at a time. It returns the final results.
func (g *gate) secondTries(suites []suite, results []result) []result {
	failed := len(failures(results))
	for i, first := range results {
		if first.err == nil {
			continue
		}
		s := suites[slices.IndexFunc(suites, func(s suite) bool { return s.name == first.name })]
		if reason := whyNoSecondTry(s, first, failed); reason != "" {
			results[i].remark = "It gets no second try, because " + reason + ".\n"
		} else {
			results[i] = g.secondTry(s, first)
		}
	}
	return results
}

func whyNoSecondTry(s suite, first result, failed int) string {
	log, err := os.ReadFile(first.logFile())
	switch {
	case s.strict:
		return "it checks for lost, duplicated or reordered messages"
	case err != nil:
		return "its output is missing"
	case crash.MatchString(withoutPassedTests(string(log))):
		return "its output has a data race or a panic"
	case failed > flakyMax:
		return fmt.Sprintf("more than %d suites have failed", flakyMax)
	}
	return ""
}

func (g *gate) secondTry(s suite, first result) result {
	if err := os.Rename(first.logFile(), first.firstLogFile()); err != nil {
		first.err = errors.Join(first.err, err)
		return first
	}
	_, _ = fmt.Fprintf(g.out, "Trying %s once more, alone.\n", s.name)
	second := g.execute(s, false)
	if second.err != nil {
		second.remark = "It failed twice. The output of the first try is in " + first.firstLogFile() + ".\n"
	}
	return g.record(s, second)
}

// record remembers an outcome. It keeps the log of a failure, and of a pass that follows one with the same inputs, in this
// run or a later one. The next run in this clone replaces its logs, and other clones name the suite too.
func (g *gate) record(s suite, outcome result) result {
	first, second := g.history.flakyLogs(s.name)
	err := g.remember(s.check(), outcome)
	switch {
	case outcome.err != nil:
		err = errors.Join(err, copyFile(outcome.logFile(), first))
	case g.history.read(s.name).Flaky:
		outcome.failedLog = first
		err = errors.Join(err, copyFile(outcome.logFile(), second))
	}
	outcome.err = errors.Join(outcome.err, err)
	return outcome.announce()
}

func copyFile(from, to string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, text, 0o644)
}

func (h history) flakyLogs(name string) (first, second string) {
	return h.file(name, ".first-try.log"), h.file(name, ".second-try.log")
}

// flakyNames returns the suites whose last pass followed a failure with the same inputs.
func (g *gate) flakyNames(suites []suite) []string {
	var names []string
	for _, s := range suites {
		if last := g.history.read(s.name); last.Flaky && last.Failure == "" {
			names = append(names, s.name)
		}
	}
	return names
}

func (g *gate) describeFlaky(names []string) string {
	if len(names) == 0 {
		return ""
	}
	var text strings.Builder
	text.WriteString("\nThese suites passed only at the second try, and are flaky until they pass at the first. make stress repeats them.\n")
	for _, name := range names {
		first, second := g.history.flakyLogs(name)
		fmt.Fprintf(&text, "FLAKY  %s\n       first try:  %s\n       second try: %s\n", name, first, second)
	}
	return text.String()
}
