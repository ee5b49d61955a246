package main

import (
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// A record is what is remembered of a row. It is zero for a row that has never run.
type record struct {
	// The last run that passed.
	Commit string // ends in dirtySuffix if the tree had uncommitted changes
	Inputs string // the digest of the row's command and input files
	Time   time.Time
	Wall   time.Duration

	// The last run, whatever its outcome.
	Ended  time.Time
	Failed bool
	Seed   string // the first seed, if the row takes one
}

const dirtySuffix = "-dirty"

// history is a directory with a file for each row, so that runs in several clones do not overwrite each other's records.
type history string

func openHistory() (history, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "parley", "test-long")
	return history(dir), os.MkdirAll(dir, 0o755)
}

func (h history) file(name string) string {
	return filepath.Join(string(h), url.PathEscape(name)+".json")
}

// read takes a damaged file as no record, which only makes the row run again.
func (h history) read(name string) record {
	var r record
	text, err := os.ReadFile(h.file(name))
	if err != nil || json.Unmarshal(text, &r) != nil {
		return record{}
	}
	return r
}

func (h history) write(name string, r record) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(h.file(name), text, 0o644)
}

// currentCommit returns the value for record.Commit.
func currentCommit() (string, error) {
	id, err := output("git", "rev-parse", "--short=12", "HEAD")
	changed, changedErr := changedFiles("HEAD")
	id = strings.TrimSpace(id)
	if len(changed) > 0 {
		id += dirtySuffix
	}
	return id, errors.Join(err, changedErr)
}
