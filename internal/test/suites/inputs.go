package main

import (
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// inputs are the files that can change the result of a suite. Too many only cost time, so the rules are generous.
type inputs struct {
	// sources are the files that are compiled or embedded, and the directories of their packages, with a final slash.
	// A directory stands for the Go files in it, tests aside, so that a deleted file counts too.
	sources map[string]bool
	// paths are files, directories with all that is below them, and extensions such as "*.go".
	paths []string
	// data is like paths, but never stands for a Go file.
	data []string
}

// include reports whether a file, given by its path from the root of the repository, is an input.
func (in inputs) include(file string) bool {
	isGo := strings.HasSuffix(file, ".go")
	isSource := isGo && !strings.HasSuffix(file, "_test.go")
	switch {
	case in.sources[file], isSource && in.sources[path.Dir(file)+"/"]:
		return true
	case !isGo && covers(in.data, file):
		return true
	}
	return covers(in.paths, file)
}

// startServer reports whether the tests with these inputs can start the server as a process.
func (in inputs) startServer() bool { return in.sources["internal/test/server/"] }

func covers(paths []string, file string) bool {
	extension := "*" + path.Ext(file)
	return slices.ContainsFunc(paths, func(p string) bool {
		rest, below := strings.CutPrefix(file, p)
		return p == everything || p == file || p == extension || (below && rest[0] == '/')
	})
}

// changedFiles returns the files of the working tree that differ from a commit, with new and deleted ones.
// If the commit is not in the history of HEAD, such as a branch that has moved on, their common ancestor counts.
func changedFiles(commit string) ([]string, error) {
	id, err := output("git", "rev-parse", "--verify", "--quiet", "--end-of-options", commit+"^{commit}")
	if err != nil {
		return nil, fmt.Errorf("%q is not a commit of this repository", commit)
	}
	tracked, err := output("git", "diff", "--name-only", "--no-renames", "--merge-base", "-z", strings.TrimSpace(id), "--")
	if err != nil {
		return nil, err
	}
	untracked, err := output("git", "ls-files", "--others", "--exclude-standard", "-z")
	if err != nil {
		return nil, err
	}
	return strings.FieldsFunc(tracked+untracked, func(r rune) bool { return r == 0 }), nil
}

// output runs a command and returns its standard output. An error includes its standard error.
func output(name string, args ...string) (string, error) {
	var log strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &log)
	}
	return string(out), nil
}
