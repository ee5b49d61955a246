package search

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
)

const (
	benchMessages      = 100_000
	benchConversations = 200
	commonWord         = "Café" // in one message of 20
	rareWord           = "Zwölftonmusik"
)

// scripts have the letters of generated words. Those that are written without spaces have none between words.
var scripts = []struct{ letters, space string }{
	{"eeeetttaaaooiinnsshhrrdlcumwfgypbvkETA", " "},
	{"eeeaaiioonnrrsstlucdmpéèàçüöäßñÉ", " "},
	{"aeiounghtcmđăâêôơưạảếệốộờứ", " "},
	{"ооееааииннттссрвлкмдпуяыьгзбчйёПМ", " "},
	{"ααοοιεετσνηυρπκμλωάέήόςΚ", " "},
	{"االلييممونرتبةعدسفهكقأحجَِ", " "},
	{"ייווההלארתבמשנעםדקחפן", " "},
	{"कखगचजतदनपबमयरलवसहािीुेों्", " "},
	{"กขคงจดตทนบปมยรลวสหอะาิีุเแไ่้", ""},
	{"的一是不了人我在有他这中大来上国个到说们为子和你地出道也时年", ""},
	{"のにはをたがでてとしれさいかなだばアイカバッタ日本語時間", ""},
	{"이다는의에가을하고지한로서기사도리자어대요습니", " "},
}

// generator makes messages of 3 to 10 words, drawn from 2,000 words a script with Zipf's distribution.
type generator struct {
	rng   *rand.Rand
	zipf  *rand.Zipf
	words [][]string // by script
}

func newGenerator() *generator {
	const vocabulary = 2000
	g := &generator{rng: rand.New(rand.NewPCG(1, 2))}
	g.zipf = rand.NewZipf(g.rng, 1.1, 2, vocabulary-1)
	for _, script := range scripts {
		letters, words := []rune(script.letters), make([]string, vocabulary)
		for i := range words {
			for range 2 + g.rng.IntN(2+4*len(script.space)) {
				words[i] += string(letters[g.rng.IntN(len(letters))])
			}
		}
		g.words = append(g.words, words)
	}
	return g
}

func (g *generator) text(script int) string {
	words := make([]string, 3+g.rng.IntN(8))
	for i := range words {
		words[i] = g.words[script][g.zipf.Uint64()]
	}
	if g.rng.IntN(20) == 0 {
		words[g.rng.IntN(len(words))] = commonWord
	}
	return strings.Join(words, scripts[script].space)
}

// fill gives ann, bob and the readers a history in segments, in which rareWord occurs once.
func (s *store) fill(messages int, readers ...parley.Identity) {
	g, members := newGenerator(), []parley.UserID{s.bob.User}
	for _, r := range readers {
		members = append(members, r.User)
	}
	for n := range benchConversations {
		c, err := s.CreateGroup(s.t.Context(), s.ann, "group", members)
		s.check(err)
		s.say(c, messages/benchConversations, func(i int) string {
			if n == 0 && i == 0 {
				return rareWord
			}
			return g.text(n % len(scripts))
		})
	}
	s.check(s.Engine().Checkpoint(s.t.Context()))
	s.settle()
}

// settle waits until the store is idle, so that a search does not rest.
func (s *store) settle() {
	s.check(s.Engine().Settle(s.t.Context()))
	time.Sleep(busyFor)
}

func (s *store) list() {
	_, err := s.List(s.t.Context(), s.ann, nil, chat.ListUsual, false)
	s.check(err)
}

func (s *store) firstPage() {
	page, err := Messages(s.t.Context(), s.Service, Query{By: s.ann, Text: "cafe"})
	if err != nil || len(page.Hits) == 0 {
		s.t.Fatalf("%d hits: %v", len(page.Hits), err)
	}
}

// findRare searches to the end, so that the result does not depend on where the word is.
func (s *store) findRare() {
	if hits := s.hits(Query{By: s.ann, Text: "zwolfton"}); len(hits) != 1 {
		s.t.Fatalf("%d hits, want 1", len(hits))
	}
}

func (s *store) readHistory() {
	ids, err := s.Conversations(s.t.Context(), s.ann)
	s.check(err)
	for _, c := range ids {
		for want := (parley.SeqRange{From: 1, To: newest}); !want.Empty(); {
			page, err := s.History(s.t.Context(), s.ann, c, want, false)
			s.check(err)
			want = parley.SeqRange{From: page.Range.To + 1, To: page.Last}
		}
	}
}

// operations are what the benchmarks compare. Those that are whole read every message.
var operations = []struct {
	name  string
	run   func(*store)
	whole bool
}{
	{"list", (*store).list, false}, {"first-page", (*store).firstPage, false},
	{"history", (*store).readHistory, true}, {"rare-word", (*store).findRare, true},
}

func BenchmarkSearch(b *testing.B) {
	for _, messages := range []int{benchMessages, 10 * benchMessages} {
		b.Run(fmt.Sprint(messages), func(b *testing.B) {
			s := openStore(b, vfs.Default, b.TempDir(), engine.Options{})
			defer func() { s.check(s.Close()) }()
			s.fill(messages)
			for _, op := range operations {
				b.Run(op.name, func(b *testing.B) {
					b.ReportAllocs()
					for s := (&store{Service: s.Service, t: b, ann: s.ann}); b.Loop(); {
						op.run(s)
					}
					if op.whole {
						b.ReportMetric(float64(b.Elapsed())/float64(b.N*messages), "ns/message")
					}
				})
			}
		})
	}
}

// BenchmarkSendsDuringSearches alternates between rounds without searches, and rounds in which ten
// users search their whole history without pause.
func BenchmarkSendsDuringSearches(b *testing.B) {
	const rounds, searchers, senders = 10, 10, 8
	s := openStore(b, vfs.Default, b.TempDir(), engine.Options{})
	defer func() { s.check(s.Close()) }()
	var readers []parley.Identity
	for i := range searchers {
		readers = append(readers, s.user(fmt.Sprint("reader", i)))
	}
	s.fill(benchMessages, readers...)
	var writers []*sender
	for i := range senders {
		who := s.user(fmt.Sprint("sender", i))
		c, err := s.CreateGroup(b.Context(), who, "group", nil)
		s.check(err)
		draft := parley.Draft{Conversation: c, Stream: s.NewStream(), Kind: parley.KindText, Body: []byte("hello")}
		writers = append(writers, &sender{s, who, draft})
	}
	var quiet, searching []time.Duration // the p99 of each round
	var pages atomic.Int64
	for b.Loop() {
		for range rounds {
			quiet = append(quiet, sendRound(writers))
			ctx, stop := context.WithCancel(b.Context())
			var running sync.WaitGroup
			for _, who := range readers {
				running.Go(func() { pages.Add(s.searchUntil(ctx, who)) })
			}
			searching = append(searching, sendRound(writers))
			stop()
			running.Wait()
		}
	}
	without, with := quantile(quiet, 0.5), quantile(searching, 0.5)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(without.Microseconds()), "p99-µs-without")
	b.ReportMetric(float64(with.Microseconds()), "p99-µs-with")
	b.ReportMetric(float64(with)/float64(without), "p99-ratio")
	b.ReportMetric(float64(pages.Load())/float64(len(searching))/roundTime.Seconds(), "pages/s")
}

func (s *store) searchUntil(ctx context.Context, who parley.Identity) (pages int64) {
	for q := (Query{By: who, Text: "zwolfton"}); ; pages++ {
		page, err := Messages(ctx, s.Service, q)
		if err != nil {
			if ctx.Err() == nil {
				s.t.Error(err)
			}
			return pages
		}
		q.Cursor = page.Cursor
	}
}

type sender struct {
	store *store
	who   parley.Identity
	draft parley.Draft
}

const roundTime = 2 * time.Second

// sendRound has each sender send every 10 ms, and returns the p99 latency from the scheduled times.
func sendRound(senders []*sender) time.Duration {
	const every = 10 * time.Millisecond
	began, latencies := time.Now(), make([][]time.Duration, len(senders))
	var running sync.WaitGroup
	for i, w := range senders {
		running.Go(func() {
			for due := every * time.Duration(i) / time.Duration(len(senders)); due < roundTime; due += every {
				time.Sleep(due - time.Since(began))
				w.draft.Number++
				if _, err := w.store.Send(w.store.t.Context(), w.who, w.draft); err != nil {
					w.store.t.Error(err)
				}
				latencies[i] = append(latencies[i], time.Since(began)-due)
			}
		})
	}
	running.Wait()
	return quantile(slices.Concat(latencies...), 0.99)
}

func quantile(all []time.Duration, q float64) time.Duration {
	slices.Sort(all)
	return all[int(q*float64(len(all)))]
}
