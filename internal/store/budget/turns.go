package budget

import (
	"context"
	"runtime"
	"sync"
	"time"
)

// Kind is a kind of background work. Each has its own turns, so that short work never waits for long work.
type Kind int

// The kinds of work.
const (
	Flush      Kind = iota
	Merge           // of at most LongMergeBytes
	LongMerge       // of more
	QuietMerge      // a seal or a rewrite, which rests for most of its time
	Scrub           // one stretch and the pause after it
	Archive         // one upload, or other step
	kinds
)

// LongMergeBytes is the input above which a merge is a LongMerge.
const LongMergeBytes = 1 << 30

// flushLapse ends the turn of a flush that hangs, so that it cannot stop other shards.
const flushLapse = 10 * time.Second

func newTurns() (turns [kinds]chan struct{}) {
	cores := runtime.GOMAXPROCS(0)
	for kind, n := range [kinds]int{
		Flush:      max(4, cores),
		Merge:      max(2, cores/2),
		LongMerge:  max(2, cores/2),
		QuietMerge: 32,
		Scrub:      8,
		Archive:    8,
	} {
		turns[kind] = make(chan struct{}, n)
	}
	return turns
}

// Queued reports whether work of a kind is waiting for a turn.
func (n *Node) Queued(k Kind) bool { return n.queued[k].Load() > 0 }

// Turn waits, in order of arrival, until the node has room for work of a kind. It reports false if
// ctx ends first. Otherwise, call release when the work is done.
func (n *Node) Turn(ctx context.Context, k Kind) (release func(), ok bool) {
	n.queued[k].Add(1)
	defer n.queued[k].Add(-1)
	select {
	case n.turns[k] <- struct{}{}:
	case <-ctx.Done():
		return nil, false
	}
	end := sync.OnceFunc(func() { <-n.turns[k] })
	if k != Flush {
		return end, true
	}
	lapse := time.AfterFunc(flushLapse, end)
	return func() { lapse.Stop(); end() }, true
}
