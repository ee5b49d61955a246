package main

import (
	"path"
	"slices"
	"strings"
)

// everything is the pattern of all files.
const everything = "*"

// inputs are the files that can change the result of a suite or a row. One too many costs time, and one too few lets
// a change pass untested until a run with ALL=1. So where a rule cannot be exact, it is generous.
type inputs struct {
	files map[string]bool
	// packages stand for the Go files in their directories, tests aside, so that a deleted file counts too.
	packages map[string]bool
	// directories stand for all that is below them, test files aside.
	directories map[string]bool
	// patterns are those of path.Match. One without a slash, such as "*.go", matches in every directory.
	patterns []string
	// needs are the builds whose output is read.
	needs []string
}

func newInputs() *inputs {
	return &inputs{files: map[string]bool{}, packages: map[string]bool{}, directories: map[string]bool{}}
}

// include reports whether a file, given by its path from the root of the repository, is an input.
func (in *inputs) include(file string) bool {
	if in.files[file] || slices.ContainsFunc(in.patterns, func(pattern string) bool { return matchesFile(pattern, file) }) {
		return true
	}
	if isTestFile(file) {
		return false
	}
	if strings.HasSuffix(file, ".go") && in.packages[path.Dir(file)] {
		return true
	}
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if in.directories[dir] {
			return true
		}
	}
	return false
}

func matchesFile(pattern, file string) bool {
	if !strings.Contains(pattern, "/") {
		file = path.Base(file)
	}
	matched, _ := path.Match(pattern, file) // patterns have no special character but the asterisk
	return matched
}

// isTestFile reports whether a file holds tests. No other suite imports such a file.
func isTestFile(file string) bool {
	if strings.Contains(file, "/testdata/") {
		return false
	}
	return strings.HasSuffix(file, "_test.go") || strings.Contains(path.Base(file), ".test.")
}

// startServer reports whether the tests with these inputs can start the server as a process.
func (in *inputs) startServer() bool { return in.packages["internal/test/server"] }
