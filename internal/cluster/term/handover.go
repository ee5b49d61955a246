package term

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/handover"
)

// A planned change of leader waits so long for what is in flight. Together they are shorter than a request for a transfer.
const (
	requestsWait = 600 * time.Millisecond
	callsWait    = 200 * time.Millisecond
)

// gateOf returns nil for a request that a change of leader does not wait for.
func (t *Term) gateOf(r *http.Request) *handover.Gate {
	switch p := r.URL.Path; {
	case strings.HasPrefix(p, shard.Path):
		return &t.calls
	case strings.HasPrefix(p, "/v1/") && !strings.HasPrefix(p, media.Path) && p != handover.FeedPath:
		return &t.requests
	}
	return nil
}

// Quiesce finishes the REST requests and other shards' calls in flight, and has new ones repeated until resume
// is called. It precedes a planned change of the shard's leader.
func (s *Store) Quiesce(ctx context.Context) (resume func()) { return quiesce(ctx, s) }

// Quiesce is Store.Quiesce for all shards that the node leads.
func (s *Stores) Quiesce(ctx context.Context) (resume func()) { return quiesce(ctx, s.All()...) }

func quiesce(ctx context.Context, stores ...*Store) (resume func()) {
	var terms []*Term
	var closing sync.WaitGroup
	for _, s := range stores {
		if t := s.Term(); t != nil {
			terms = append(terms, t)
			closing.Go(func() { t.requests.Close(ctx, requestsWait) })
		}
	}
	closing.Wait() // first, because a request to one of these shards can call another
	for _, t := range terms {
		closing.Go(func() { t.calls.Close(ctx, callsWait) })
	}
	closing.Wait()
	return func() {
		for _, t := range terms {
			t.calls.Open()
			t.requests.Open()
		}
	}
}
