package term

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// Rules returns the rules version to enable: the newest that all members know and that
// Options.RulesMax allows.
func (t *Term) Rules() int {
	g := t.Group()
	if g == nil {
		return 0
	}
	return min(t.options.RulesMax, int(g.Status().Rules()))
}

// maintain raises the rules once the last old member is upgraded. It returns when the term
// is over, or with a change.
func (t *Term) maintain(s *Serving) *change {
	for {
		select {
		case <-t.Context.Done():
			return nil
		case c := <-t.changes:
			return &c
		case prepared := <-t.leaving:
			s.Service.Beat(time.Now())
			s.Layers.StopEvents()
			close(prepared)
		case <-t.upkeep:
			version := t.Rules()
			err := chat.RaiseRules(t.Context, s.Service, version)
			if err == nil {
				s.raised.Store(int64(version))
			}
			if err == nil && s.Layers.NeedsEvents() {
				err = s.Layers.EnableEvents(t.Context)
			}
			s.eventsTried.Store(err == nil && s.Layers.NeedsEvents())
			if code, ok := errors.AsType[parley.Code](err); err != nil && t.Context.Err() == nil && (!ok || !code.Retry()) {
				s.Logger.Warn("cannot enable the newest rules version or the event outbox; retrying", "err", err)
			}
		}
	}
}

// Tend wakes the leaders that have a rules version or the event outbox to enable, until ctx ends.
func (s *Stores) Tend(ctx context.Context) {
	for tick := time.Tick(time.Second); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		for _, store := range s.All() {
			if serving := store.Term().Current(); serving != nil && serving.needsUpkeep() {
				select {
				case serving.Term.upkeep <- struct{}{}:
				default:
				}
			}
		}
	}
}

func (s *Serving) needsUpkeep() bool {
	return int64(s.Term.Rules()) > s.raised.Load() || (!s.eventsTried.Load() && s.Layers.NeedsEvents())
}

// PrepareHandOver has each leader log what only it knows, before the node gives up its leadership.
func (s *Stores) PrepareHandOver(ctx context.Context) {
	var preparing sync.WaitGroup
	for _, store := range s.All() {
		if t := store.Term(); t != nil {
			preparing.Go(func() { t.prepareHandOver(ctx) })
		}
	}
	preparing.Wait()
}

// prepareHandOver logs what only this leader knows, while it still can: the positions of the
// event consumers, which it stops, and that its users were online until now.
func (t *Term) prepareHandOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	prepared := make(chan struct{})
	for leaving := t.leaving; ; leaving = nil {
		select {
		case leaving <- prepared:
			continue
		case <-prepared:
		case <-ctx.Done():
		case <-t.Context.Done():
		}
		return
	}
}
