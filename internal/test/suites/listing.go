package main

import (
	"regexp"
	"slices"
)

// A listing says how a test runner reports its tests, so that the failed ones can be repeated alone.
type listing struct {
	finished *regexp.Regexp // the runner has run every test
	outside  *regexp.Regexp // if set, a failure that belongs to no test
	// The first group of these is a test's name.
	failed, passed *regexp.Regexp
}

// onlyVariable gives the JavaScript runners the names of the tests to run, one on each line.
const onlyVariable = "PARLEY_ONLY"

var (
	// A Go test binary prints FAIL after its last test. What follows comes from TestMain, such as the report of a leak.
	goListing = &listing{
		finished: regexp.MustCompile(`\nFAIL\nsuites: exit status 1\n\z`),
		failed:   regexp.MustCompile(`(?m)^--- FAIL: (\S+)`),
		passed:   regexp.MustCompile(`(?m)^--- PASS: (\S+)`),
	}
	// Node's spec reporter names a failed hook of a file after that file.
	nodeListing = &listing{
		finished: regexp.MustCompile(`(?m)^ℹ tests \d+`),
		outside:  regexp.MustCompile(`(?m)^ℹ Error: |^✖ /`),
		failed:   regexp.MustCompile(`(?m)^test at .*\n✖ (.*) \([\d.]+ms\)$`),
		passed:   regexp.MustCompile(`(?m)^ *✔ (.*) \([\d.]+ms\)$`),
	}
	// The messenger's tests continue where the one before has ended, so a file is the least that can run alone.
	browserListing = &listing{
		finished: nodeListing.finished,
		outside:  regexp.MustCompile(`(?m)^ℹ Error: |^✖ /|^test at .*\n✖ messenger \(`),
		failed:   regexp.MustCompile(`(?m)^  ✖ (\S+\.test\.mjs) \(`),
		passed:   regexp.MustCompile(`(?m)^  ✔ (\S+\.test\.mjs) \(`),
	}
	scenarioListing = &listing{
		finished: regexp.MustCompile(`(?m)^\d+ scenarios, \d+ times failed\nmake.*\nsuites: .*\n\z`),
		failed:   regexp.MustCompile(`(?m)^(\S+) [-\d. ]*FAILED`),
		passed:   regexp.MustCompile(`(?m)^(\S+) [- ]*\d+\.\d\d[-\d. ]*$`),
	}
	conformanceListing = &listing{
		finished: regexp.MustCompile(`(?m)^\d+ passed, [1-9]\d* failed$`),
		failed:   regexp.MustCompile(`(?m)^failed: (.*)`),
		passed:   regexp.MustCompile(`(?m)^ok   (.*) \([\d.]+ s\)$`),
	}
)

// failedTests returns the tests that failed in a log. It returns none unless they are the only failures and all other tests
// have run, and then the whole suite must be repeated.
func (l *listing) failedTests(log string) []string {
	if l == nil || !l.finished.MatchString(log) || (l.outside != nil && l.outside.MatchString(log)) {
		return nil
	}
	return namesIn(log, l.failed)
}

// notPassed returns those of some tests that did not pass in a log, such as because they were skipped.
func (l *listing) notPassed(tests []string, log string) []string {
	return slices.DeleteFunc(slices.Clone(tests), func(test string) bool { return slices.Contains(namesIn(log, l.passed), test) })
}

func namesIn(log string, pattern *regexp.Regexp) []string {
	var names []string
	for _, match := range pattern.FindAllStringSubmatch(log, -1) {
		names = append(names, match[1])
	}
	slices.Sort(names)
	return slices.Compact(names)
}
