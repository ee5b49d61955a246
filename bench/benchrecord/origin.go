package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/parleychat/parley/bench"
)

// origin says what was measured, and where. All results of a recording have the same.
type origin struct {
	Commit  string        `json:"commit"`
	Product string        `json:"product"` // a hash of the files that can affect a result
	Machine bench.Machine `json:"machine"`
	Smoke   bool          `json:"smoke,omitempty"`
}

// notProduct may change during a recording, so that a fix to the manual or to one measurement does not discard the other results.
var notProduct = []string{":!docs", ":!*.md", ":!bench/benchrecord", ":!bench/fleet"}

var (
	errDirty       = errors.New("the tree has uncommitted changes; commit or remove them")
	errOtherOrigin = errors.New("all results must be from one commit and one machine")
)

// currentOrigin refuses a dirty tree, except for a smoke run. The files that a recording writes do not count.
func currentOrigin(smoke bool) (origin, error) {
	changes, statusErr := git("status", "--porcelain", "--untracked-files=normal", "--", ":!docs", ":!*.md", ":!"+modelInputsFile)
	commit, commitErr := git("rev-parse", "HEAD")
	files, filesErr := git(append([]string{"ls-files", "--stage", "--"}, notProduct...)...)
	o := origin{commit, fmt.Sprintf("%.8x", sha256.Sum256([]byte(files))), bench.ThisOrigin(os.TempDir()).Machine, smoke}
	if changes != "" && !smoke {
		return o, fmt.Errorf("%w:\n%s", errDirty, changes)
	}
	return o, errors.Join(statusErr, commitErr, filesErr)
}

// continues checks that results of o may join those of an earlier origin.
func (o origin) continues(earlier origin) error {
	switch {
	case o.Smoke != earlier.Smoke:
		return fmt.Errorf("%w, and none from a smoke run", errOtherOrigin)
	case o.Smoke:
		return nil
	case o.Product != earlier.Product:
		return fmt.Errorf("%w: the product has changed since commit %.8s", errOtherOrigin, earlier.Commit)
	case o.Machine != earlier.Machine:
		return fmt.Errorf("%w: the machine was %+v, and is %+v", errOtherOrigin, earlier.Machine, o.Machine)
	}
	return nil
}

func git(arguments ...string) (string, error) {
	command := exec.Command("git", arguments...)
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", arguments[0], err)
	}
	return strings.TrimRight(string(out), "\n"), nil
}
