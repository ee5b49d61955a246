package search

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/testenv"
)

// clock starts three years ago.
type clock struct{ passed atomic.Int64 }

func (c *clock) now() time.Time {
	return time.Now().Add(time.Duration(c.passed.Load()) - 3*365*24*time.Hour)
}
func (c *clock) pass(d time.Duration) { c.passed.Add(int64(d)) }

func newStoreWithClock(t *testing.T) (*store, *clock) {
	c := new(clock)
	s := openStore(t, vfs.NewMem(), "data", engine.Options{Partitions: 4, HeadSize: headSize, Now: c.now})
	t.Cleanup(func() { s.check(s.Close()) })
	return s, c
}

func forgetQueues() { queues = queueCache{} }

func ids(hits []Hit) (list []string) {
	for i := range hits {
		list = append(list, fmt.Sprint(hits[i].Message.Conversation, "/", hits[i].Message.Seq))
	}
	return list
}

// naive reads all of ann's history, keeps the messages that are wanted, and sorts them.
func (s *store) naive(wanted func(m *parley.Message) bool) (hits []Hit) {
	all, err := s.Conversations(s.t.Context(), s.ann)
	s.check(err)
	for _, c := range all {
		for want := (parley.SeqRange{From: 1, To: newest}); !want.Empty(); {
			page, err := s.History(s.t.Context(), s.ann, c, want, false)
			s.check(err)
			for i := range page.Items {
				if m := &page.Items[i].Message; wanted(m) {
					hits = append(hits, Hit{Message: *m})
				}
			}
			want = parley.SeqRange{From: page.Range.To + 1, To: page.Last}
		}
	}
	slices.SortFunc(hits, func(x, y Hit) int {
		a, b := &x.Message, &y.Message
		return cmp.Or(sentAt(b).Compare(sentAt(a)), slices.Compare(b.Conversation[:], a.Conversation[:]), cmp.Compare(b.Seq, a.Seq))
	})
	return hits
}

// mixedHistory has bursts, Markdown, deletions, and imports with equal and unordered dates.
func (s *store) mixedHistory(rng *rand.Rand, c *clock) (groups []parley.ConversationID) {
	for range 8 {
		groups = append(groups, s.group())
	}
	for range 120 {
		c.pass(time.Duration(rng.IntN(100)) * time.Minute)
		switch g := groups[rng.IntN(1+rng.IntN(len(groups)))]; rng.IntN(6) {
		case 0:
			odds := 1 + rng.IntN(20)
			s.say(g, rng.IntN(2*chunk), func(int) string { return []string{"refund", "hay"}[min(rng.IntN(odds), 1)] })
		case 1:
			s.send(g, []string{"re**fun**d", "**hay**"}[rng.IntN(2)], parley.Extras{Markdown: true})
		case 2:
			s.check(s.Delete(s.t.Context(), s.bob, g, s.send(g, "refund", parley.Extras{})))
		default:
			s.send(g, "refund", parley.Extras{Imported: c.now().Add(-time.Duration(rng.IntN(99)) * time.Hour).Truncate(6 * time.Hour)})
		}
	}
	return groups
}

func TestSortedSearchAgainstANaiveModel(t *testing.T) {
	for seed, last := testenv.Seeds(t, 2); seed <= last; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			s, c := newStoreWithClock(t)
			groups, end := s.mixedHistory(rng, c), c.now()
			for _, q := range []Query{{}, {Since: end.Add(-70 * time.Hour), Until: end.Add(-20 * time.Hour)}} {
				q.By, q.Text = s.ann, "refund"
				want := s.naive(func(m *parley.Message) bool {
					within := q.Since.IsZero() || (!sentAt(m).Before(q.Since) && sentAt(m).Before(q.Until))
					return within && (string(m.Body) == "refund" || string(m.Body) == "re**fun**d")
				})
				got := s.disturbedSearch(q, rng, func() { s.send(groups[rng.IntN(len(groups))], "a later refund", parley.Extras{}) })
				got = slices.DeleteFunc(got, func(h Hit) bool { return h.Text == "a later refund" })
				if len(want) == 0 || !slices.Equal(ids(got), ids(want)) {
					t.Fatalf("since %v: found %v, want %v", q.Since, seqs(got), seqs(want))
				}
			}
		})
	}
}

// disturbedSearch follows a search with random limits and budgets, lost replies and lost queues. It checks the order.
func (s *store) disturbedSearch(q Query, rng *rand.Rand, arrive func()) (hits []Hit) {
	for reached := highest.Sent; ; {
		q.Limit = 1 + rng.IntN(hitsMax)
		page, err := gatherSorted(s.t.Context(), s.Service, q, []time.Duration{0, 0, time.Hour}[rng.IntN(3)])
		s.check(err)
		switch rng.IntN(8) {
		case 0:
			continue
		case 1:
			forgetQueues()
		default:
			arrive()
		}
		for i := range page.Hits {
			sent := sentAt(&page.Hits[i].Message).UnixMicro()
			if sent > reached {
				s.t.Fatalf("%q of %d came after the search had reached %d", page.Hits[i].Text, sent, reached)
			}
			reached = sent
		}
		hits, q.Cursor, reached = append(hits, page.Hits...), page.Cursor, min(reached, cmp.Or(page.Reached, reached))
		if q.Cursor == nil {
			return hits
		}
	}
}

func TestNewestHitComesBeforeOlderChatsAreRead(t *testing.T) {
	s, c := newStoreWithClock(t)
	for range 20 {
		s.send(s.group(), "hay", parley.Extras{})
	}
	c.pass(2 * time.Hour)
	s.send(s.group(), "needle", parley.Extras{})
	var page Page
	for range 2 { // without time, one request reads the chat and the next the hit
		var err error
		page, err = gatherSorted(t.Context(), s.Service, Query{By: s.ann, Text: "needle", Limit: 30, Cursor: page.Cursor}, 0)
		s.check(err)
	}
	if len(page.Hits) != 1 || page.Cursor == nil {
		t.Errorf("%d hits and the cursor %x, want one hit and more to read", len(page.Hits), page.Cursor)
	}
}

func TestQueuedHitsFollowDeletionAndEarlierCursors(t *testing.T) {
	s := newStore(t)
	c := s.group()
	s.say(c, 6, always("word"))
	q := Query{By: s.ann, Text: "word", Limit: 2}
	page, err := gatherSorted(t.Context(), s.Service, q, time.Hour)
	s.check(err)
	s.check(s.Delete(t.Context(), s.bob, c, 4))
	q.Cursor = page.Cursor
	for range 2 {
		if got := seqs(s.hits(q)); !slices.Equal(got, []parley.Seq{5, 3, 2}) {
			t.Errorf("found %v, want 5, 3 and 2", got)
		}
	}
}

func TestMergeWaitsForTheSlowestShard(t *testing.T) {
	hit := func(sent int64) rankedHit { return rankedHit{Rank: rank{Sent: sent}} }
	done := sortedResult{Hits: []rankedHit{hit(9), hit(4)}, Rest: lowest}
	page := merge([]sortedResult{done, {Hits: []rankedHit{hit(7)}, Rest: rank{Sent: 5}}}, sortedCursor{Last: highest}, 10)
	if at, err := decodeSorted(page.Cursor, 1); err != nil || len(page.Hits) != 2 || at.Last.Sent != 6 || page.Reached != 5 {
		t.Errorf("%d hits, down to %d, reached %d: %v", len(page.Hits), at.Last.Sent, page.Reached, err)
	}
}

func TestQueueCacheIsLimited(t *testing.T) {
	var c queueCache
	now := time.Now()
	begin := func(user, search int, at time.Time) error {
		key := queueKey{uint64(search), queueOwner{who: parley.Identity{User: parley.UserID{byte(user)}}}}
		_, err := c.take(key, at)
		if err == nil {
			c.put(key, &queue{spans: make([]span, spansMax/16)}, at.Add(pinnedFor))
		}
		return err
	}
	for i := range 3 * userQueuesMax {
		if err := begin(i%2, i, now); err != nil || len(c.all) > 2*userQueuesMax {
			t.Fatalf("two users have %d queues: %v", len(c.all), err)
		}
	}
	for user := range 12 { // the first two users keep two queues each
		if err := begin(3+user, 0, now); err != nil {
			t.Fatalf("a cache that is full of replaced searches: %v", err)
		}
	}
	if err := begin(2, 0, now); !errors.Is(err, parley.Overloaded) {
		t.Errorf("a cache that is full of running searches: %v", err)
	}
	if err := begin(2, 0, now.Add(2*pinnedFor)); err != nil || c.spans > spansMax {
		t.Errorf("a cache that is full of abandoned searches has %d spans: %v", c.spans, err)
	}
}

func TestSearchByKindNeedsNoText(t *testing.T) {
	s := newStore(t)
	c := s.group()
	text := s.send(c, "hello", parley.Extras{})
	attach := func(kind parley.Kind, files string) parley.Seq {
		s.numbers[c]++
		body := []byte(`{"files":[` + files + `]}`)
		r, err := s.Send(t.Context(), s.bob, parley.Draft{Conversation: c, Stream: s.stream, Number: s.numbers[c], Kind: kind, Body: body})
		s.check(err)
		return r.Seq
	}
	pdf, video := attach(parley.KindDocument, `{"kind":"document"}`), attach(parley.KindVideo, `{"kind":"video"}`)
	album := attach(parley.KindImage, `{"kind":"image"},{"kind":"document"}`)
	s.check(s.Delete(t.Context(), s.bob, c, attach(parley.KindDocument, "")))
	for _, row := range []struct {
		q    Query
		want []parley.Seq
	}{
		{Query{Kind: parley.KindText}, []parley.Seq{text}},
		{Query{Kind: parley.KindDocument}, []parley.Seq{pdf}},
		{Query{Kinds: []parley.Kind{parley.KindDocument}}, []parley.Seq{album, pdf}},
		{Query{Kinds: []parley.Kind{parley.KindImage, parley.KindVideo}}, []parley.Seq{album, video}},
	} {
		for _, in := range []parley.ConversationID{{}, c} {
			row.q.By, row.q.Conversation = s.ann, in
			if got := seqs(s.hits(row.q)); !slices.Equal(got, row.want) {
				t.Errorf("%+v: found %v, want %v", row.q, got, row.want)
			}
		}
	}
}

func TestStallLeavesTimeForALittleWork(t *testing.T) {
	for name, x := range map[string]struct {
		scanner sortedScanner
		spent   time.Duration
		want    bool
	}{
		"little work":   {sortedScanner{steps: 1}, 2 * time.Hour, false},
		"a long stall":  {sortedScanner{steps: 1}, littleTimeFactor * time.Hour, true},
		"many steps":    {sortedScanner{steps: littleSteps}, 2 * time.Hour, true},
		"many messages": {sortedScanner{messages: littleMessages}, 2 * time.Hour, true},
		"the archive":   {sortedScanner{query: Query{Archive: true}}, 2 * time.Hour, true},
	} {
		x.scanner.began, x.scanner.budget = time.Now().Add(-x.spent), time.Hour
		if got := x.scanner.outOfTime(); got != x.want {
			t.Errorf("%s: out of time is %t", name, got)
		}
	}
}
