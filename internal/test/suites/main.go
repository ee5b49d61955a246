// Command suites runs the tests for `make test-all`, `make test-changed`, `make release-check` and `make test-long`, and
// prints the time that each took.
//
//	suites [--since COMMIT] [--list] [NAME...]
//	suites --rows [--for DURATION] [--jobs N] [--list] release-check | test-long | NAME...
//
// A suite is the tests of one Go package, or a target of the Makefile. Everything that the suites need is installed
// and compiled first. They then run in two lanes, so that the tests on the real clock are not starved of CPU.
// The command runs in the root of the repository, and keeps each suite's output in bin/test/logs.
//
// With --rows it runs rows of release_table.go and search_table.go instead, and remembers how each last ended.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

func main() {
	since := flag.String("since", "", "run only the suites whose inputs differ from this commit")
	list := flag.Bool("list", false, "print the names of the suites instead of running them")
	rows := flag.Bool("rows", false, "run rows of release-check or test-long")
	limit := flag.String("for", "", "with --rows, start only the rows that fit into this time, such as 30m")
	jobs := flag.String("jobs", "", "with --rows, run so many rows at once (default 2 for release-check, and otherwise 1)")
	flag.Parse()
	var err error
	switch {
	case *rows:
		err = runLong(*limit, *jobs, *list, flag.Args())
	case *limit != "":
		err = errors.New("FOR applies only to make release-check and make test-long")
	default:
		err = run(*since, *list, flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "suites:", err)
		os.Exit(1)
	}
}

func run(since string, list bool, names []string) error {
	start := time.Now()
	suites, err := choose(since, names)
	if err != nil {
		return err
	}
	if list {
		for _, s := range suites {
			fmt.Println(s.name)
		}
		return nil
	}
	if len(suites) == 0 {
		fmt.Printf("No suite has an input that differs from %s.\n", since)
		return nil
	}
	if err := errors.Join(os.RemoveAll(logDir), os.MkdirAll(logDir, 0o755)); err != nil {
		return err
	}
	results := prepare(suites)
	if len(failures(results)) == 0 {
		results = append(results, runLanes(suites, runtime.GOMAXPROCS(0), execute)...)
	}
	return conclude(results, time.Since(start))
}

// conclude prints the report, and returns an error that names the failures.
func conclude(results []result, wall time.Duration) error {
	report(os.Stdout, results, wall)
	if failed := failures(results); len(failed) > 0 {
		return fmt.Errorf("failed: %s", strings.Join(failed, " "))
	}
	return nil
}

// choose returns all suites, or only those with the given names and those whose inputs differ from a commit.
func choose(since string, names []string) ([]suite, error) {
	suites, err := allSuites()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if !slices.ContainsFunc(suites, func(s suite) bool { return s.selectedBy(name) }) {
			return nil, fmt.Errorf("no suite is named %q; --list prints the names", name)
		}
	}
	if len(names) > 0 {
		suites = slices.DeleteFunc(suites, func(s suite) bool { return !slices.ContainsFunc(names, s.selectedBy) })
	}
	if since == "" {
		return suites, nil
	}
	changed, err := changedFiles(since)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(suites, func(s suite) bool { return !slices.ContainsFunc(changed, s.inputs.include) }), nil
}
