package chat

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// benchChat is a direct conversation in a store on the disk.
type benchChat struct {
	*Service
	b        *testing.B
	ann, bob parley.Identity
	draft    parley.Draft // ann's last message, whose number is its sequence
}

func newBenchChat(b *testing.B) *benchChat {
	s, err := Open(vfs.Default, b.TempDir(), testOptions(Options{Engine: engine.Options{Partitions: 16, HeadSize: 64 << 20}}))
	x := &benchChat{Service: s, b: b}
	x.check(err)
	b.Cleanup(func() { x.check(s.Close()) })
	users, rooms := coreRooms(b, s, 2, 1)
	x.ann, x.bob = users[0].Identity, users[1].Identity
	x.draft = parley.Draft{Conversation: rooms[0].id, Stream: users[0].Stream, Kind: parley.KindText, Body: make([]byte, 100)}
	return x
}

func (x *benchChat) check(err error) {
	if err != nil {
		x.b.Fatal(err)
	}
}

// fill sends n copies of the draft.
func (x *benchChat) fill(n int) {
	done := make(chan struct{}, 1)
	batch := x.NewBatch(func(*Batch) { done <- struct{}{} })
	for ; n > 0; n -= batch.Len() {
		batch.Reset()
		for range min(n, 256) {
			x.draft.Number++
			_, err := batch.Send(x.ann, &x.draft)
			x.check(err)
		}
		insist(x.b, batch.Append)
		<-done
		x.check(batch.Err())
		if o := batch.Outcome(batch.Len() - 1); o.Seq != parley.Seq(x.draft.Number) {
			x.b.Fatalf("message %d: %+v", x.draft.Number, o)
		}
	}
}

// measure reports the CPU time of an operation, with that of the background work and the garbage collector.
func (x *benchChat) measure(operation func()) {
	x.check(x.Engine().Checkpoint(x.b.Context()))
	x.check(x.Engine().Settle(x.b.Context()))
	operation()
	x.b.ReportAllocs()
	before := cpuTime(x.b)
	for x.b.Loop() {
		operation()
	}
	x.b.ReportMetric(float64(cpuTime(x.b)-before)/float64(x.b.N), "cpu-ns/op")
}

// BenchmarkPlainSends takes 64 sends and 64 marks through the log in each operation.
func BenchmarkPlainSends(b *testing.B) {
	x := newBenchChat(b)
	x.measure(newBatches(b, x.Service).run)
}

// BenchmarkPlainHistory reads a page of 50 messages from a segment, with and without a reaction to every fifth.
func BenchmarkPlainHistory(b *testing.B) {
	for _, name := range []string{"unchanged", "reactions"} {
		b.Run(name, func(b *testing.B) {
			x, want := newBenchChat(b), parley.SeqRange{From: 501, To: 550}
			x.fill(1000)
			for seq := want.From; name == "reactions" && seq <= want.To; seq += 5 {
				x.check(x.React(b.Context(), x.bob, x.draft.Conversation, seq, "👍"))
			}
			x.measure(func() {
				page, err := x.History(b.Context(), x.bob, x.draft.Conversation, want, false)
				if err != nil || len(page.Items) != 50 {
					b.Fatalf("%d messages: %v", len(page.Items), err)
				}
			})
		})
	}
}
