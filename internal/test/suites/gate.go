package main

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

// A gate runs the suites that are due, and records their outcomes.
type gate struct {
	*memory
	all bool // no suite is skipped
	out io.Writer

	prepare func([]suite) []result
	execute func(s suite, background bool) result
}

// runGate is `make test-all` and `make test-changed`. A suite that is asked for by name runs even if it is not due.
func runGate(o options, names []string) error {
	start := time.Now()
	memory, err := openMemory()
	if err != nil {
		return err
	}
	suites, err := choose(o.since, names)
	if err != nil {
		return err
	}
	g := &gate{memory: memory, all: o.all || len(names) > 0, out: os.Stdout, prepare: prepare, execute: execute}
	g.environment = describeEnvironment()
	if o.list {
		for _, s := range g.due(suites) {
			fmt.Println(s.name)
		}
		return nil
	}
	if len(suites) == 0 {
		fmt.Printf("No suite has an input that differs from %s.\n", o.since)
		return nil
	}
	lock, err := lockClone()
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	// In a new clone, installing takes longer than the suites that always run, which need none of it.
	if slices.ContainsFunc(g.due(suites), func(s suite) bool { return !s.always }) {
		if installed := install(); installed.err != nil {
			return conclude(g.out, []result{installed}, 0, time.Since(start), "")
		}
		g.environment = describeEnvironment()
	}
	return g.run(suites, start)
}

// choose returns all suites, or only those with the given names and those whose inputs differ from a commit.
func choose(since string, names []string) (suites []suite, err error) {
	var changed []string
	if since != "" {
		changed, err = changedFiles(since)
		if err != nil {
			return nil, err
		}
	}
	repo, err := openRepository(changed...)
	if err != nil {
		return nil, err
	}
	suites, err = repo.allSuites()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if !slices.ContainsFunc(suites, func(s suite) bool { return s.selectedBy(name) }) {
			return nil, fmt.Errorf("no suite is named %q; make test-all ALL=1 LIST=1 prints the names", name)
		}
	}
	if len(names) > 0 {
		suites = slices.DeleteFunc(suites, func(s suite) bool { return !slices.ContainsFunc(names, s.selectedBy) })
	}
	if since != "" {
		suites = slices.DeleteFunc(suites, func(s suite) bool { return !slices.ContainsFunc(changed, s.inputs.include) })
	}
	return suites, nil
}

// due returns the suites to run. If too many are flaky, they are among them, or the gate could never pass again.
func (g *gate) due(suites []suite) []suite {
	flaky := namesOf(g.history.those(suites, record.isFlaky))
	return slices.DeleteFunc(slices.Clone(suites), func(s suite) bool {
		again := len(flaky) > flakyMax && slices.Contains(flaky, s.name)
		return !g.all && !s.always && !again && !g.isDue(s.check())
	})
}

// run prepares and runs the due suites, and prints the report.
func (g *gate) run(suites []suite, start time.Time) error {
	due := g.due(suites)
	earlierStrict := g.history.those(suites, record.failedStrictly)
	skipped := len(suites) - len(due)
	if skipped > 0 && !suites[0].short {
		_, _ = fmt.Fprintf(g.out, "Skipping %d suites that have passed with the same inputs. ALL=1 runs them too.\n", skipped)
	}
	var results []result
	if len(due) > 0 {
		results = g.prepare(due)
	}
	if len(failures(results)) == 0 {
		if slices.ContainsFunc(due, func(s suite) bool { return slices.Contains(s.inputs.needs, "build") }) {
			g.server = serverBuildID()
		}
		firstTries := runLanes(due, runtime.GOMAXPROCS(0), g.firstTry)
		results = append(results, g.secondTries(due, firstTries)...)
	}
	flaky := g.history.those(suites, record.isFlaky)
	notes := g.history.describeFlaky(flaky) + g.history.describeStrict(earlierStrict, results)
	err := conclude(g.out, results, skipped, time.Since(start), notes)
	switch {
	case err != nil:
		return err
	case len(flaky) > flakyMax:
		return fmt.Errorf("%d suites are flaky, and at most %d may be: %s", len(flaky), flakyMax, strings.Join(namesOf(flaky), " "))
	}
	return g.checkAllCount(due)
}

// checkAllCount fails if a pass has not been recorded; see memory.doubt.
func (g *gate) checkAllCount(passed []suite) error {
	var names []string
	for _, s := range passed {
		if g.isDue(s.check()) {
			names = append(names, s.name)
		}
	}
	if len(names) > 0 {
		return fmt.Errorf("still due, because their inputs changed during the run: %s", strings.Join(names, " "))
	}
	return nil
}

func (g *gate) firstTry(s suite, background bool) result {
	_ = os.Remove(result{name: s.name}.firstLogFile()) // of an earlier run, if there is one
	return g.record(s, g.execute(s, background))
}
