package main

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

// runShort is `make test`. It installs and builds nothing but the test binaries, which the gate shares.
func runShort(names []string) error {
	start := time.Now()
	memory, err := openMemory()
	if err != nil {
		return err
	}
	repo, err := openRepository()
	if err != nil {
		return err
	}
	all, err := repo.allSuites()
	if err != nil {
		return err
	}
	suites, err := chooseShort(all, names)
	if err != nil {
		return err
	}
	lock, err := lockClone()
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	g := &gate{memory: memory, out: os.Stdout, prepare: prepare, execute: executeShort}
	g.environment, g.server = describeGo(), serverBuildID()
	due := namesOf(g.due(suites))
	for _, s := range suites {
		if !slices.Contains(due, s.name) {
			fmt.Printf("ok  \t%s\t(cached)\n", path.Join(module, s.dir))
		}
	}
	return g.run(suites, start)
}

// executeShort is execute, but fails if a test that was asked for by name has not run. Go accepts a name that no test has.
func executeShort(s suite, background bool) result {
	r := execute(s, background)
	log, _ := os.ReadFile(r.logFile()) // the result has the cause if the file could not be written
	if missing := s.listing.notPassed(s.tests, string(log)); r.err == nil && len(missing) > 0 {
		r.err = fmt.Errorf("%s did not run", strings.Join(missing, ", "))
	}
	return r
}

// chooseShort takes packages such as "./wal" and "./tiering/...". A single test, as in "./wal:TestPowerCut", is never skipped.
func chooseShort(all []suite, names []string) ([]suite, error) {
	var suites []suite
	for _, name := range names {
		pattern, test, namesTest := strings.Cut(strings.TrimPrefix(name, "./"), ":")
		before := len(suites)
		for _, s := range all {
			if s.name != s.dir || !matches([]string{pattern}, s.dir) {
				continue
			}
			s = s.shortForm()
			if namesTest {
				s.tests, s.always = []string{test}, true
			}
			suites = append(suites, s)
		}
		if len(suites) == before {
			return nil, fmt.Errorf("%s is no package with tests", name)
		}
	}
	return suites, nil
}

// shortForm returns a Go package's suite as `make test` runs it.
func (s suite) shortForm() suite {
	in := *s.inputs
	in.needs = nil // scripts/test.sh builds the server, and no short test reads another build
	if bundleTests[s.dir] != "" {
		in.directories = maps.Clone(in.directories)
		in.directories[bundle] = true
	}
	s.name, s.short, s.inputs = "short:"+s.dir, true, &in
	return s
}

// announceAsGoTest prints the line that `go test` prints for a package.
func (r result) announceAsGoTest(dir string) result {
	verdict := "ok  "
	if r.err != nil {
		verdict = "FAIL"
	}
	fmt.Printf("%s\t%s\t%.3fs\n", verdict, path.Join(module, dir), r.wall.Seconds())
	return r
}
