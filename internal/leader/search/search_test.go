package search

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/text/match"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
)

func seqs(hits []Hit) (list []parley.Seq) {
	for i := range hits {
		list = append(list, hits[i].Message.Seq)
	}
	return list
}

// releasedCursor is a cursor of release 0.5.0, at the start of the first pass.
var releasedCursor = append([]byte{1}, make([]byte, 28)...)

func TestPassesFindEveryMessageOnce(t *testing.T) {
	strict.Test(t)
	s := newStore(t)
	// The numbers of messages before the end are at the edges of chunks and passes.
	const long = 10_300
	marked := []int{0, 255, 256, 999, 1000, 1001, 9999, 10_000, long - 1}
	busy := []parley.ConversationID{s.group(), s.group()}
	for _, c := range busy {
		s.check(s.Engine().Checkpoint(t.Context())) // the first is read from a segment, and the second from the head
		s.say(c, long, func(i int) string { return fmt.Sprint("marked ", slices.Contains(marked, long-1-i)) })
	}
	var want []parley.Seq
	for _, back := range marked {
		want = append(want, parley.Seq(long+1-back))
	}
	for _, limit := range []int{1, 4, 100} {
		hits := s.hits(Query{By: s.ann, Text: "true", Limit: limit, Cursor: releasedCursor})
		for _, c := range busy {
			own := slices.DeleteFunc(slices.Clone(hits), func(h Hit) bool { return h.Message.Conversation != c })
			alone := s.hits(Query{By: s.ann, Text: "true", Limit: limit, Conversation: c})
			if !slices.Equal(seqs(own), want) || !slices.Equal(seqs(alone), want) {
				t.Fatalf("limit %d: found %v among all and %v in one, want %v", limit, seqs(own), seqs(alone), want)
			}
		}
		if got := seqs(hits); !slices.Equal(got[:8], slices.Repeat(want[:4], 2)) {
			t.Errorf("limit %d: the newest 1,000 messages of each conversation do not come first: %v", limit, got)
		}
	}
}

func TestMessagesThatArriveLeaveNoGap(t *testing.T) {
	s := newStore(t)
	c := s.group()
	const n = 1200
	s.say(c, n, always("old"))
	found := map[parley.Seq]bool{}
	for q := (Query{By: s.ann, Text: "old", Limit: 100, Cursor: releasedCursor}); ; {
		page, err := Messages(t.Context(), s.Service, q)
		s.check(err)
		for _, seq := range seqs(page.Hits) {
			found[seq] = true
		}
		q.Cursor = page.Cursor
		if q.Cursor == nil {
			break
		}
		s.say(c, 70, always("new"))
	}
	if len(found) != n {
		t.Errorf("found %d of %d messages", len(found), n)
	}
}

func TestRequestWithoutTimeAdvances(t *testing.T) {
	s := newStore(t)
	for range 3 {
		s.say(s.group(), chunk+10, always("hay"))
	}
	m, err := match.New("needle")
	s.check(err)
	p, requests := part{Query: Query{By: s.ann, Limit: 1}, Bytes: pageBytesMax}, 0
	for spent := true; spent; requests++ {
		r, err := scan(t.Context(), s.Service, m, p)
		if err != nil || r.At == p.At {
			t.Fatalf("from %+v to %+v: %v", p.At, r.At, err)
		}
		p.At, spent = r.At, r.Spent
	}
	if requests != 6 {
		t.Errorf("%d requests, want one for each of the 6 chunks", requests)
	}
}

func TestManyConversationsAndRowMemory(t *testing.T) {
	fs, o := vfs.NewMem(), engine.Options{Partitions: 2, HeadSize: headSize}
	s := openStore(t, fs, "data", o)
	const n = conversationsMax + 100
	for range n {
		s.say(s.group(), 1, always("hello"))
	}
	active := s.group()
	s.check(s.Engine().Checkpoint(t.Context()))
	s.check(s.Close())
	o.RowMemory = 32 << 10
	s = openStore(t, fs, "data", o)
	defer func() { s.check(s.Close()) }()
	_, err := s.State(t.Context(), s.ann, active)
	s.check(err)

	for _, by := range []parley.Identity{s.ann, {Tenant: s.ann.Tenant}} {
		if pages := s.pages(Query{By: by, Text: "absent"}); len(pages) < 2 {
			t.Errorf("one request read %d conversations", n)
		}
		if hits := s.hits(Query{By: by, Text: "hello", Limit: 100}); len(hits) != n {
			t.Errorf("found %d of %d messages", len(hits), n)
		}
	}
	if _, err := s.StateNow(s.ann, active); err != nil || s.Engine().Stats().Evicted == 0 {
		t.Errorf("the row that was in memory before the searches: %v; %d rows were evicted", err, s.Engine().Stats().Evicted)
	}
}

func TestLargeMessagesShortenThePage(t *testing.T) {
	s := newStore(t)
	for range 2 {
		s.say(s.group(), 4, func(i int) string { return strings.Repeat("a ", []int{30_000, 10_000}[i%2]) })
	}
	found := 0
	for _, page := range s.pages(Query{By: s.ann, Text: "a"}) {
		size := 0
		for _, h := range page.Hits {
			size += len(h.Text) + len(h.Message.Body)
			if len(h.Ranges) != 2*match.RangesMax {
				t.Errorf("a hit has %d range offsets", len(h.Ranges))
			}
		}
		found += len(page.Hits)
		if size > pageBytesMax {
			t.Errorf("a page has %d bytes", size)
		}
	}
	if found != 8 {
		t.Errorf("found %d of 8 messages", found)
	}
}

func TestTimeRange(t *testing.T) {
	s := newStore(t)
	c := s.group()
	for range 3 {
		s.say(c, chunk, always("hello"))
	}
	all := s.hits(Query{By: s.ann, Text: "hello", Limit: 100})
	since, until := all[2*chunk-1].Message.At, all[chunk-1].Message.At
	want := slices.DeleteFunc(all, func(h Hit) bool { return h.Message.At.Before(since) || !h.Message.At.Before(until) })
	if got := s.hits(Query{By: s.ann, Text: "hello", Since: since, Until: until}); !slices.Equal(seqs(got), seqs(want)) {
		t.Errorf("found %v, want %v", seqs(got), seqs(want))
	}
}

func TestEncryptedConversationIsReportedOnce(t *testing.T) {
	s := newStore(t)
	c := s.group()
	s.say(c, 3, always("before"))
	s.check(chat.Groups{Service: s.Service}.Encrypt(t.Context(), s.ann, c))
	s.group()
	for _, q := range []Query{{By: s.ann}, {By: s.ann, Conversation: c}, {By: parley.Identity{Tenant: s.ann.Tenant}}} {
		q.Text, q.Limit = "before", 1
		var encrypted []parley.ConversationID
		for _, page := range s.pages(q) {
			encrypted = append(encrypted, page.Encrypted...)
		}
		if got := seqs(s.hits(q)); !slices.Equal(encrypted, []parley.ConversationID{c}) || !slices.Equal(got, []parley.Seq{4, 3, 2}) {
			t.Errorf("%+v: found %v, and %v are encrypted", q, got, encrypted)
		}
	}
}

func TestCursorGrantsNothing(t *testing.T) {
	t.Run("sorted", func(t *testing.T) { testCursorGrantsNothing(t, nil) })
	t.Run("released", func(t *testing.T) { testCursorGrantsNothing(t, releasedCursor) })
}

func testCursorGrantsNothing(t *testing.T, first []byte) {
	defer strict.Check(t)
	s := newStore(t)
	c := s.group()
	s.say(c, 5, always("secret"))
	cursor := s.pages(Query{By: s.ann, Text: "secret", Limit: 1, Cursor: first})[0].Cursor
	for _, by := range []parley.Identity{s.user("eve"), {Tenant: s.ann.Tenant + 1}, {Tenant: s.ann.Tenant + 1, User: s.ann.User}} {
		for _, in := range []parley.ConversationID{{}, c} {
			if page, _ := Messages(t.Context(), s.Service, Query{By: by, Text: "secret", Conversation: in, Cursor: cursor}); len(page.Hits) > 0 {
				t.Errorf("%v found %v", by, page.Hits)
			}
		}
	}
	for i := range cursor {
		for _, b := range []byte{0, 1, 2, 3, 255} {
			changed := slices.Clone(cursor)
			changed[i] = b
			for _, cursor := range [][]byte{changed, changed[:i+1]} {
				_, err := Messages(t.Context(), s.Service, Query{By: s.ann, Text: "secret", Cursor: cursor})
				if err != nil && !errors.Is(err, parley.BadRequest) {
					t.Errorf("cursor %x: %v", cursor, err)
				}
			}
		}
	}
}

func TestConcurrentSearchesAreLimited(t *testing.T) {
	s := newStore(t)
	hold := func(q Query) {
		leave, err := process.admit(s.Service, &q)
		s.check(err)
		t.Cleanup(leave)
	}
	want := func(q Query, code error) {
		t.Helper()
		q.Text = "a"
		if _, err := Messages(t.Context(), s.Service, q); !errors.Is(err, code) {
			t.Errorf("%+v: %v, want %v", q, err, code)
		}
	}
	hold(Query{By: s.ann})
	want(Query{By: s.ann}, parley.Overloaded)
	want(Query{By: s.ann, Backend: true}, nil)
	for range backendMax {
		hold(Query{By: s.bob, Backend: true})
	}
	want(Query{By: s.ann, Backend: true}, parley.Overloaded)
	want(Query{By: s.bob}, nil)
	for i := range runningMax + runningMax/4 - backendMax - 1 {
		hold(Query{By: parley.Identity{User: parley.UserID{1, byte(i)}}})
	}
	want(Query{By: s.bob}, parley.Overloaded)
}

func TestLastSearchesAreForCallersWithoutOne(t *testing.T) {
	l, backend := limiter{callers: make(map[caller]int)}, &Query{Backend: true}
	for range 2 * runningMax {
		_, _ = l.admit(new(chat.Service), backend) // at as many shards
	}
	if _, err := l.admit(nil, &Query{By: parley.Identity{User: parley.UserID{1}}}); err != nil || l.running != runningMax+1 {
		t.Errorf("a user's search beside one backend: %v, and %d are running", err, l.running)
	}
}

func TestSearchesShareAnEighthOfTheCPUs(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	const slice = 200 * time.Microsecond
	now, l := time.Now(), limiter{running: 1}
	if rest := l.charge(slice, now, false); rest != 0 {
		t.Errorf("the only search of an idle store rests for %v", rest)
	}
	if rest := l.charge(slice, now, true); rest != 3*slice {
		t.Errorf("the only search of a busy store rests for %v, want %v", rest, 3*slice)
	}
	l.running = 2
	if rest := l.charge(slice, now, false); rest != 7*slice {
		t.Errorf("a second search rests for %v, want %v", rest, 7*slice)
	}
}
