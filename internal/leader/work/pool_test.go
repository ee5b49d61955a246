package work

import (
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

type discard struct{}

func (discard) Reply(wire.SessionID, *wire.ServerMessage) {}
func (discard) Flush()                                    {}

// One user's slow jobs leave workers for other users, and all of them run in the end.
func TestWorkersAreShared(t *testing.T) {
	p := NewPool(NewReplier(discard{}, nil, slog.Default()), Options{Workers: 8, QueueMax: 64, UserQueueMax: 32})
	release := make(chan struct{})
	var done atomic.Int64
	const slow = 20
	for range slow {
		if err := p.Go(parley.Identity{User: parley.UserID{1}}, func() { <-release; done.Add(1) }); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Go(parley.Identity{User: parley.UserID{2}}, func() { close(release) }); err != nil {
		t.Fatal(err)
	}
	p.Close(func() {})
	if done.Load() != slow || len(p.shares) != 0 {
		t.Fatalf("%d of %d jobs ran, and %d users are still counted", done.Load(), slow, len(p.shares))
	}
}
