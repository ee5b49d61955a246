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
	if r.err != nil {
		return "FAIL"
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

// progressLine matches what a Go test prints only with -v. The log keeps these lines, which have each test's time.
var progressLine = regexp.MustCompile(`(?m)^ *(=== (RUN|PAUSE|CONT) |--- (PASS|SKIP):).*\n`)

// report writes each suite's times, the most expensive last, and then the output of those that failed.
func report(w io.Writer, results []result, wall time.Duration) {
	var text strings.Builder
	var cpu time.Duration
	const row = "%-4s  %7.1f  %7.1f  %s\n"
	fmt.Fprintf(&text, "\n%4s  %7s  %7s  %s\n", "", "wall, s", "CPU, s", "suite")
	for _, r := range slices.SortedStableFunc(slices.Values(results), func(a, b result) int { return cmp.Compare(a.cpu, b.cpu) }) {
		fmt.Fprintf(&text, row, r.verdict(), r.wall.Seconds(), r.cpu.Seconds(), r.name)
		cpu += r.cpu
	}
	fmt.Fprintf(&text, row, "", wall.Seconds(), cpu.Seconds(), "total")
	for _, r := range results {
		if r.err != nil {
			fmt.Fprintf(&text, "\n--- %s: %v; the output is in %s\n", r.name, r.err, r.logFile())
			log, _ := os.ReadFile(r.logFile()) // r.err has the cause if the file could not be written
			text.Write(progressLine.ReplaceAll(log, nil))
		}
	}
	failed := len(failures(results))
	_, _ = fmt.Fprintf(w, "%s\n%d passed, %d failed\n", &text, len(results)-failed, failed)
}
