package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/wal"
)

// round has the timings know of n messages of one batch, which was asked for some time ago.
func round(t *timings, first uint64, n int, ago time.Duration) {
	now := timing.Now()
	b := &Batch{asked: now - ago}
	for i := range n {
		t.places = append(t.places, placeOf(1, first+uint64(i)))
	}
	t.fresh = n
	t.piece(&piece{batch: b, n: n, proposed: now}, &wal.Group{Began: now, Durable: now})
	t.applied(now)
	t.told(nil)
}

// The newest messages are remembered, and the late ones among those before them.
func TestLateMessagesAreRememberedLonger(t *testing.T) {
	e := &Engine{timings: newTimings()}
	round(e.timings, 1, 10, 0)
	round(e.timings, 11, 10, time.Second)
	for at := range uint64(timedMax / 8) {
		round(e.timings, 100+8*at, 8, 0)
	}
	for _, c := range []struct {
		index uint64
		known bool
	}{{1, false}, {11, true}, {20, true}, {21, false}, {99 + timedMax, true}, {100 + timedMax, false}} {
		got, known := e.Timing(1, c.index)
		if known != c.known || known && got.Told < got.Applied {
			t.Errorf("index %d: %+v, %v; want %v", c.index, got, known, c.known)
		}
		if _, known := e.Timing(2, c.index); known {
			t.Errorf("index %d of another partition is known", c.index)
		}
	}
	if s := e.timings.stats(); s.Sync.Count != 20+timedMax || s.Admission.Buckets[len(s.Admission.Buckets)-6] != 10 {
		t.Errorf("counted: %d messages, admission %v", s.Sync.Count, s.Admission.Buckets)
	}
}

// Who asks for each message is told of each, in order.
func TestEachIsASample(t *testing.T) {
	var got, want []Sample
	e := open(t, vfs.NewMem(), "data", Plain{}, Options{SampleEvery: 1, Sampled: func(s Sample) { got = append(got, s) }})
	for n := range 50 {
		at := room(1 + n%2)
		b := []Command{PlainAppend(e, at, 7, parley.Number(n/2+1), []byte("x")), PlainAppend(e, room(3), 7, parley.Number(n+1), []byte("y"))}
		if _, err := e.AppendWait(t.Context(), b...); err != nil {
			t.Fatal(err)
		}
		want = append(want, Sample{Conversation: at, Seq: parley.Seq(n/2 + 1)}, Sample{Conversation: room(3), Seq: parley.Seq(n + 1)})
	}
	closeEngine(t, e)
	if !slices.Equal(got, want) {
		t.Errorf("told of %v, want %v", got, want)
	}
}

// One of so many messages is a sample, and it is told of when it can be found.
func TestSamples(t *testing.T) {
	var e *Engine
	samples := make(chan Sample, 100)
	e = open(t, vfs.NewMem(), "data", Plain{}, Options{SampleEvery: 10, Sampled: func(s Sample) { samples <- s }})
	defer closeEngine(t, e)
	for n := range 100 {
		results, err := e.AppendWait(t.Context(), PlainAppend(e, room(1), 7, parley.Number(n+1), []byte("x")))
		if err != nil || results[0].Code != parley.OK {
			t.Fatal(results, err)
		}
	}
	if err := e.Checkpoint(t.Context()); err != nil { // the applier has gone on since the last receipt
		t.Fatal(err)
	}
	if len(samples) != 10 {
		t.Fatalf("%d samples of 100 messages", len(samples))
	}
	for n := range 10 {
		if s := <-samples; s != (Sample{Conversation: room(1), Seq: parley.Seq(10 * (n + 1))}) {
			t.Errorf("sample %d: %+v", n, s)
		}
	}
}

// BenchmarkTimings is what a message costs in batches of 1 and of 16, without the clocks
// that are read for a whole group.
func BenchmarkTimings(b *testing.B) {
	for _, size := range []int{1, 16} {
		b.Run(map[int]string{1: "alone", 16: "of16"}[size], func(b *testing.B) {
			t, batch, now := newTimings(), new(Batch), timing.Now()
			tx := new(Tx)
			for n := 0; n < b.N; n += size {
				batch.asked = now
				for range size {
					tx.cmd.Index++
					t.message(tx, 1, 0)
				}
				t.piece(&piece{batch: batch, n: size, proposed: now}, &wal.Group{Began: now, Durable: now})
				if n%256 < size {
					t.told(nil)
				}
			}
		})
	}
}
