package wal

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestShortFrames(t *testing.T) {
	for _, test := range []struct {
		retain bool
		write  time.Duration
		want   string // Count and More of each group
	}{
		{true, 0, "[2 true 1 true 1 false]"},
		{true, slowWrite, "[4 false]"},
		{false, 0, "[4 false]"},
	} {
		var got []any
		commit := func(g Group) { got = append(got, g.Count, g.More) }
		l, err := Open(vfs.NewMem(), "log", Options{FileSize: 8 << 20, Manual: true, Retain: test.retain, Commit: commit})
		if err != nil {
			t.Fatal(err)
		}
		l.shortWrite = test.write
		for _, size := range []int{200 << 10, 200 << 10, 200 << 10, 2 * shortFrame} {
			if _, err := l.Append(batch(strings.Repeat("x", size))); err != nil {
				t.Fatal(err)
			}
		}
		closeLog(t, l)
		l.Release()
		if fmt.Sprint(got) != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

func TestFramesFollowTheDisk(t *testing.T) {
	l := Log{opts: Options{Retain: true}.withDefaults()}
	for _, step := range []struct {
		frames int
		took   time.Duration
		want   int
	}{{1, time.Second, shortFrame}, {20, 10 * time.Millisecond, l.opts.BatchMax}, {20, time.Millisecond, shortFrame}} {
		for range step.frames {
			l.timeFrame(&frame{end: shortFrame, took: step.took})
		}
		if got := l.frameLimit(); got != step.want {
			t.Errorf("%+v: got %d", step, got)
		}
	}
}
