package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// passesMax is how many passes of one suite or row are remembered, for other branches and clones.
const passesMax = 32

// A check is a suite or a row, as far as its record is concerned.
type check struct {
	name     string
	command  string
	inputs   *inputs
	usesHEAD bool // it tests the commit, so a pass with uncommitted changes does not count
}

// A memory knows which checks have passed with their present inputs. Once the checks run, it is only read.
type memory struct {
	history     history
	commit      string
	tree        tree   // from before anything was built
	environment string // see describeEnvironment
	server      string // see serverBuildID; set if this run has built the server

	readTree func(earlier tree) (tree, error)
}

// openMemory reads the working tree. The caller sets the environment, once the tools are installed.
func openMemory() (*memory, error) {
	m := &memory{readTree: readTree}
	var historyErr, commitErr, treeErr error
	m.history, historyErr = openHistory()
	m.commit, commitErr = currentCommit()
	m.tree, treeErr = readTree(nil)
	return m, errors.Join(historyErr, commitErr, treeErr)
}

// digest identifies all that can change the result of a check.
func (m *memory) digest(c check) string {
	return m.tree.only(c.inputs).digest(c.command + "\x00" + m.environment)
}

// isDue reports whether a check has yet to pass with its present inputs. A seed that has failed must pass in any case.
func (m *memory) isDue(c check) bool {
	last := m.history.read(c.name)
	seedFailed := last.Failure != "" && last.Seed != ""
	return seedFailed || !slices.Contains(last.Passes, m.digest(c))
}

// remember records an outcome at once, so that an interrupted run can continue. A failure cancels an earlier pass.
func (m *memory) remember(c check, outcome result) error {
	digest := m.digest(c)
	doubt := m.doubt(c)
	last := m.history.read(c.name)
	last.Passes = slices.DeleteFunc(last.Passes, func(pass string) bool { return pass == digest })
	last.Ended = time.Now()
	last.Seed = outcome.seed
	if outcome.err != nil {
		last.Failure = digest
		if outcome.strict != "" {
			last.Strict = digest
		}
		return m.history.write(c.name, last)
	}
	last.Commit = m.commit
	last.Time = last.Ended
	last.Wall = outcome.wall
	last.Flaky = last.Failure == digest
	last.Failure = ""
	if last.Strict != digest {
		last.Strict = ""
	}
	if doubt == "" {
		last.Passes = slices.Insert(last.Passes[:min(len(last.Passes), passesMax-1)], 0, digest)
	} else {
		fmt.Printf("This pass of %s does not count, because %s.\n", c.name, doubt)
		last.Commit = strings.TrimSuffix(m.commit, dirtySuffix) + dirtySuffix
	}
	return m.history.write(c.name, last)
}

// doubt returns why a check may have tested something else than m.tree, or "". It compares the times of the files too,
// because an edit may have been undone.
func (m *memory) doubt(c check) string {
	now, err := m.readTree(m.tree)
	switch {
	case err != nil || !slices.Equal(now.only(c.inputs), m.tree.only(c.inputs)):
		return "its inputs have changed since this run began"
	case m.server != "" && m.server != serverBuildID():
		return "bin/parley was replaced during this run"
	case c.usesHEAD && strings.HasSuffix(m.commit, dirtySuffix):
		return "it tests the commit, and there are uncommitted changes"
	}
	return ""
}

// serverBuildID returns the start of bin/parley, which has Go's build ID. That is much quicker than `go tool buildid`.
func serverBuildID() string {
	file, err := os.Open("bin/parley")
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }()
	start, _ := io.ReadAll(io.LimitReader(file, 32<<10)) // a part differs from the whole too
	return string(start)
}
