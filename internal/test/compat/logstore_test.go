package compat

import (
	"bytes"
	"iter"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/logs"
)

// logContents is what a release read from one log of package logs.
type logContents struct {
	Listed  bool
	Last    uint64
	Records []logs.Record
}

func TestReleasedLogStore(t *testing.T) {
	t.Parallel()
	for _, release := range releasesFrom("0.5.0") {
		t.Run(release+"/directory", func(t *testing.T) {
			dir, want := unpack(t, release, "logs")
			checkLogStore(t, dir, "store", want.Logs)
		})
		t.Run(release+"/backup", func(t *testing.T) {
			dir, want := unpack(t, release, "logs")
			must(t, logs.Restore(t.Context(), filepath.Join(dir, "backup"), "", filepath.Join(dir, "restored")))
			checkLogStore(t, dir, "restored", want.BackedUpLogs)
		})
	}
}

// checkLogStore reads everything from the released files, and again after a flush. Then it appends to every log.
func checkLogStore(t *testing.T, dir, store string, want map[string]logContents) {
	open := func() *logs.Store {
		s, err := logs.Open(filepath.Join(dir, store), &logs.Options{ColdLocation: filepath.Join(dir, "cold")})
		must(t, err)
		t.Cleanup(func() { must(t, s.Close()) })
		return s
	}
	s := open()
	checkLogs(t, s, want)
	must(t, s.Close())

	s = open()
	checkLogs(t, s, want)
	for name, log := range want {
		if seq, err := s.AppendIf(t.Context(), name, log.Last, []byte("after the upgrade")); err != nil || seq != log.Last+1 {
			t.Errorf("%s: a new record has sequence %d (%v), want %d", name, seq, err, log.Last+1)
		}
	}
}

func checkLogs(t *testing.T, s *logs.Store, want map[string]logContents) {
	defer strict.Check(t)
	same := func(a, b logs.Record) bool {
		return a.Seq == b.Seq && a.Time.Equal(b.Time) && bytes.Equal(a.Data, b.Data)
	}
	var listed []string
	for name, log := range want {
		if log.Listed {
			listed = append(listed, name)
		}
		if last, err := s.Last(t.Context(), name); err != nil || last != log.Last {
			t.Errorf("%s ends at %d (%v), want %d", name, last, err, log.Last)
		}
		forward, backward := collect(t, s.Read(t.Context(), name, logs.Oldest)), collect(t, s.ReadBackward(t.Context(), name, logs.Newest))
		slices.Reverse(backward)
		if !slices.EqualFunc(forward, log.Records, same) || !slices.EqualFunc(backward, log.Records, same) {
			t.Errorf("%s: %d records, and %d backward, differ from the released %d", name, len(forward), len(backward), len(log.Records))
		}
	}
	got := collect(t, s.List(t.Context()))
	slices.Sort(got)
	slices.Sort(listed)
	if !slices.Equal(got, listed) {
		t.Errorf("the store lists %q, want %q", got, listed)
	}
}

func collect[T any](t *testing.T, values iter.Seq2[T, error]) (all []T) {
	t.Helper()
	for value, err := range values {
		must(t, err)
		all = append(all, value)
	}
	return all
}
