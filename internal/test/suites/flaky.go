package main

import (
	"fmt"
	"slices"
	"strings"
)

// flakyMax is how many suites may be flaky before the gate fails.
const flakyMax = 3

func (h history) flakyLogs(name string) (first, second string) {
	return h.file(name, ".first-try.log"), h.file(name, ".second-try.log")
}

func (h history) strictLog(name string) string { return h.file(name, ".strict.log") }

// those returns the suites whose records meet a condition.
func (h history) those(suites []suite, meets func(record) bool) []suite {
	return slices.DeleteFunc(slices.Clone(suites), func(s suite) bool { return !meets(h.read(s.name)) })
}

// isFlaky reports whether the last run passed, after a failure with the same inputs.
func (r record) isFlaky() bool { return r.Flaky && r.Failure == "" }

func (r record) failedStrictly() bool { return r.Strict != "" }

func namesOf(suites []suite) []string {
	var names []string
	for _, s := range suites {
		names = append(names, s.name)
	}
	return names
}

func (h history) describeFlaky(suites []suite) string {
	if len(suites) == 0 {
		return ""
	}
	var text strings.Builder
	text.WriteString("\nThese tests passed only at the second try, and are flaky until they pass at the first. make stress repeats them.\n")
	for _, s := range suites {
		first, second := h.flakyLogs(s.name)
		fmt.Fprintf(&text, "FLAKY  %s\n       first try:  %s\n       second try: %s\n", withTests(s.name, s.failedTests(first)), first, second)
	}
	return text.String()
}

// describeStrict names the suites that had a strict failure in an earlier run, and have not failed in this one.
func (h history) describeStrict(earlier []suite, results []result) string {
	var text strings.Builder
	for _, s := range earlier {
		if log := h.strictLog(s.name); !slices.Contains(failures(results), s.name) {
			fmt.Fprintf(&text, "STRICT %s\n       failed try: %s\n", withTests(s.name, s.failedTests(log)), log)
		}
	}
	if text.Len() == 0 {
		return ""
	}
	return "\nIn an earlier run, these had a strict failure, a data race or a panic. A pass does not show that the fault is gone.\n" +
		text.String()
}
