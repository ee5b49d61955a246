package engine

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/segment"
)

// Progress is told with its phase, and nothing where there is nothing to do.
func TestProgressOfSegments(t *testing.T) {
	var s segments
	o := Options{Progress: func(string, int64, int64) { t.Error("progress without a segment") }}
	if err := s.open(vfs.NewMem(), "", segment.NewBlockCache(1<<20), nil, o.progress("segments")); err != nil {
		t.Fatal(err)
	}
	var told []any
	o.Progress = func(phase string, done, total int64) { told = append(told, phase, done, total) }
	o.progress("log")(3, 7)
	if !slices.Equal(told, []any{"log", int64(3), int64(7)}) {
		t.Error(told)
	}
}
