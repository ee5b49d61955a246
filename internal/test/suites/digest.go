package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// rowInputs are inputs of every row. The tables are not, because a row's digest includes its command.
var rowInputs = []string{"Makefile", "go.mod", "go.sum", "scripts/build.sh", "scripts/tools.sh"}

var scriptName = regexp.MustCompile(`scripts/[\w/-]+\.\w+`)

// scriptsOf returns the scripts that a command names, and those that they name in turn.
func scriptsOf(command string) []string {
	scripts := scriptName.FindAllString(command, -1)
	if strings.Contains(command, makeTarget) {
		scripts = append(scripts, "scripts/suites.mk", "scripts/npm-pack.sh")
	}
	for i := 0; i < len(scripts); i++ {
		text, _ := os.ReadFile(scripts[i]) // the row reports a missing script
		for _, name := range scriptName.FindAllString(string(text), -1) {
			if !slices.Contains(scripts, name) {
				scripts = append(scripts, name)
			}
		}
	}
	return scripts
}

// A tree is the contents of the working tree at one moment, committed or not, sorted by name.
type tree []treeFile

type treeFile struct {
	name       string
	sum        [sha256.Size]byte
	executable bool
}

func readTree() (tree, error) {
	list, err := output("git", "ls-files", "--cached", "--others", "--exclude-standard", "-z")
	if err != nil {
		return nil, err
	}
	var t tree
	for _, name := range slices.Sorted(strings.SplitSeq(list, "\x00")) {
		text, err := os.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EISDIR) { // deleted, or a link to a directory
			continue
		}
		if err != nil {
			return nil, err
		}
		info, err := os.Stat(name)
		if err != nil {
			return nil, err
		}
		t = append(t, treeFile{name, sha256.Sum256(text), info.Mode()&0o100 != 0})
	}
	return t, nil
}

// digest identifies all that can change a row's result: its command and its input files.
func (t tree) digest(r row) string {
	all := []byte(r.command)
	for _, f := range t {
		if r.inputs.include(f.name) {
			all = fmt.Appendf(all, "\x00%s\x00%x%t", f.name, f.sum, f.executable)
		}
	}
	return fmt.Sprintf("%x", sha256.Sum256(all))
}
