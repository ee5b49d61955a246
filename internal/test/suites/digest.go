package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
)

// A tree is the contents of the working tree at one moment, committed or not, sorted by name.
type tree []treeFile

type treeFile struct {
	name       string
	executable bool
	size       int64
	modified   int64 // in nanoseconds
	sum        [sha256.Size]byte
}

// readTree reads the working tree. It takes the sums of unmodified files from an earlier tree, which may be nil.
func readTree(earlier tree) (tree, error) {
	names, err := listFiles()
	if err != nil {
		return nil, err
	}
	var t tree
	for _, name := range names {
		f, err := readTreeFile(name, earlier)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EISDIR) { // deleted, or a link to a directory
			continue
		}
		if err != nil {
			return nil, err
		}
		t = append(t, f)
	}
	return t, nil
}

func readTreeFile(name string, earlier tree) (treeFile, error) {
	info, err := os.Stat(name)
	if err != nil {
		return treeFile{}, err
	}
	f := treeFile{name: name, executable: info.Mode()&0o100 != 0, size: info.Size(), modified: info.ModTime().UnixNano()}
	i, found := slices.BinarySearchFunc(earlier, name, func(f treeFile, name string) int { return strings.Compare(f.name, name) })
	if found && earlier[i].size == f.size && earlier[i].modified == f.modified {
		f.sum = earlier[i].sum
		return f, nil
	}
	text, err := os.ReadFile(name)
	f.sum = sha256.Sum256(text)
	return f, err
}

// only returns the files that are inputs.
func (t tree) only(in *inputs) tree {
	return slices.DeleteFunc(slices.Clone(t), func(f treeFile) bool { return !in.include(f.name) })
}

// digest identifies the names and contents of the files, and a text.
func (t tree) digest(text string) string {
	all := []byte(text)
	for _, f := range t {
		all = fmt.Appendf(all, "\x00%s\x00%x%t", f.name, f.sum, f.executable)
	}
	return fmt.Sprintf("%x", sha256.Sum256(all))
}
