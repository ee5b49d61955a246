package main

import (
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"time"
)

// A record is what is remembered of a suite or a row. It is zero for one that has never run.
type record struct {
	// Passes has the digests with which it has passed, the newest first.
	Passes []string

	// The last run that passed.
	Commit string // see currentCommit
	Time   time.Time
	Wall   time.Duration
	Flaky  bool // the run before it had failed with the same digest

	// The last run, whatever its outcome.
	Ended   time.Time
	Failure string // its digest, if it failed
	Seed    string // the first seed, if the row takes one

	// Strict is the digest of the last failure that got no second try for its output, until there is a pass with another digest.
	Strict string
}

// history is a directory that all clones share. It has a file for each suite and row, and the logs of the flaky suites.
type history string

func openHistory() (history, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "parley", "test-records")
	return history(dir), os.MkdirAll(dir, 0o755)
}

func (h history) file(name, suffix string) string {
	if name == "." {
		name = "root"
	}
	return filepath.Join(string(h), url.PathEscape(name)+suffix)
}

// read takes a damaged file as no record, which only makes the suite or row run again.
func (h history) read(name string) record {
	var r record
	text, err := os.ReadFile(h.file(name, ".json"))
	if err != nil || json.Unmarshal(text, &r) != nil {
		return record{}
	}
	return r
}

// write replaces a record at once, because a run in another clone may be reading it.
func (h history) write(name string, r record) error {
	temp, err := os.CreateTemp(string(h), "*.tmp")
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(temp).Encode(r), temp.Close()); err != nil {
		return errors.Join(err, os.Remove(temp.Name()))
	}
	return os.Rename(temp.Name(), h.file(name, ".json"))
}
