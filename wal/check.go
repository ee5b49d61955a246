package wal

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/logend"
)

// identify notes which file has f's name now. Only the operating system's files have an identity.
func (l *Log) identify(f *file) (err error) {
	if l.fs == vfs.Default {
		f.identity, err = os.Stat(l.fs.PathJoin(l.dir, f.name))
	}
	return err
}

// CheckFiles returns a logend.ErrGone if a file that has needed records, or will get some, was deleted, replaced or truncated.
// Writes to such a file still succeed, but no start would find them. It costs a stat for each file.
func (l *Log) CheckFiles() error {
	for _, f := range l.needed() {
		if f.identity == nil {
			continue
		}
		path := l.fs.PathJoin(l.dir, f.name)
		now, err := os.Stat(path)
		missing := errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
		differs := err == nil && (!os.SameFile(now, f.identity) || now.Size() != f.identity.Size())
		if (missing || differs) && slices.Contains(l.needed(), f) { // otherwise the log has recycled it meanwhile
			return fmt.Errorf("%w: %s", logend.ErrGone, path)
		}
	}
	return nil
}

// needed returns the files that the log itself neither renames nor removes. A closed log has none.
func (l *Log) needed() []*file {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closing {
		return nil
	}
	files := append(slices.Clone(l.full), l.current)
	if l.next != nil {
		files = append(files, l.next)
	}
	return files
}
