package engine

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// A Look whose context ended while its row was being read does not have its function
// called afterwards; others who wait for the row do.
func TestLookThatIsGone(t *testing.T) {
	var slow atomic.Bool
	reading, goOn := make(chan struct{}, 100), make(chan struct{})
	disk := hooked(vfs.NewMem(), func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileReadAt && inFolder(op, segmentsDir) && slow.Load() {
			reading <- struct{}{}
			<-goOn
		}
		return nil
	})
	e := open(t, disk, testDir, Plain{}, Options{})
	send(t, e, room(1), born(1, 1), 1, "a")
	closeEngine(t, e)
	e = open(t, disk, testDir, Plain{}, Options{})
	at := e.Partition(0, room(1))
	slow.Store(true)
	ctx, gone := context.WithCancel(t.Context())
	var mine, others atomic.Int64
	stayed := make(chan error)
	go func() {
		<-reading
		go func() {
			stayed <- e.Look(context.Background(), at, room(1), func(*View, *Conversation) { others.Add(1) })
		}()
		gone()
	}()
	err := e.Look(ctx, at, room(1), func(*View, *Conversation) { mine.Add(1) })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("look: %v", err)
	}
	slow.Store(false)
	close(goOn)
	if err := <-stayed; err != nil || others.Load() != 1 {
		t.Errorf("the other look: %v, shown %d times", err, others.Load())
	}
	closeEngine(t, e)
	if mine.Load() != 0 {
		t.Error("a look was shown something after it had returned")
	}
}

// In manual mode the same holds for one that waits for what cannot come.
func TestLookThatStalls(t *testing.T) {
	fs := vfs.NewMem()
	e := byHand(t, fs, 1, Options{})
	send(t, e, room(1), born(1, 1), 1, "a")
	closeEngine(t, e)
	e = byHand(t, fs, 2, Options{})
	shown := 0
	l := &look{shown: make(chan error, 1), show: func(*View, *Conversation) { shown++ }}
	p := e.partitions[e.Partition(0, room(1))]
	id := room(1)
	c := e.place(p, &id)
	c.pins++
	p.await(c, waiter{look: l})
	if err := p.goFrom(l, errStalled); !errors.Is(err, errStalled) {
		t.Errorf("gone: %v", err)
	}
	for e.Step(PieceLoad) {
	}
	if shown != 0 {
		t.Error("shown after it was gone")
	}
	if err := p.goFrom(l, errStalled); err != nil {
		t.Errorf("shown and then gone: %v", err)
	}
	if got := bodies(t, e, room(1)); got != "a" {
		t.Errorf("read %q", got)
	}
	closeEngine(t, e)
}
