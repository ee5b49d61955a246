package work

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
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
		if err := p.Go(parley.Identity{User: parley.UserID{1}}, func(context.Context) { <-release; done.Add(1) }); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Go(parley.Identity{User: parley.UserID{2}}, func(context.Context) { close(release) }); err != nil {
		t.Fatal(err)
	}
	p.Close(func() {})
	if done.Load() != slow || len(p.shares) != 0 {
		t.Fatalf("%d of %d jobs ran, and %d users are still counted", done.Load(), slow, len(p.shares))
	}
}

// blockedPool returns a pool whose only worker is blocked until release is called.
func blockedPool(t *testing.T, queueMax int) (p *Pool, release func()) {
	p = NewPool(NewReplier(discard{}, nil, slog.Default()), Options{Workers: 1, QueueMax: queueMax, UserQueueMax: 32, Memory: 256 << 20})
	started, released := make(chan struct{}), make(chan struct{})
	if err := p.Go(parley.Identity{}, func(context.Context) { close(started); <-released }); err != nil {
		t.Fatal(err)
	}
	<-started
	release = sync.OnceFunc(func() { close(released) })
	t.Cleanup(func() { release(); p.Close(func() {}) })
	return p, release
}

func TestFewUsersCannotFillTheQueue(t *testing.T) {
	p, _ := blockedPool(t, 64)
	for u := range byte(3) {
		for range 32 {
			_ = p.Go(parley.Identity{User: parley.UserID{1, u}}, func(context.Context) {})
		}
	}
	if !p.Overload.Raised() {
		t.Error("the overload does not show")
	}
	for range fewJobs {
		if err := p.Go(parley.Identity{User: parley.UserID{2}}, func(context.Context) {}); err != nil {
			t.Fatalf("a quiet user got %v", err)
		}
	}
}

func TestLoginsWaitForALongQueue(t *testing.T) {
	p, release := blockedPool(t, 64)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.AwaitTurn(ended); err != nil {
		t.Fatalf("with an empty queue: %v", err)
	}
	var done atomic.Int64
	const queued = 20
	for u := range byte(queued) {
		_ = p.Go(parley.Identity{User: parley.UserID{1, u}}, func(context.Context) { done.Add(1) })
	}
	if err := p.AwaitTurn(ended); err == nil {
		t.Fatal("a login passed a long queue")
	}
	release()
	if err := p.AwaitTurn(t.Context()); err != nil || done.Load() < queued-1 {
		t.Fatalf("a login passed after %d jobs, with %v", done.Load(), err)
	}
}

func TestLargeRequestsFitTheMemory(t *testing.T) {
	p, release := blockedPool(t, 1024)
	large := &wire.Request{Create: &wire.Create{Title: strings.Repeat("x", 60<<10)}}
	submit := func(u byte, q *wire.Request) error {
		return p.Submit(0, parley.Identity{User: parley.UserID{1, u}}, q, nil)
	}
	queued := byte(0)
	for queued < 255 && submit(queued, large) == nil {
		queued++
	}
	if int(queued)*60<<10 > 4<<20 || submit(queued, &wire.Request{Sync: &wire.Sync{}}) != nil {
		t.Fatalf("%d large requests were queued; a small one must still pass", queued)
	}
	release()
	testenv.Await(t, func() error { return submit(queued, large) })
}
