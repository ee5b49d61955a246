package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

func (r result) verdict() string {
	switch {
	case r.err != nil:
		return "FAIL"
	case r.failedLog != "":
		return "FLAKY"
	}
	return "ok"
}

func failures(results []result) []string {
	var names []string
	for _, r := range results {
		if r.err != nil {
			names = append(names, r.name)
		}
	}
	return names
}

// With -v, a Go test binary marks whose output follows, and how each test ended.
var (
	testMarker = regexp.MustCompile(`^=== (?:RUN|PAUSE|CONT|NAME) +(\S*)`)
	testEnd    = regexp.MustCompile(`^(--- |panic: |fatal error: |WARNING: DATA RACE)`) // a crash can interrupt any test
	testPassed = regexp.MustCompile(`(?m)^ *--- (?:PASS|SKIP): (\S+)`)

	// processLog is the entry, with its indented lines, in which a failed test shows what one of its processes has logged.
	processLog = regexp.MustCompile(`(?m)^    \S+: (?:end of the )?log of .*\n(?:        .*\n)*`)
)

// withoutPassedTests removes the output of the Go tests and subtests that passed or were skipped, which would hide a failure.
func withoutPassedTests(log string) string {
	passed := map[string]bool{}
	for _, m := range testPassed.FindAllStringSubmatch(log, -1) {
		passed[m[1]] = true
	}
	var kept strings.Builder
	current := ""
	for line := range strings.Lines(log) {
		if m := testMarker.FindStringSubmatch(line); m != nil {
			current = m[1]
			continue
		}
		if testEnd.MatchString(line) {
			current = ""
		}
		if !passed[current] && !strings.Contains(line, "--- PASS: ") && !strings.Contains(line, "--- SKIP: ") {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

// processLogsFirst leaves the failed assertion at the end, which is all that some CI systems show.
func processLogsFirst(log string) string {
	return strings.Join(processLog.FindAllString(log, -1), "") + processLog.ReplaceAllString(log, "")
}

// failureIn returns the part of a log that shows why it failed.
func failureIn(logFile string) string {
	log, _ := os.ReadFile(logFile) // the result has the cause if the file could not be written
	return processLogsFirst(withoutPassedTests(string(log)))
}

// printTimes writes each suite's times, the most expensive last.
func printTimes(w io.Writer, results []result, wall time.Duration) {
	var text strings.Builder
	var cpu time.Duration
	const row = "%-5s  %7.1f  %7.1f  %s\n"
	fmt.Fprintf(&text, "\n%5s  %7s  %7s  %s\n", "", "wall, s", "CPU, s", "suite")
	for _, r := range slices.SortedStableFunc(slices.Values(results), func(a, b result) int { return cmp.Compare(a.cpu, b.cpu) }) {
		fmt.Fprintf(&text, row, r.verdict(), r.wall.Seconds(), r.cpu.Seconds(), r.name)
		cpu += r.cpu
	}
	fmt.Fprintf(&text, row, "", wall.Seconds(), cpu.Seconds(), "total")
	_, _ = io.WriteString(w, text.String())
}

// printFailures writes the output of every try that failed.
func printFailures(w io.Writer, results []result) {
	for _, r := range results {
		if r.failedLog != "" {
			_, _ = fmt.Fprintf(w, "\n--- %s failed at the first try; the output is in %s\n%s", r.name, r.failedLog, failureIn(r.failedLog))
		}
	}
	for _, r := range results {
		if r.err != nil {
			_, _ = fmt.Fprintf(w, "\n--- %s: %v; the output is in %s\n%s%s", r.name, r.err, r.logFile(), r.remark, failureIn(r.logFile()))
		}
	}
}

// conclude prints the report with some notes, and returns an error that names the failures.
func conclude(w io.Writer, results []result, skipped int, wall time.Duration, notes string) error {
	printTimes(w, results, wall)
	printFailures(w, results)
	failed := failures(results)
	passed := 0
	for _, r := range results {
		if r.err == nil && !strings.HasPrefix(r.name, "(") { // a step of the preparation
			passed++
		}
	}
	_, _ = fmt.Fprintf(w, "%s\n%d passed, %d failed, %d skipped\n", notes, passed, len(failed), skipped)
	if len(failed) > 0 {
		return fmt.Errorf("failed: %s", strings.Join(failed, " "))
	}
	return nil
}
