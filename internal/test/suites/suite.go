package main

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

// A suite is a command that passes or fails as a whole.
type suite struct {
	name   string
	lane   lane
	inputs *inputs
	always bool // it is never skipped

	listing *listing // without one, a second try repeats the whole suite
	tests   []string // if set, only these tests run; those of Go may be patterns

	// For a target of the Makefile.
	target string
	files  []string // the test files that it runs, if the target takes FILES

	// For the tests of a Go package.
	dir       string
	race      bool
	short     bool // see runShort
	namesakes int  // how many earlier packages have the same last element in their path
}

// selectedBy reports whether a name on the command line means this suite. "go", "race" and a target each mean a group.
func (s suite) selectedBy(name string) bool {
	switch name {
	case "go":
		return s.dir != "" && !s.race
	case "race":
		return s.race
	}
	return name != "" && (s.name == name || s.target == name)
}

// allSuites returns the suites in the order in which they start.
func (r *repository) allSuites() ([]suite, error) {
	var suites []suite
	for _, t := range targets {
		suites = append(suites, r.targetSuites(t)...)
	}
	seen := map[string]int{}
	for _, dir := range r.packages.withTests() {
		s := r.goSuite(dir)
		base := path.Base(path.Join(module, dir))
		s.namesakes = seen[base]
		seen[base]++
		suites = append(suites, s)
		if tests, ok := bundleTests[dir]; ok {
			suites = append(suites, r.bundleSuite(s, tests))
		}
		if matches(racePackages, dir) {
			s.name = "race:" + dir
			s.race = true
			suites = append(suites, s)
		}
	}
	named := slices.Concat(racePackages, computePackages, defaultGCPackages, slowest, slices.Collect(maps.Keys(unnamedInputs)))
	for _, pattern := range named {
		if !slices.ContainsFunc(suites, func(s suite) bool { return s.isIn([]string{pattern}) }) {
			return nil, fmt.Errorf("internal/test/suites/table.go names %q, which is no suite", pattern)
		}
	}
	slices.SortStableFunc(suites, func(a, b suite) int { return cmp.Compare(position(a), position(b)) })
	return suites, nil
}

func (r *repository) goSuite(dir string) suite {
	s := suite{name: dir, dir: dir, inputs: r.baseInputs(), listing: goListing}
	r.addGoTests(s.inputs, dir)
	if s.inputs.startServer() {
		r.addBuild(s.inputs, "build")
	}
	if slices.Contains(unnamedInputs[dir], everything) {
		s.always = true
		s.inputs.needs = nil // it names the outputs of builds, and reads none
	}
	if matches(computePackages, dir) {
		s.lane = compute
	}
	return s
}

func (r *repository) bundleSuite(whole suite, tests string) suite {
	s := r.goSuite(whole.dir)
	s.name = "bundle:" + whole.dir
	s.namesakes = whole.namesakes
	s.tests = []string{tests}
	r.add(s.inputs, bundle)
	return s
}

// targetSuites returns one suite for a target, or one for each of its test files or parts.
func (r *repository) targetSuites(t target) []suite {
	if t.files == "" {
		return []suite{r.targetSuite(t, t.name)}
	}
	var suites []suite
	files := r.glob(t.files)
	if os.Getenv("LONG") == "" {
		files = slices.DeleteFunc(files, isLongOnly)
	}
	groups := groupFiles(t.name, files, t.parts)
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		suites = append(suites, r.targetSuite(t, name, groups[name]...))
	}
	return suites
}

func (r *repository) targetSuite(t target, name string, files ...string) suite {
	s := suite{name: name, lane: t.lane, target: t.name, files: files, inputs: r.baseInputs(), listing: t.listing}
	for _, build := range t.needs {
		r.addBuild(s.inputs, build)
	}
	r.addTarget(s.inputs, t.name)
	r.add(s.inputs, slices.Concat(t.inputs, files)...)
	return s
}

// groupFiles names a group for each file, or spreads the files over a number of parts. A hash of its name chooses a file's
// part, so that a new file changes the inputs of only one.
func groupFiles(prefix string, files []string, parts int) map[string][]string {
	groups := map[string][]string{}
	for _, file := range files {
		name := testName(file)
		if parts > 0 {
			name = fmt.Sprint(1 + crc32.ChecksumIEEE([]byte(name))%uint32(parts))
		}
		groups[prefix+"/"+name] = append(groups[prefix+"/"+name], file)
	}
	return groups
}

// testName returns "outbox" for "clients/js/test/outbox.test.ts".
func testName(file string) string {
	name, _, _ := strings.Cut(path.Base(file), ".test.")
	return name
}

// isIn reports whether a list of the table has this suite or its target.
func (s suite) isIn(list []string) bool {
	return matches(list, s.name) || slices.Contains(list, s.target)
}

func position(s suite) int {
	if i := slices.IndexFunc(slowest, func(name string) bool { return s.isIn([]string{name}) }); i >= 0 {
		return i
	}
	return len(slowest)
}

// matches reports whether a package is in a list, where "dir/..." also stands for the packages below dir.
func matches(patterns []string, dir string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		parent, isTree := strings.CutSuffix(pattern, "/...")
		return dir == parent || (isTree && strings.HasPrefix(dir, parent+"/"))
	})
}
