package notify

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

const (
	backlogMax = 200_000 // conversations
	// listedMax limits the users of all large conversations that are being paged through.
	// Above it, further ones wait.
	listedMax = 4 << 20

	// With crowdedFrom notifications queued, a further page follows only after crowdedPause.
	// Paging never stops, because one provider that hangs must not stop the others.
	crowdedFrom  = 2048
	crowdedPause = 250 * time.Millisecond
	crowdedPoll  = 10 * time.Millisecond

	retryPause   = time.Second
	closeTimeout = 5 * time.Second
)

// pending is a conversation in the backlog.
type pending struct {
	conversation parley.ConversationID
	next         job // collects what happens meanwhile
	due          time.Time

	current job
	users   []parley.UserID // the candidates of current
	done    int             // how many of them are planned
}

// backlog is the work that outlasts a batch. Each conversation is in one of the queues.
type backlog struct {
	all     map[parley.ConversationID]*pending
	resting []*pending // in their interval, the earliest due first
	ready   []*pending // for the next step
	paging  []*pending // they have more pages, and take turns
	paged   time.Time  // when one of those last had its turn
	listed  int        // users in ready and paging
}

// unfinished returns each lane's oldest event whose conversation is waiting for pages. Those that
// only rest are covered by the consumers' Redo.
func (b *backlog) unfinished() (first [lanes]chat.Position) {
	for _, queue := range [][]*pending{b.ready, b.paging} {
		for _, w := range queue {
			for l := range first {
				first[l] = earlier(first[l], earlier(w.current.first[l], w.next.first[l]))
			}
		}
	}
	return first
}

// postpone has a job done page by page.
func (p *Planner) postpone(j *job) error {
	b := &p.backlog
	if len(b.all) >= backlogMax {
		return fmt.Errorf("the limit of %d conversations with pending notifications is reached", backlogMax)
	}
	w := &pending{conversation: j.conversation, next: *j}
	b.all[w.conversation], b.ready = w, append(b.ready, w)
	p.signal()
	return nil
}

// startInterval follows a notification. In a full backlog there is no interval.
func (p *Planner) startInterval(c parley.ConversationID) {
	b := &p.backlog
	if b.all[c] != nil || len(b.all) >= backlogMax {
		return
	}
	b.all[c] = &pending{conversation: c}
	if p.rest(b.all[c]); len(b.resting) == 1 {
		p.signal()
	}
}

func (p *Planner) rest(w *pending) {
	w.due = time.Now().Add(p.opts.Interval)
	p.backlog.resting = append(p.backlog.resting, w)
}

func (p *Planner) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// run works on the backlog until ctx ends.
func (p *Planner) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for failures := 0; ctx.Err() == nil; {
		wait, err := p.step(ctx, false)
		if err == nil {
			var next time.Duration
			next, err = p.stepIcons(ctx)
			wait = min(wait, next)
		}
		if err == nil {
			var next time.Duration
			next, err = p.stepRings(ctx)
			wait = min(wait, next)
		}
		if next, ok := p.inbox.pending(); ok {
			wait = min(wait, next)
		}
		wake := p.wake
		if err == nil {
			failures = 0
		} else {
			wait, wake = retryPause, nil
			failures++
			if failures&(failures-1) == 0 && ctx.Err() == nil {
				p.opts.Logger.Warn("cannot queue notifications; retrying", "failures", failures, "err", err)
			}
		}
		timer.Reset(wait)
		select {
		case <-timer.C:
		case <-wake:
		case <-ctx.Done():
		}
	}
}

// step plans about a page of users, and returns how long there is nothing more to do. With
// hurry it ends all intervals.
func (p *Planner) step(ctx context.Context, hurry bool) (time.Duration, error) {
	if err := p.lock(ctx); err != nil {
		return 0, err
	}
	defer p.unlock()
	if err := p.readInbox(ctx, hurry); err != nil {
		return 0, err
	}
	b := &p.backlog
	b.endIntervals(hurry)
	if len(b.paging) > 0 && (hurry || !p.crowded()) {
		b.ready, b.paged = append(b.ready, pop(&b.paging)), time.Now()
	}
	var users []parley.UserID
	var pages []int // for each of the first in ready, how many of its users are planned
	for planned := 0; planned < pageSize && len(pages) < len(b.ready); {
		w := b.ready[len(pages)]
		if w.current.empty() && b.listed < listedMax {
			w.current, w.next = w.next, job{}
			w.users = p.candidates(ctx, nil, &w.current)
			if err := ctx.Err(); err != nil { // the list is incomplete
				w.next, w.current, w.users = w.current, job{}, nil
				return 0, err
			}
			b.listed += len(w.users)
		}
		page := w.users[w.done:min(w.done+pageSize, len(w.users))]
		users, pages, planned = append(users, page...), append(pages, len(page)), planned+1+len(page)
	}
	p.shards.fetch(ctx, users)
	for i, n := range pages {
		p.plan(ctx, &b.ready[i].current, users[:n])
		users = users[n:]
	}
	if err := p.flush(ctx); err != nil {
		return 0, err
	}
	for _, n := range pages {
		w := pop(&b.ready)
		w.done += n
		if w.current.empty() || w.done < len(w.users) {
			b.paging = append(b.paging, w)
			continue
		}
		b.listed -= len(w.users)
		w.current, w.users, w.done = job{}, nil, 0
		p.rest(w)
	}
	wait, err := p.retry(ctx)
	switch {
	case len(b.ready) > 0 || (len(b.paging) > 0 && !p.crowded()):
		return 0, err
	case len(b.paging) > 0:
		return min(wait, crowdedPoll), err
	case len(b.resting) > 0:
		return min(wait, max(time.Until(b.resting[0].due), p.opts.Interval/100)), err // a busy server ends many intervals at once
	}
	return wait, err
}

// crowded reports whether the next page of a large conversation must wait.
func (p *Planner) crowded() bool {
	return p.opts.Queued != nil && time.Since(p.backlog.paged) < crowdedPause && p.opts.Queued() >= crowdedFrom
}

// endIntervals ends those that are over, or all. It forgets the conversations that had no news.
func (b *backlog) endIntervals(all bool) {
	for now := time.Now(); len(b.resting) > 0 && (all || !b.resting[0].due.After(now)); {
		if w := pop(&b.resting); w.next.empty() {
			delete(b.all, w.conversation)
		} else {
			b.ready = append(b.ready, w)
		}
	}
}

func pop(queue *[]*pending) *pending {
	w := (*queue)[0]
	(*queue)[0], *queue = nil, (*queue)[1:]
	return w
}

// Close stops the planner. Close the hub before it, and the queue after it.
func (p *Planner) Close() {
	p.stop()
	p.running.Wait()
}

// finish queues the notifications of the backlog, and reports whether a few seconds were enough.
func (p *Planner) finish(ctx context.Context) bool {
	p.Close()
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	defer p.reportNews(ctx)
	for more := true; more; {
		if _, err := p.step(ctx, true); err != nil {
			p.opts.Logger.Warn("cannot queue all notifications at shutdown; the next start plans the recent ones again",
				"conversations", p.waiting.Load(), "err", err)
			return false
		}
		_, more = p.inbox.pending()
		more = more || p.waiting.Load() > 0
	}
	return p.shards == nil || len(p.shards.queue) == 0
}
