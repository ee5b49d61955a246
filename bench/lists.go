package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// ListsOptions describe a run of Lists.
type ListsOptions struct {
	Conversations []int // of a user, one row for each
	Users         int   // with so many conversations
	Missed        int   // messages that a device missed
	MissedIn      int   // in so many conversations
	Seed          uint64
}

// Check says what is wrong with the options.
func (o ListsOptions) Check() error {
	for _, n := range o.Conversations {
		if n < 1 || n > onDiskMax {
			return fmt.Errorf("%w: --conversations (%d) must be between 1 and %d", ErrOptions, n, onDiskMax)
		}
	}
	if o.Users < 2 || o.MissedIn < 1 || o.Missed < o.MissedIn {
		return fmt.Errorf("%w: --users must be at least 2, and --missed-in between 1 and --missed", ErrOptions)
	}
	return nil
}

// Lists measures what users with many conversations wait for: the first page of the list and
// the badge, cold, which is after the store was opened anew and its pages were dropped from
// memory, and warm; all conversations, for a device that knows none; and how fast a device is
// told what it missed.
func Lists(ctx context.Context, o ListsOptions) (*Report, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	t := &listsTrial{o: &o, bodies: newBodies(o.Seed, 5000, 0)}
	return measureRows(map[string]any{
		"users": o.Users, "missed": o.Missed, "missed_in": o.MissedIn, "seed": o.Seed,
	}, func(r *Report) error {
		for _, n := range o.Conversations {
			row, err := t.lists(ctx, n)
			if err != nil {
				return fmt.Errorf("%d conversations: %w", n, err)
			}
			r.Rows = append(r.Rows, row)
		}
		return t.onStore(func(dir string, now *atomic.Int64) error { return t.sync(ctx, dir, now, r) })
	})
}

type listsTrial struct {
	o      *ListsOptions
	bodies *bodies
	opened int // stores
}

// onStore has a folder for a store, and removes it.
func (t *listsTrial) onStore(f func(dir string, now *atomic.Int64) error) error {
	dir, err := os.MkdirTemp("", "parley-bench-")
	if err != nil {
		return err
	}
	var now atomic.Int64
	now.Store(time.Now().UnixMicro())
	return errors.Join(f(filepath.Join(dir, "store"), &now), os.RemoveAll(dir))
}

func (t *listsTrial) lists(ctx context.Context, n int) (row Row, err error) {
	row = Row{fmt.Sprintf("%d conversations", n), map[string]float64{}}
	return row, t.onStore(func(dir string, now *atomic.Int64) error {
		badge := func(name string) func(s *chat.Service) error {
			return func(s *chat.Service) error { return t.badges(ctx, s, n, name, &row) }
		}
		for _, step := range []func(s *chat.Service) error{
			func(s *chat.Service) error { return t.talk(ctx, s, now, t.o.Users, n) },
			func(s *chat.Service) error { return t.pages(ctx, s, n, &row) },
			badge("badge_first"), badge("badge_cold"),
		} {
			if err := t.anew(ctx, dir, now, step); err != nil {
				return err
			}
		}
		return nil
	})
}

// anew opens the store for a step, and leaves it closed with nothing to do, and out of memory.
func (t *listsTrial) anew(ctx context.Context, dir string, now *atomic.Int64, step func(s *chat.Service) error) error {
	s, err := rulesOn(dir, 0, now)
	if err != nil {
		return err
	}
	if err = step(s); err == nil { // elsewhere things go on, and so there is a flush
		t.opened++
		err = s.CreateDirects(ctx, parley.DefaultTenant, [2]parley.UserID{other(t.o.Users, 0), other(t.o.Users, t.opened)})
	}
	if err == nil {
		err = settle(ctx, s.Engine())
	}
	return errors.Join(err, s.Close(), forgetPages(dir))
}

// other is the n-th whom a user talks to.
func other(user, n int) parley.UserID { return parley.UserID(benchID('o', uint64(user)<<32|uint64(n))) }

// anHour is how many of a user's conversations somebody wrote to last in the same hour. The
// store's time moves on with them.
const anHour = 20

// talk has others write to users, each once.
func (t *listsTrial) talk(ctx context.Context, s *chat.Service, now *atomic.Int64, users, conversations int) error {
	x := sender{s: s, bodies: t.bodies, born: now.Load()}
	for from := 0; from < conversations; from += anHour {
		to := min(from+anHour, conversations)
		if err := meet(ctx, s, users, from, to); err != nil {
			return err
		}
		for n := range users * (to - from) {
			user, i := n%users, from+n/users
			if err := x.write(ctx, user, i, 1); err != nil {
				return err
			}
		}
		if err := x.flush(ctx); err != nil {
			return err
		}
		now.Add(time.Hour.Microseconds())
	}
	return nil
}

// meet makes some conversations of each user.
func meet(ctx context.Context, s *chat.Service, users, from, to int) error {
	var pairs [][2]parley.UserID
	for user := range users {
		for i := from; i < to; i++ {
			pairs = append(pairs, [2]parley.UserID{other(user, i), userOf(user)})
		}
	}
	return insist(ctx, func() error { return s.CreateDirects(ctx, parley.DefaultTenant, pairs...) })
}

// write sends the n-th message of the i-th to whom a user talks.
func (s *sender) write(ctx context.Context, user, i, n int) error {
	s.by = other(user, i)
	c := parley.DirectConversation(parley.DefaultTenant, s.by, userOf(user))
	return s.add(ctx, c, uint32(i), parley.Number(n))
}

// pages has users read the first page of their lists, and devices that know nothing learn of
// all conversations.
func (t *listsTrial) pages(ctx context.Context, s *chat.Service, n int, row *Row) error {
	first := make([]chat.ListPage, t.o.Users)
	err := t.ask(row, "list_cold", "list_warm", t.o.Users, func(u int) (err error) {
		first[u], err = s.List(ctx, parley.Identity{User: userOf(u)}, nil, chat.ListUsual, false)
		return err
	})
	for u := range first {
		if err == nil {
			err = newestFirst(u, n, first[u].Entries)
		}
	}
	if err != nil {
		return err
	}
	return t.ask(row, "all_states", "", min(t.o.Users, badgesRead), func(u int) error {
		told, cursor, more := 0, chat.Cursor(nil), true
		for more {
			page, err := s.Sync(ctx, parley.Identity{User: userOf(u)}, cursor, chat.SyncMax)
			if err != nil {
				return err
			}
			told, cursor, more = told+len(page.Conversations), page.Cursor, page.More
		}
		if told != n {
			return fmt.Errorf("sync returned %d conversations, want %d", told, n)
		}
		return nil
	})
}

// newestFirst judges the first page of a user with n conversations.
func newestFirst(user, n int, page []chat.Entry) error {
	if want := min(n, chat.ListUsual); len(page) != want {
		return fmt.Errorf("the first page has %d conversations, want %d", len(page), want)
	}
	seen := make(map[parley.UserID]bool)
	hour := (n - 1) / anHour
	var peers []parley.UserID // of the hour whose turn it is
	for _, e := range page {
		for len(peers) == 0 {
			for i := hour * anHour; i < min((hour+1)*anHour, n); i++ {
				peers = append(peers, other(user, i))
			}
			hour--
		}
		i := slices.Index(peers, e.Peer.User)
		if i < 0 || seen[e.Peer.User] || e.Preview.From != e.Peer.User {
			return errors.New("the first page does not contain the newest conversations and their last messages")
		}
		seen[e.Peer.User] = true
		peers = slices.Delete(peers, i, i+1)
	}
	return nil
}

// badgesRead is how many users ask for their badges, of which the first takes long.
const badgesRead = 20

// badges has users ask what waits for them.
func (t *listsTrial) badges(ctx context.Context, s *chat.Service, n int, name string, row *Row) error {
	return t.ask(row, name, "badge_warm", min(t.o.Users, badgesRead), func(u int) error {
		b, err := s.Badge(ctx, parley.Identity{User: userOf(u)})
		if err == nil && b.Unread != uint64(n) {
			err = fmt.Errorf("%d messages are unread, want %d", b.Unread, n)
		}
		return err
	})
}

// ask has users ask for something, each once, which is cold, and then some of them again and
// again, if that has a name. The last one asks before, and does not count: he has the
// files opened.
func (t *listsTrial) ask(row *Row, cold, warm string, users int, do func(u int) error) error {
	if err := do(users - 1); err != nil {
		return err
	}
	h := newHistogram()
	for u := range users - 1 {
		began := time.Now()
		if err := do(u); err != nil {
			return err
		}
		recordLatency(h, time.Since(began))
	}
	addPercentiles(row.Metrics, cold, h)
	if warm == "" {
		return nil
	}
	h = newHistogram()
	for n := range listsRead {
		began := time.Now()
		if err := do(n % min(users, 4)); err != nil {
			return err
		}
		recordLatency(h, time.Since(began))
	}
	addPercentiles(row.Metrics, warm, h)
	return nil
}

// devices catch up one after the other; the median counts.
const devices = 5

// sync has devices of a user catch up: what changed, and the messages that they lack.
func (t *listsTrial) sync(ctx context.Context, dir string, now *atomic.Int64, r *Report) error {
	s, err := rulesOn(dir, 0, now)
	if err != nil {
		return err
	}
	if err := t.miss(ctx, s, now); err != nil {
		return errors.Join(err, s.Close())
	}
	var took []float64 // seconds
	for range devices {
		began := time.Now()
		got, err := catchUp(ctx, s, parley.Identity{User: userOf(0)})
		if err != nil {
			return errors.Join(err, s.Close())
		}
		took = append(took, time.Since(began).Seconds())
		if got != t.o.Missed {
			r.Violations = append(r.Violations, fmt.Sprintf("a device missed %d messages but sync returned %d", t.o.Missed, got))
		}
	}
	r.Metrics["sync_msgs_per_s"], r.Metrics["sync_ms"] = float64(t.o.Missed)/median(took), median(took)*1000
	return s.Close()
}

// miss has others write what a device misses.
func (t *listsTrial) miss(ctx context.Context, s *chat.Service, now *atomic.Int64) error {
	if err := meet(ctx, s, 1, 0, t.o.MissedIn); err != nil {
		return err
	}
	x := sender{s: s, bodies: t.bodies, born: now.Load()}
	for n := range t.o.Missed {
		if err := x.write(ctx, 0, n%t.o.MissedIn, n/t.o.MissedIn+1); err != nil {
			return err
		}
	}
	if err := x.flush(ctx); err != nil {
		return err
	}
	return settle(ctx, s.Engine())
}

// catchUp reads all that a device without a cursor lacks, and counts the messages.
func catchUp(ctx context.Context, s *chat.Service, by parley.Identity) (messages int, err error) {
	var cursor chat.Cursor
	for {
		page, err := s.Sync(ctx, by, cursor, chat.PageMax)
		if err != nil {
			return messages, err
		}
		for i := range page.Conversations {
			st := &page.Conversations[i]
			for from := parley.Seq(1); from <= st.Last; {
				h, err := s.History(ctx, by, st.Conversation, parley.SeqRange{From: from, To: st.Last}, false)
				if err != nil {
					return messages, err
				}
				messages, from = messages+len(h.Items), h.Range.To+1
			}
		}
		if cursor = page.Cursor; !page.More {
			return messages, nil
		}
	}
}
