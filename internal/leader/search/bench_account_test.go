package search

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// BenchmarkOldAccount searches 5,000 chats of 10 messages and a group of 200,000: to the first 30 hits of a common word, and
// to the end for a rare one. The chats were active over two years, or all within the last hour, so that each must be read first.
func BenchmarkOldAccount(b *testing.B) {
	for _, age := range []struct {
		name string
		span time.Duration
	}{{"two-years", 2 * 365 * 24 * time.Hour}, {"one-hour", 0}} {
		b.Run(age.name, func(b *testing.B) {
			var c clock
			s := openStore(b, vfs.Default, b.TempDir(), engine.Options{Now: c.now})
			defer func() { s.check(s.Close()) }()
			s.fillAccount(&c, age.span)
			measure := func(name string, run func(*store)) {
				b.Run(name, func(b *testing.B) {
					for s := (&store{Service: s.Service, t: b, ann: s.ann}); b.Loop(); {
						run(s)
					}
				})
			}
			measure("first-30", (*store).firstThirty)
			measure("rare-word", (*store).findRare)
		})
	}
}

func (s *store) fillAccount(c *clock, age time.Duration) {
	const chats, perChat, teamMessages, teamEvery = 5000, 10, 200_000, 10
	g, team := newGenerator(), s.group()
	text := func(int) string { return g.text(0) }
	s.send(team, rareWord, parley.Extras{})
	for n := range chats {
		c.pass(age / chats)
		s.say(s.group(), perChat, text)
		if n%teamEvery == 0 {
			s.say(team, teamMessages*teamEvery/chats, text)
		}
	}
	s.check(s.Engine().Checkpoint(s.t.Context()))
	s.settle()
}

func (s *store) firstThirty() {
	for q := (Query{By: s.ann, Text: "cafe", Limit: 30}); q.Limit > 0; {
		page, err := Messages(s.t.Context(), s.Service, q)
		if err != nil || page.Cursor == nil {
			s.t.Fatalf("the search ended early: %v", err)
		}
		q.Cursor, q.Limit = page.Cursor, q.Limit-len(page.Hits)
	}
}
