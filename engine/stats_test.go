package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/segment"
)

// Only what fills a merge is owed: neighbours of one level, width at a time.
func TestMergeDebt(t *testing.T) {
	var all []*openSegment
	for _, level := range []uint8{2, 1, 1, 1, 0, 0, 0, 0, 0} {
		all = append(all, &openSegment{listed: listed{level: level, size: 10}})
	}
	for _, c := range []struct {
		width, segments int
		bytes           int64
	}{{2, 6, 60}, {3, 6, 60}, {4, 4, 40}, {5, 5, 50}, {6, 0, 0}} {
		if segments, bytes := mergeDebt(all, c.width, time.Hour); segments != c.segments || bytes != c.bytes {
			t.Errorf("width %d: %d segments of %d bytes, want %d of %d", c.width, segments, bytes, c.segments, c.bytes)
		}
	}
}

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
