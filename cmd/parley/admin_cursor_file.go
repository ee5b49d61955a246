package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

// cursorFile is the path of a file that holds a feed cursor, or empty.
type cursorFile string

const cursorFileMax = 8192 // bytes

// load returns "" if no cursor is stored yet.
func (f cursorFile) load() (string, error) {
	info, err := os.Stat(string(f))
	switch {
	case f == "" || errors.Is(err, os.ErrNotExist):
		return "", nil
	case err != nil:
		return "", fmt.Errorf("--cursor-file: %w", err)
	case !info.Mode().IsRegular() || info.Size() > cursorFileMax:
		return "", fmt.Errorf("--cursor-file: %s is not a cursor file; name a new file", f)
	}
	text, err := textfile.Read(string(f))
	if err != nil {
		return "", fmt.Errorf("--cursor-file: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}

// save replaces the file atomically. A power cut can leave an earlier cursor, which only repeats events.
func (f cursorFile) save(cursor string) error {
	if f == "" {
		return nil
	}
	temporary, err := os.CreateTemp(filepath.Dir(string(f)), filepath.Base(string(f))+".*")
	if err != nil {
		return fmt.Errorf("--cursor-file: %w", err)
	}
	_, err = temporary.WriteString(cursor + "\n")
	err = errors.Join(err, temporary.Sync(), temporary.Close())
	if err == nil {
		err = os.Rename(temporary.Name(), string(f))
	}
	if err != nil {
		return fmt.Errorf("--cursor-file: %w", errors.Join(err, os.Remove(temporary.Name())))
	}
	return nil
}
