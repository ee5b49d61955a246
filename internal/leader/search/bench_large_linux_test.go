package search

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/tiering/segment"
)

var largeDir = flag.String("store", "", "directory in which BenchmarkLargeStore keeps its store between runs (default: a temporary one)")

const (
	largeMessages      = 5_000_000
	largeUsers         = 2000
	largeConversations = 50_000 // direct ones, so each user has 50
	largePage          = 50
)

// largeStore has conversations whose messages are spread over many heads.
type largeStore struct {
	*store
	users [largeUsers]parley.Identity
	rng   *rand.Rand
}

// BenchmarkLargeStore measures what a user waits for: the last 50 messages of a conversation, a list of 50 with
// previews, and a search of their 5,000 messages. Rows are in memory. Segments are in the page cache (warm), or are
// dropped from it before each operation (cold). The store must be on a disk. Run it with -benchtime 2s.
func BenchmarkLargeStore(b *testing.B) {
	dir := cmp.Or(*largeDir, b.TempDir())
	s := openLargeStore(b, dir)
	defer func() { s.check(s.Close()) }()
	segments := filepath.Join(dir, "segments")
	for _, cache := range []string{"warm", "cold"} {
		for _, op := range []struct {
			name string
			run  func()
		}{{"open", s.openConversation}, {"list", s.listConversations}, {"search", s.searchAll}} {
			b.Run(cache+"/"+op.name, func(sub *testing.B) {
				s.t = sub
				defer func() { s.t = b }()
				if cache == "warm" {
					s.check(filepath.WalkDir(segments, readIntoCache))
				}
				var took []time.Duration
				for sub.Loop() {
					if cache == "cold" {
						s.check(filepath.WalkDir(segments, dropFromCache))
					}
					began := time.Now()
					op.run()
					took = append(took, time.Since(began))
				}
				sub.ReportMetric(0, "ns/op")
				sub.ReportMetric(quantile(took, 0.5).Seconds()*1e6, "p50-µs")
				sub.ReportMetric(quantile(took, 0.99).Seconds()*1e6, "p99-µs")
			})
		}
	}
}

// BenchmarkSealedIndex seals a copy of the large store, and reports the memory of its block indexes. Run it with -benchtime 1x.
func BenchmarkSealedIndex(b *testing.B) {
	const entrySize = 32
	from, dir := cmp.Or(*largeDir, b.TempDir()), b.TempDir()
	s := openLargeStore(b, from).store
	s.check(s.Close())
	s.check(os.CopyFS(dir, os.DirFS(from)))
	s = openStore(b, vfs.Default, dir, engine.Options{HeadSize: headSize, Now: func() time.Time { return time.Now().AddDate(1, 0, 0) }})
	s.settle()
	s.check(s.Close())
	files, err := filepath.Glob(filepath.Join(dir, "pages", "*.seg"))
	if err != nil || len(files) == 0 {
		b.Fatalf("no sealed segment: %v", err)
	}
	var index, size float64
	for _, path := range files {
		r, err := segment.Open(vfs.Default, path)
		s.check(err)
		index, size = index+entrySize*float64(r.Info().Blocks), size+float64(r.Info().Size)
		s.check(r.Close())
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1000*index/size, "index-GB/TB")
}

func readIntoCache(path string, d os.DirEntry, err error) error {
	if err != nil || d.IsDir() {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, f)
	return errors.Join(err, f.Close())
}

// openLargeStore fills the store if it is new, and loads all rows.
func openLargeStore(b *testing.B, dir string) *largeStore {
	s := &largeStore{store: openStore(b, vfs.Default, dir, engine.Options{HeadSize: headSize}), rng: rand.New(rand.NewPCG(3, 4))}
	known := false
	for i := range s.users {
		name := fmt.Sprint("user", i)
		s.users[i].User, known = s.User(parley.DefaultTenant, name)
		if !known {
			s.users[i] = s.user(name)
		}
	}
	if !known {
		s.createConversations()
		s.sendBursts()
	}
	for n := range largeConversations {
		c, members := s.conversation(n)
		_, err := s.State(s.t.Context(), members[0], c)
		s.check(err)
	}
	s.settle()
	return s
}

func (s *largeStore) conversation(n int) (parley.ConversationID, [2]parley.Identity) {
	a, b := s.users[n%largeUsers], s.users[(n+1+n/largeUsers)%largeUsers]
	return parley.DirectConversation(parley.DefaultTenant, a.User, b.User), [2]parley.Identity{a, b}
}

func (s *largeStore) createConversations() {
	pairs := make([][2]parley.UserID, 1000)
	for n := 0; n < largeConversations; n += len(pairs) {
		for i := range pairs {
			_, members := s.conversation(n + i)
			pairs[i] = [2]parley.UserID{members[0].User, members[1].User}
		}
		s.check(s.CreateDirects(s.t.Context(), parley.DefaultTenant, pairs...))
	}
}

// sendBursts sends 1 to 7 messages at a time to random conversations.
func (s *largeStore) sendBursts() {
	g, numbers, done := newGenerator(), make([][2]parley.Number, largeConversations), make(chan struct{}, 1)
	b := s.NewBatch(func(*chat.Batch) { done <- struct{}{} })
	var drafts []parley.Draft
	var senders []parley.Identity
	for sent := 0; sent < largeMessages; sent += len(drafts) {
		for drafts, senders = drafts[:0], senders[:0]; len(drafts) < 1000; {
			n := s.rng.IntN(largeConversations)
			c, members := s.conversation(n)
			for range 1 + s.rng.IntN(7) {
				from, body := s.rng.IntN(2), []byte(g.text(n%len(scripts)))
				numbers[n][from]++
				senders = append(senders, members[from])
				drafts = append(drafts, parley.Draft{Conversation: c, Stream: s.stream, Number: numbers[n][from], Kind: parley.KindText, Body: body})
			}
		}
		for !s.appendDrafts(b, senders, drafts) {
			time.Sleep(time.Millisecond)
		}
		<-done
		for i := range drafts {
			if code := b.Outcome(i).Code; code != parley.OK {
				s.t.Fatal(code)
			}
		}
	}
}

// appendDrafts returns false if the store is overloaded.
func (s *largeStore) appendDrafts(b *chat.Batch, senders []parley.Identity, drafts []parley.Draft) bool {
	b.Reset()
	for i := range drafts {
		if _, err := b.Send(senders[i], &drafts[i]); err != nil {
			s.t.Fatal(err)
		}
	}
	err := b.Append()
	if !errors.Is(err, parley.Overloaded) {
		s.check(err)
	}
	return err == nil
}

func (s *largeStore) openConversation() {
	c, members := s.conversation(s.rng.IntN(largeConversations))
	page, err := s.Latest(s.t.Context(), members[0], c, parley.SeqRange{From: 1, To: newest}, largePage)
	if err != nil || len(page.Items) != min(largePage, int(page.Last)) {
		s.t.Fatalf("%d of %d messages: %v", len(page.Items), page.Last, err)
	}
}

func (s *largeStore) listConversations() {
	page, err := s.List(s.t.Context(), s.users[s.rng.IntN(largeUsers)], nil, largePage, false)
	if err != nil || len(page.Entries) != largePage || page.Entries[largePage-1].Preview.Seq == 0 {
		s.t.Fatalf("%d entries, want %d with previews: %v", len(page.Entries), largePage, err)
	}
}

func (s *largeStore) searchAll() {
	if hits := s.hits(Query{By: s.users[s.rng.IntN(largeUsers)], Text: rareWord}); len(hits) > 0 {
		s.t.Fatalf("%d hits, want none", len(hits))
	}
}
