package chat

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// compare holds a store that rests to the model: every message, and every state as
// each of the users sees it.
func (m *morph) compare(s *Service) error {
	for id, r := range m.model.rooms {
		if err := m.compareLog(s, id, r); err != nil {
			return err
		}
		for i, u := range m.plan.users {
			if err := compareState(s, u.User, id, r); err != nil {
				return err
			}
			if i%3 != len(r.log)%3 {
				continue // another time
			}
			if err := comparePages(s, u.User, id, r); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *morph) compareLog(s *Service, id parley.ConversationID, r *modelRoom) error {
	next, ordinal := parley.Seq(1), parley.Ordinal(0)
	p := s.Engine().Partition(parley.DefaultTenant, id)
	for msg, err := range s.Engine().Read(context.Background(), p, id, parley.SeqRange{From: 1, To: 1 << 40}) {
		if err != nil {
			return fmt.Errorf("read %v at %d: %w", id, next, err)
		}
		if next > r.last() {
			break
		}
		if r.log[next-1].stream != 0 {
			ordinal++
		}
		if err := sameMessage(id, r, &msg, next); err != nil {
			return err
		}
		if msg.Ordinal != ordinal {
			return fmt.Errorf("message %d of %v has the ordinal %d, want %d", next, id, msg.Ordinal, ordinal)
		}
		next++
	}
	if next != r.last()+1 {
		return fmt.Errorf("%v ends at %d, the model at %d", id, next-1, r.last())
	}
	return nil
}

func sameMessage(id parley.ConversationID, r *modelRoom, msg *engine.Message, due parley.Seq) error {
	got, ok := rules.MessageOf(id, msg)
	w := r.log[due-1]
	if msg.Erased && (w.deleted || w.expired) {
		w.body = "" // a merge has taken it away
	}
	if !ok || got.Seq != due || got.From != w.from || got.Stream != w.stream || got.Number != w.number || string(got.Body) != w.body {
		return fmt.Errorf("message %d of %v is %+v, want %+v", due, id, got, w)
	}
	return nil
}

func compareState(s *Service, u parley.UserID, id parley.ConversationID, r *modelRoom) error {
	st, err := s.State(context.Background(), parley.Identity{User: u}, id)
	if r.member(u) == nil {
		if err != parley.NotMember {
			return fmt.Errorf("%v for %v, who is no member: %w", id, u, err)
		}
		return nil
	}
	if err != nil {
		return fmt.Errorf("%v for %v: %w", id, u, err)
	}
	if got, want := shownState(&st), r.state(u); got != want {
		return fmt.Errorf("%v for %v: %s; the model says %s", id, u, got, want)
	}
	return nil
}

// comparePages holds all that a user can read to the model, with what was changed since.
func comparePages(s *Service, u parley.UserID, id parley.ConversationID, r *modelRoom) error {
	next := parley.Seq(1)
	for r.places[u] != nil && next <= r.lastFor(u) {
		page, err := s.History(context.Background(), parley.Identity{User: u}, id, parley.SeqRange{From: next, To: next + 100}, false)
		if err != nil {
			return fmt.Errorf("history of %v for %v: %w", id, u, err)
		}
		for i := range page.Items {
			for _, got := range shownItem(&page.Items[i]) {
				if want := r.shown(u, next); got != want {
					return fmt.Errorf("%v for %v: %s; the model says %s", id, u, got, want)
				}
				next++
			}
		}
		if next != page.Range.To+1 || len(page.Items) == 0 {
			return fmt.Errorf("%v for %v: a page of %v ends at %d", id, u, page.Range, next-1)
		}
	}
	return nil
}

// lists are the lists and the names of all users.
func (m *morph) lists(s *Service) (string, error) {
	var b strings.Builder
	for _, u := range m.plan.users {
		list, err := s.Engine().Conversations(context.Background(), u.User)
		if err != nil {
			return "", err
		}
		slices.SortFunc(list, func(a, b engine.Listed) int { return bytes.Compare(a.Conversation[:], b.Conversation[:]) })
		profile, known := s.Profile(u.User)
		fmt.Fprintln(&b, u.User, list, profile, known)
	}
	return b.String(), nil
}

// beside reads while the plan goes on: what is read stands in the plan at its end.
// Without goroutines in the store nobody may.
func (m *morph) beside(s *Service) (stop func()) {
	if m.set.Manual || m.plain {
		return func() {}
	}
	rng := rand.New(rand.NewPCG(m.rng.Uint64(), 3))
	quit := make(chan struct{})
	var reader sync.WaitGroup
	reader.Go(func() {
		for {
			select {
			case <-quit:
				return
			case <-time.After(time.Millisecond):
			}
			id := m.plan.rooms[rng.IntN(len(m.plan.rooms))]
			if err := m.look(s, id, parley.Seq(rng.IntN(60))); err != nil {
				m.t.Error(err)
				return
			}
		}
	})
	return func() {
		close(quit)
		reader.Wait()
	}
}

func (m *morph) look(s *Service, id parley.ConversationID, from parley.Seq) error {
	next, end := max(from, 1), m.plan.model.rooms[id]
	p := s.Engine().Partition(parley.DefaultTenant, id)
	for msg, err := range s.Engine().Read(context.Background(), p, id, parley.SeqRange{From: from, To: from + 20}) {
		if err != nil {
			return fmt.Errorf("read %v at %d: %w", id, next, err)
		}
		if next > end.last() {
			return fmt.Errorf("%v goes on to %d, the plan ends at %d", id, next, end.last())
		}
		if err := sameMessage(id, end, &msg, next); err != nil {
			return err
		}
		next++
	}
	return nil
}

// powerCut takes the disk away at one operation.
type powerCut struct {
	at, seen atomic.Int64
	keep     vfs.CrashCloneCfg
	once     sync.Once
	off      atomic.Bool
	left     *vfs.MemFS
	told     int64 // steps that were told to be done before the disk was copied
	most     int64 // and after it: those in between may be on the copy
}

func (m *morph) powerCut() *powerCut {
	c := &powerCut{keep: vfs.CrashCloneCfg{UnsyncedDataPercent: m.rng.IntN(91), RNG: rand.New(rand.NewPCG(m.rng.Uint64(), 2))}}
	c.at.Store(1 + m.rng.Int64N(1500))
	return c
}

func (c *powerCut) now(m *morph) {
	c.once.Do(func() {
		time.Sleep(200 * time.Microsecond) // who is told too early is told by now
		c.told = m.done.Load()
		c.left = m.disk.CrashClone(c.keep)
		c.most = m.done.Load()
		c.off.Store(true)
	})
}

func (c *powerCut) over(m *morph) vfs.FS {
	return errorfs.Wrap(m.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && c.seen.Add(1) == c.at.Load() {
			c.now(m)
		}
		return nil
	}))
}
