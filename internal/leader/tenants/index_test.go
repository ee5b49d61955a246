package tenants

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
)

type store struct {
	t       *testing.T
	fs      vfs.FS
	service *chat.Service
	index   *Index
}

func newStore(t *testing.T) *store {
	t.Parallel()
	s := &store{t: t, fs: vfs.NewMem()}
	s.open()
	t.Cleanup(s.close)
	return s
}

func (s *store) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *store) open() {
	var o chat.Options
	o.Engine.Partitions, o.Engine.HeadSize, o.Engine.Logger = 3, 1<<20, slog.New(slog.DiscardHandler)
	var err error
	s.service, err = chat.Open(s.fs, "data", o)
	s.check(err)
	s.index = NewIndex(s.service.Engine(), chat.MachineOf(s.service), 0)
}

func (s *store) close() {
	s.index.Close()
	s.check(s.service.Close())
}

// grow gives each of some tenants n more users, each with a group.
func (s *store) grow(name string, n int, tenants ...parley.TenantID) error {
	errs := make([]error, len(tenants))
	var writers sync.WaitGroup
	for w, tenant := range tenants {
		writers.Go(func() {
			for i := 0; i < n && errs[w] == nil; i++ {
				who, err := s.service.Enter(s.t.Context(), tenant, fmt.Sprint(name, i), [16]byte{})
				if err == nil {
					_, err = chat.Create(s.t.Context(), s.service, who, chat.Creation{Kind: parley.Group})
				}
				errs[w] = err
			}
		})
	}
	writers.Wait()
	return errors.Join(errs...)
}

type lister func(ctx context.Context, cursor []byte, limit int) ([]parley.ConversationID, []byte, error)

// conversations takes each page from the next lister.
func (s *store) conversations(limit int, listers ...lister) (all []parley.ConversationID) {
	for i, cursor := 0, []byte(nil); i == 0 || cursor != nil; i++ {
		page, next, err := listers[i%len(listers)](s.t.Context(), cursor, limit)
		s.check(err)
		if len(page) > limit {
			s.t.Fatalf("a page has %d conversations, the limit is %d", len(page), limit)
		}
		all, cursor = append(all, page...), next
	}
	return all
}

// compare requires that the index lists what a scan does, and that each takes the other's cursors.
func (s *store) compare(tenant parley.TenantID, limit int) {
	s.t.Helper()
	admin := chat.Admin{Service: s.service, Tenant: tenant}
	indexed := func(ctx context.Context, cursor []byte, limit int) ([]parley.ConversationID, []byte, error) {
		return s.index.Conversations(ctx, tenant, cursor, limit)
	}
	want := s.conversations(1000, admin.Conversations)
	for _, listers := range [][]lister{{admin.Conversations, indexed}, {indexed}} {
		if got := s.conversations(limit, listers...); !slices.Equal(got, want) {
			s.t.Errorf("tenant %d: got %d conversations, a scan finds %d", tenant, len(got), len(want))
		}
	}
	var users []chat.ListedUser
	for after := (parley.UserID{}); ; after = users[len(users)-1].ID {
		page, err := s.index.Users(tenant, after, limit)
		s.check(err)
		users = append(users, page...)
		if len(page) < limit {
			break
		}
	}
	scanned := admin.Users(parley.UserID{}, 1e6)
	if !slices.EqualFunc(users, scanned, func(a, b chat.ListedUser) bool { return a.ID == b.ID && a.Subject == b.Subject }) {
		s.t.Errorf("tenant %d: got %d users, a scan finds %d", tenant, len(users), len(scanned))
	}
}

func TestIndexListsWhatAScanDoes(t *testing.T) {
	s, ctx := newStore(t), t.Context()
	s.check(s.grow("first", 20, 0, 1, 2))
	s.compare(1, 3)

	admin := chat.Admin{Service: s.service, Tenant: 1}
	users := admin.Users(parley.UserID{}, 3)
	ann := parley.Identity{Tenant: 1, User: users[0].ID}
	direct, err := chat.Create(ctx, s.service, ann, chat.Creation{Kind: parley.Direct, Users: []parley.UserID{users[1].ID}})
	s.check(err)
	s.check(admin.Delete(ctx, direct))
	s.check(admin.Delete(ctx, s.conversations(10, admin.Conversations)[0]))
	s.check(s.service.Erase(ctx, parley.Identity{Tenant: 1, User: users[2].ID}, false))
	s.compare(1, 1)

	s.close()
	s.open()
	s.compare(0, 7)
	_, err = chat.Create(ctx, s.service, ann, chat.Creation{Kind: parley.Direct, Users: []parley.UserID{users[1].ID}}) // it starts again
	s.check(err)
	s.check(s.grow("second", 5, 1, 3))
	for tenant := range parley.TenantID(5) {
		s.compare(tenant, 4)
	}
}

// The store has more rows than one step of a scan.
func TestBuildAndCountInSteps(t *testing.T) {
	s := newStore(t)
	tenants := make([]parley.TenantID, 100)
	for i := range tenants {
		tenants[i] = parley.TenantID(i + 1)
	}
	s.check(s.grow("first", scanRows/len(tenants)+1, tenants...))
	grown := make(chan error)
	go func() { grown <- s.grow("during", 5, tenants...) }()
	_, _, err := s.index.Conversations(t.Context(), 1, nil, 1000)
	_, err2 := s.index.Users(1, parley.UserID{}, 1000)
	s.check(cmp.Or(<-grown, err, err2))
	for _, tenant := range tenants[:5] {
		s.compare(tenant, 100)
	}

	c := NewCounter(s.service.Engine(), func(*engine.View, parley.UserID, time.Time) bool { return false })
	c.within = -1
	if _, err := c.Count(t.Context(), time.Time{}); !errors.Is(err, ErrCounting) {
		t.Fatalf("a pass without time returned %v", err)
	}
	counts, err := c.Count(t.Context(), time.Time{})
	s.check(err)
	each := uint64(scanRows/len(tenants) + 6)
	got := slices.Compact(slices.Collect(maps.Values(counts)))
	if len(counts) != len(tenants) || !slices.Equal(got, []Usage{{Users: each, Conversations: each}}) {
		t.Errorf("%d tenants have %v, want %d users and conversations", len(counts), got, each)
	}
}

func TestIndexIsOffWhereItDoesNotPay(t *testing.T) {
	s := newStore(t)
	off := func(tenant parley.TenantID) {
		t.Helper()
		_, _, err := s.index.Conversations(t.Context(), tenant, nil, 100)
		if _, err2 := s.index.Users(tenant, parley.UserID{}, 100); !errors.Is(err, ErrOff) || !errors.Is(err2, ErrOff) {
			t.Errorf("tenant %d: got %v and %v", tenant, err, err2)
		}
	}
	s.check(s.grow("first", 3, 0))
	off(0)
	s.index.entriesMax = 10
	s.compare(1, 2)
	s.check(s.grow("second", 3, 1))
	off(1)
}
