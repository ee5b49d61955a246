package wordlist

import (
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

const checkEvery = time.Second

// File is a list that follows the changes of a file. It is safe for concurrent use.
type File struct {
	path   string
	logger *slog.Logger
	list   atomic.Pointer[List]

	mu      sync.Mutex // guards below
	checked time.Time
	loaded  os.FileInfo
	failure string // the last one that was logged
}

// Open reads a file in any encoding that package textfile knows.
func Open(path string, logger *slog.Logger) (*File, error) {
	f := &File{path: path, logger: logger}
	if _, err := f.load(); err != nil {
		return nil, err
	}
	return f, nil
}

// List returns the newest valid list. At most once a second, a call checks whether the file has changed.
func (f *File) List() *List {
	if f.mu.TryLock() { // the other callers do not wait for the disk
		defer f.mu.Unlock()
		if time.Since(f.checked) >= checkEvery {
			f.reload()
		}
	}
	return f.list.Load()
}

func (f *File) reload() {
	switch changed, err := f.load(); {
	case changed:
		f.failure = ""
		f.logger.Info("reloaded the blocked words", "file", f.path)
	case err != nil && err.Error() != f.failure:
		f.failure = err.Error()
		f.logger.Warn("cannot reload the blocked words; keeping the previous list", "err", err)
	}
}

func (f *File) load() (changed bool, err error) {
	f.checked = time.Now()
	info, err := os.Stat(f.path)
	if err != nil {
		return false, err
	}
	if was := f.loaded; was != nil && os.SameFile(was, info) && was.ModTime().Equal(info.ModTime()) && was.Size() == info.Size() {
		return false, nil
	}
	text, err := textfile.Read(f.path)
	if err != nil {
		return false, err
	}
	f.loaded = info
	p, err := parse(string(text))
	if err != nil {
		return false, fmt.Errorf("%s: %w", f.path, err)
	}
	if !p.understood() && f.list.Load() != nil { // the first load only warns, because release 0.4.0 starts with such a file
		return false, fmt.Errorf("%s: %s", f.path, p.warning)
	}
	if p.warning != "" {
		f.logger.Warn("check the list of blocked words", "file", f.path, "problem", p.warning, "unclear", p.doubts, "entries", len(p.entries))
	}
	f.list.Store(newList(p.entries))
	return true, nil
}
