package search

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/strict"
)

// visible returns how many of a conversation's texts a search finds, and how many its history shows.
func (s *store) visible(by parley.Identity, c parley.ConversationID) (found, shown int, err error) {
	page, err := Messages(s.t.Context(), s.Service, Query{By: by, Conversation: c, Text: "secret", Limit: hitsMax})
	if err != nil {
		return 0, 0, err
	}
	history, err := s.History(s.t.Context(), by, c, parley.SeqRange{From: 1, To: newest}, false)
	for _, item := range history.Items {
		if len(item.Message.Body) > 0 {
			shown++
		}
	}
	return len(page.Hits), shown, err
}

// The blocks stay in the page cache and the block cache, with the bodies, until they are erased.
func TestCachesHideDeletedAndExpiredMessages(t *testing.T) {
	strict.Test(t)
	const count, first = 20, 3 // after the events of the creation and the timer
	var ahead, left atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	s := openStore(t, vfs.Default, t.TempDir(), engine.Options{Partitions: 4, HeadSize: 1 << 20, Now: now})
	defer func() { s.check(s.Close()) }()
	c := s.group()
	s.check(s.SetTimer(t.Context(), s.ann, c, time.Hour))
	s.say(c, count, func(i int) string { return fmt.Sprint("secret ", i, strings.Repeat(".", 200)) })
	s.check(s.Engine().Checkpoint(t.Context()))
	expect := func(want int) {
		left.Store(int64(want))
		if found, shown, err := s.visible(s.bob, c); err != nil || found != want || shown != want {
			t.Errorf("%d messages found and %d shown, want %d: %v", found, shown, want, err)
		}
	}
	expect(count)

	ctx, stop := context.WithCancel(t.Context())
	var reader sync.WaitGroup
	defer reader.Wait()
	defer stop()
	reader.Go(func() {
		for ctx.Err() == nil && !t.Failed() {
			most := int(left.Load())
			if found, shown, err := s.visible(s.ann, c); err != nil || max(found, shown) > most {
				t.Errorf("%d messages found and %d shown, want at most %d: %v", found, shown, most, err)
			}
		}
	})
	for i := range count / 2 {
		s.check(s.Delete(ctx, s.bob, c, parley.Seq(first+i)))
		expect(count - i - 1)
	}
	ahead.Store(int64(time.Hour + time.Minute))
	expect(0)
}
