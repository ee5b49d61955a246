package engine

import (
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
)

func TestFirstMergeIsRawInBusyPeriod(t *testing.T) {
	clock, number := scrubEpoch, parley.Number(0)
	e := byHand(t, vfs.NewMem(), 1, Options{SealEvery: day, Now: func() time.Time { return clock }})
	defer closeEngine(t, e)
	for _, step := range []struct {
		wait       time.Duration
		heads      int
		level      uint8
		compressed bool
	}{{0, mergeWidth, 1, true}, {0, wideMergeHeads - mergeWidth, 2, true}, {0, mergeWidth, 1, false}, {day, mergeWidth, 1, true}} {
		clock = clock.Add(step.wait)
		for range step.heads {
			number++
			send(t, e, room(1), born(1, 1), number, strings.Repeat("a", 500))
			if err := e.Settle(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		o := e.segments.current.Load().newest(0)
		if i := o.reader.Info(); o.level != step.level || (i.Packed < i.Raw) != step.compressed {
			t.Errorf("%s has level %d and stores %d bytes in %d, want %+v", o.name(), o.level, i.Raw, i.Packed, step)
		}
	}
}
