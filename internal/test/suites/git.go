package main

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// listFiles returns the sorted names of the files that git tracks or could track. Some may have been deleted.
func listFiles() ([]string, error) {
	list, err := output("git", "ls-files", "--cached", "--others", "--exclude-standard", "-z")
	names := splitNames(list)
	slices.Sort(names)
	return slices.Compact(names), err
}

func splitNames(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == 0 })
}

// commonAncestor returns the newest commit that is in the history of both a commit and HEAD.
func commonAncestor(commit string) (string, error) {
	id, err := output("git", "rev-parse", "--verify", "--quiet", "--end-of-options", commit+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("%q is not a commit of this repository", commit)
	}
	ancestor, err := output("git", "merge-base", strings.TrimSpace(id), "HEAD")
	return strings.TrimSpace(ancestor), err
}

// changedFiles returns the files of the working tree that differ from a commit, with new and deleted ones.
// If the commit is not in the history of HEAD, such as a branch that has moved on, their common ancestor counts.
func changedFiles(commit string) ([]string, error) {
	ancestor, err := commonAncestor(commit)
	if err != nil {
		return nil, err
	}
	tracked, err := output("git", "diff", "--name-only", "--no-renames", "-z", ancestor, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := output("git", "ls-files", "--others", "--exclude-standard", "-z")
	if err != nil {
		return nil, err
	}
	return splitNames(tracked + untracked), nil
}

const dirtySuffix = "-dirty"

// currentCommit returns the ID of HEAD, with dirtySuffix if the tree has uncommitted changes.
func currentCommit() (string, error) {
	id, err := output("git", "rev-parse", "--short=12", "HEAD")
	changed, changedErr := changedFiles("HEAD")
	id = strings.TrimSpace(id)
	if len(changed) > 0 {
		id += dirtySuffix
	}
	return id, errors.Join(err, changedErr)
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
