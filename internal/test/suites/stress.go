package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// runStress is `make stress`. It repeats the named tests, or else the new, changed and flaky ones, beside busy loops.
// It records nothing, and tries nothing a second time.
func runStress(o options, names []string) error {
	start := time.Now()
	count, err := strconv.Atoi(cmp.Or(o.count, "10"))
	if err != nil || count < 1 {
		return fmt.Errorf("COUNT is %q; it must be a positive number", o.count)
	}
	since := cmp.Or(o.since, "HEAD")
	suites, err := chooseForStress(since, names)
	if err != nil {
		return err
	}
	if len(suites) == 0 {
		fmt.Printf("No test differs from %s, and no suite is flaky. SINCE chooses another commit, and TESTS names tests.\n", since)
		return nil
	}
	for _, s := range suites {
		fmt.Println(withTests(s.name, s.tests))
	}
	if o.list {
		return nil
	}
	lock, err := lockClone()
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	results := []result{install()}
	if len(failures(results)) == 0 {
		results = append(results, prepare(suites)...)
	}
	if len(failures(results)) == 0 {
		cpus := runtime.GOMAXPROCS(0)
		stop := startBusyLoops(max(1, cpus/2))
		results = append(results, runLanes(suites, cpus, func(s suite, _ bool) result { return repeat(s, count, execute).announce() })...)
		stop()
	}
	return conclude(os.Stdout, results, 0, time.Since(start), describeSkipped(results))
}

// repeat runs a suite until it has passed count times or failed once. The log is that of the last run.
func repeat(s suite, count int, execute func(suite, bool) result) result {
	total := result{name: s.name}
	for i := range count {
		last := execute(s, false)
		total.wall += last.wall
		total.cpu += last.cpu
		if last.err != nil {
			total.err = fmt.Errorf("%w in run %d of %d", last.err, i+1, count)
			return total
		}
	}
	// The race detector's suites leave out the slow tests, which the plain suite runs.
	if log, _ := os.ReadFile(total.logFile()); s.dir != "" && !s.race && !strings.Contains(string(log), "--- PASS: ") {
		total.err = errors.New("every test was skipped")
	}
	return total
}

// startBusyLoops keeps so many CPUs busy. They are goroutines, so they end with this process, however that ends.
func startBusyLoops(count int) (stop func()) {
	stopped := make(chan struct{})
	for range count {
		go func() {
			for !isClosed(stopped) {
			}
		}()
	}
	return func() { close(stopped) }
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

var skippedGoTest = regexp.MustCompile(`(?m)^--- SKIP: (\S+)`)

// describeSkipped names the Go tests that did not run, which would otherwise look as if they had passed many times.
func describeSkipped(results []result) string {
	var text strings.Builder
	for _, r := range results {
		log, _ := os.ReadFile(r.logFile()) // the result has the cause if the file could not be written
		for _, match := range skippedGoTest.FindAllSubmatch(log, -1) {
			fmt.Fprintf(&text, "SKIP   %s %s\n", r.name, match[1])
		}
	}
	if text.Len() == 0 {
		return ""
	}
	return "\nThese tests did not run. A slow one runs with PARLEY_LONG=1.\n" + text.String()
}
