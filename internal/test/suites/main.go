// Command suites runs the tests for `make test`, `make test-all`, `make test-changed`, `make stress`, `make release-check`
// and `make test-long`, and prints the time that each took.
//
//	suites [--all] [--since COMMIT] [--list] [NAME...]
//	suites --short PACKAGE...
//	suites --stress [--since COMMIT] [--count N] [--list] [TEST...]
//	suites --rows [--all] [--for DURATION] [--jobs N] [--list] release-check | test-long | NAME...
//
// A suite is the tests of one Go package, or a target of the Makefile; table.go lists the targets. A suite is skipped if
// it has passed with the same inputs, which repository.go works out. Everything that the others need is installed and
// compiled first. They then run in two lanes, so that the tests on the real clock are not starved of CPU, and
// second_try.go decides which failed tests run once more. The command runs in the root of the repository, and keeps each
// suite's output in bin/test/logs.
//
// With --rows it runs rows of release_table.go and search_table.go instead.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
)

// options are the flags that the Makefile's variables of the same names set.
type options struct {
	all, list          bool
	since              string
	count, limit, jobs string
}

func main() {
	var o options
	flag.BoolVar(&o.all, "all", false, "also run what has passed with the same inputs")
	flag.BoolVar(&o.list, "list", false, "print the names of the suites instead of running them")
	flag.StringVar(&o.since, "since", "", "run only the suites whose inputs differ from this commit")
	short := flag.Bool("short", false, "run the short tests of some Go packages, with no other tool than Go")
	stress := flag.Bool("stress", false, "repeat the new, changed and flaky tests beside a busy loop")
	flag.StringVar(&o.count, "count", "", "with --stress, run each test so many times (default 10)")
	rows := flag.Bool("rows", false, "run rows of release-check or test-long")
	flag.StringVar(&o.limit, "for", "", "with --rows, start only the rows that fit into this time, such as 30m")
	flag.StringVar(&o.jobs, "jobs", "", "with --rows, run so many rows at once (default 2 for release-check, and otherwise 1)")
	flag.Parse()
	// With the flags of `make -i` or `make -n`, a target would pass without passing. Variables still arrive in the environment.
	for _, name := range []string{"MAKEFLAGS", "GNUMAKEFLAGS", "MFLAGS"} {
		_ = os.Unsetenv(name) // it fails only for an invalid name
	}
	go exitWithParent(os.Getppid())
	var err error
	switch {
	case *rows:
		err = runLong(o, flag.Args())
	case o.limit != "":
		err = errors.New("FOR applies only to make release-check and make test-long")
	case *short:
		err = runShort(flag.Args())
	case *stress:
		err = runStress(o, flag.Args())
	default:
		err = runGate(o, flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "suites:", err)
		os.Exit(1)
	}
}
