package notify

import (
	"context"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/shard"
)

// Any shard can change a user's badge, and send it to their phones. It then informs their home.

var callNews = shard.Method[map[parley.UserID]news, bool]{Name: "notify.news"}

const (
	newsMax   = 200_000 // users
	newsPause = 100 * time.Millisecond
)

// news makes a home check a user's badge.
type news struct {
	Sent    bool // Badge was queued by the shard From
	Badge   uint64
	From    shard.ID
	Unknown bool // the phones may show any number
	Lost    bool // because a provider is down or its queue is full, so the check is to wait

	late bool // the home's own dispatcher has sent a badge late; never passed between shards
}

// newsBox collects news by user.
type newsBox map[parley.UserID]news

// add merges news with what came before. A full box drops that of further users.
func (b *newsBox) add(u parley.UserID, n news) {
	before, merges := (*b)[u]
	if *b == nil {
		*b = newsBox{}
	}
	if merges {
		sourcesDiffer := n.Sent && before.Sent && n.From != before.From
		n.Unknown = n.Unknown || before.Unknown || sourcesDiffer
		n.late = n.late || before.late
		n.Lost = n.Lost && before.Lost
		if !n.Sent {
			n.Sent, n.Badge, n.From = before.Sent, before.Badge, before.From
		}
	}
	if merges || len(*b) < newsMax {
		(*b)[u] = n
	}
}

// outgoing is the news for other shards. It has its own goroutine, so that a home that is down, or
// is too old to know the call, delays no notification.
type outgoing struct {
	wake chan struct{}

	mu    sync.Mutex // guards below
	box   newsBox
	since time.Time // when box got its first entry
}

func (o *outgoing) add(u parley.UserID, n news) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.box) == 0 {
		o.since = time.Now()
	}
	o.box.add(u, n)
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// sendNews informs other shards until ctx ends.
func (p *Planner) sendNews(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-p.shards.news.wake:
		case <-ctx.Done():
			return
		}
		pause := min(newsPause, p.opts.Interval)
		if !p.reportNews(ctx) {
			pause = delayPause
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// reportNews calls each home once. It keeps what did not arrive, and reports whether all did.
func (p *Planner) reportNews(ctx context.Context) bool {
	s := p.shards
	if s == nil {
		return true
	}
	s.news.mu.Lock()
	box, late := s.news.box, time.Since(s.news.since) > push.OnTime
	s.news.box = nil
	s.news.mu.Unlock()
	var homes shard.Set
	for u, n := range box {
		homes.Add(s.users.Home(u))
		n.Unknown = n.Unknown || (n.Sent && late) // the home could not tell the order of the badges
		box[u] = n
	}
	in := func(r shard.Range) map[parley.UserID]news {
		part := map[parley.UserID]news{}
		for u, n := range box {
			if r.Has(s.users.Home(u)) {
				part[u] = n
			}
		}
		return part
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_ = callNews.Each(ctx, s.peers, homes, in, func(r shard.Range, _ bool) { // what failed stays in box
		for u := range in(r) {
			delete(box, u)
		}
	})
	for u, n := range box {
		s.news.add(u, news{Unknown: n.Unknown || n.Sent})
	}
	return len(box) == 0
}

func (p *Planner) receiveNews(_ context.Context, all map[parley.UserID]news) (bool, error) {
	defer p.signal()
	p.inbox.mu.Lock()
	defer p.inbox.mu.Unlock()
	for u, n := range all {
		p.inbox.news.add(u, n)
	}
	return true, nil
}
