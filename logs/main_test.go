package logs

import (
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func errOf[T any](_ T, err error) error { return err }

func is(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got error %v, want %v", got, want)
	}
}

func says(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got error %v, want one with %q", err, want)
	}
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func quiet(o Options) engine.Options {
	o.Logger = slog.New(slog.DiscardHandler)
	return must(o.forEngine())
}

// tiny returns options with which little data causes flushes, merges, evictions and overload.
func tiny(o Options) engine.Options {
	e := quiet(o)
	e.HeadSize, e.HeadsMax, e.RowMemory, e.Partitions = 64<<10, 2, 16<<10, 4
	return e
}

func openOn(t *testing.T, fs vfs.FS, dir string, o engine.Options) *Store {
	t.Helper()
	s, err := open(fs, dir, o)
	is(t, err, nil)
	t.Cleanup(func() { is(t, s.Close(), nil) })
	return s
}

func inMemory(t *testing.T) *Store {
	t.Helper()
	return openOn(t, vfs.NewMem(), "data", tiny(Options{}))
}

// add appends each word as a record.
func add(t *testing.T, s *Store, log, words string) {
	t.Helper()
	var entries []Entry
	for word := range strings.FieldsSeq(words) {
		entries = append(entries, Entry{Log: log, Data: []byte(word)})
	}
	is(t, errOf(s.AppendBatch(t.Context(), entries)), nil)
}

func collect[T any](seq iter.Seq2[T, error]) (all []T, err error) {
	for v, err := range seq {
		if err != nil {
			return all, err
		}
		all = append(all, v)
	}
	return all, nil
}

// text returns records in the form "1a 2b".
func text(records iter.Seq2[Record, error]) string {
	var words []string
	for _, r := range must(collect(records)) {
		words = append(words, fmt.Sprintf("%d%s", r.Seq, r.Data))
	}
	return strings.Join(words, " ")
}

func names(t *testing.T, s *Store) []string {
	return slices.Sorted(slices.Values(must(collect(s.List(t.Context())))))
}
