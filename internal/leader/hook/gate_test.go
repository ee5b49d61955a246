package hook

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/parleychat/parley"
)

func someone(n int) parley.Identity { return parley.Identity{User: parley.UserID{byte(n)}} }

func TestOrderAndLimits(t *testing.T) {
	const conversations = 2 * userRunningMax
	g, release := NewGate(NewEndpoint(Options{})), make(chan struct{})
	var order [queueMax / 4 * 3 / userQueueMax][conversations][]int // the turns are the only lock
	for u := range order {
		for i := range userQueueMax + 1 {
			c := i % conversations
			err := g.Go(someone(u), parley.ConversationID{byte(c)}, func(*Turn) {
				<-release
				order[u][c] = append(order[u][c], i)
			})
			if errors.Is(err, parley.Overloaded) != (i == userQueueMax) {
				t.Fatalf("turn %d of user %d: %v", i, u, err)
			}
		}
	}
	const lightUsers = queueMax / 4 / lightUser
	for u := range lightUsers {
		for i := range lightUser + 1 {
			err := g.Go(someone(100+u), parley.ConversationID{}, func(*Turn) { <-release })
			if errors.Is(err, parley.Overloaded) != (i == lightUser) {
				t.Fatalf("turn %d of user %d in the reserved quarter: %v", i, u, err)
			}
		}
	}
	if err := g.Go(someone(99), parley.ConversationID{}, nil); !errors.Is(err, parley.Overloaded) {
		t.Errorf("with a full queue: %v", err)
	}
	waiting := slices.DeleteFunc(slices.Clone(g.users[someone(0).User]), func(t *Turn) bool { return t.running })
	if len(waiting) != userQueueMax-userRunningMax {
		t.Errorf("%d turns of a user wait", len(waiting))
	}
	close(release)
	g.Drain()
	for u := range order {
		for _, turns := range order[u] {
			if len(turns) != userQueueMax/conversations || !slices.IsSorted(turns) {
				t.Errorf("user %d ran %v", u, turns)
			}
		}
	}
	if s := g.Stats(); s.Queue != 0 || len(g.users) != 0 || s.Overloaded != uint64(len(order)+lightUsers+1) {
		t.Errorf("%+v, %d users", s, len(g.users))
	}
	if err := g.Go(someone(0), parley.ConversationID{}, nil); !errors.Is(err, parley.Stopping) {
		t.Errorf("after Drain: %v", err)
	}
}

func TestBlockingCallersAreLimitedAndCanLeave(t *testing.T) {
	g, release := NewGate(NewEndpoint(Options{})), make(chan struct{})
	const users = blockingMax / 2
	for u := range users {
		if err := g.Go(someone(u), parley.ConversationID{}, func(*Turn) { <-release }); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	outOfTurn := func(*Turn) error { return errors.New("ran out of turn") }
	var callers sync.WaitGroup
	cancelled, stop := context.WithCancel(ctx)
	stop()
	for i := range blockingMax {
		u := 0 // fills what is not reserved
		if i >= blockingMax/4*3 {
			if err := g.Do(cancelled, someone(0), parley.ConversationID{}, outOfTurn); !errors.Is(err, parley.Overloaded) {
				t.Errorf("in the reserved quarter: %v", err)
			}
			u = blockingMax - i
		}
		callers.Go(func() {
			if err := g.Do(ctx, someone(u), parley.ConversationID{}, outOfTurn); !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		})
		for g.Stats().Queue <= users+i && !t.Failed() {
			runtime.Gosched()
		}
	}
	if err := g.Do(ctx, someone(users), parley.ConversationID{}, outOfTurn); !errors.Is(err, parley.Overloaded) {
		t.Errorf("past the limit: %v", err)
	}
	cancel()
	callers.Wait()
	close(release)
	if err := g.Do(t.Context(), someone(0), parley.ConversationID{}, func(*Turn) error { return nil }); err != nil {
		t.Error(err)
	}
	g.Drain()
}
