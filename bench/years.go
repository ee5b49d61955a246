package bench

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/tiering/object"
)

// YearsOptions describe a run of Years.
type YearsOptions struct {
	Messages      int
	Conversations int // one in ten has a message a month, the others far from the same number
	Years         int // of the store's time
	Reads         int // pages, of conversations and places drawn at random
	Ciphertext    float64
	Text          string // a file, of which each line is a message; empty: it is made up
	Seed          uint64

	Archive  object.Store // for what is older than a year
	Progress io.Writer    // may be nil

	// Keep is a new folder in which the store is left, with nothing moved yet and nothing read: for a server that is
	// to be measured while it does that.
	Keep string
}

// Check says what is wrong with the options.
func (o *YearsOptions) Check() error {
	if o.Conversations < 10 || o.Messages < 10*o.Conversations || o.Years < 2 || o.Years > 10 || o.Reads < 1 || o.Ciphertext < 0 || o.Ciphertext > 1 || o.Text != "" && o.Ciphertext > 0 || o.Archive == nil && o.Keep == "" {
		return fmt.Errorf("%w: requires an archive, --years between 2 and 10, at least 10 conversations with 10 messages each, positive --reads, and --ciphertext between 0 and 1 (0 with --text)", ErrOptions)
	}
	return nil
}

const (
	dayOfStore  = 24 * time.Hour
	monthDays   = 30 // so long a sender has the same stream
	deletedEach = 50 // one conversation of so many has messages that are gone
	timedEach   = 100
	timedDays   = 200 // in one conversation of timedEach messages disappear then
	scrollLong  = 10_000
	yearsPage   = 50
	openedEach  = 5 // one page of so many is read also in a conversation that was opened
)

// Years plays years of chat on a store with the rules in this process, and a clock of its own, with
// an archive for what is older than a year. Then it reads pages anywhere, forwards and backwards, holds
// each to what was sent, and measures how long they take by where they lie.
func Years(ctx context.Context, o YearsOptions) (*Report, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	var pool *bodies
	if o.Text == "" {
		pool = newBodies(o.Seed, 200_000, o.Ciphertext)
	} else if b, err := bodiesOf(o.Text); err == nil {
		pool = b
	} else {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "parley-bench-")
	if err != nil {
		return nil, err
	}
	y := &years{o: &o, dir: cmp.Or(o.Keep, filepath.Join(dir, "store")), bodies: pool, random: rand.New(rand.NewPCG(o.Seed, 9))}
	y.began = time.Now().Add(-time.Duration(o.Years) * 365 * dayOfStore).Truncate(dayOfStore).UnixMicro()
	y.now.Store(y.began)
	y.gone, y.hidden = make(map[message]bool), make(map[message]bool)
	r, err := measureRows(map[string]any{
		"messages": o.Messages, "conversations": o.Conversations, "years": o.Years, "reads": o.Reads, "ciphertext": o.Ciphertext, "seed": o.Seed,
		"text_bytes": math.Round(float64(len(pool.bytes)) / float64(len(pool.ends))), // of a message, on average
	}, func(r *Report) error { return y.run(ctx, r) })
	return r, errors.Join(err, os.RemoveAll(dir))
}

// years is one run.
type years struct {
	o      *YearsOptions
	dir    string
	bodies *bodies
	random *rand.Rand
	began  int64
	now    atomic.Int64 // of the store, in microseconds

	months  [][]uint32 // how many messages each conversation had at the end of each month
	expired []uint32   // up to which message those with a timer have nothing left, but for the first, which sets it
	gone    map[message]bool
	hidden  map[message]bool
}

func timed(c int) bool { return c%timedEach == timedEach/4 }

type message struct {
	conversation int
	seq          parley.Seq
}

func (y *years) open(blockCache int) (*chat.Service, error) {
	o := engine.Options{
		RowsMax: math.MaxInt32, BlockCache: blockCache, ScrubEvery: -1, Logger: slog.New(slog.DiscardHandler),
		Archive: y.o.Archive, ArchiveRate: 1 << 40, Now: func() time.Time { return time.UnixMicro(y.now.Load()) },
	}
	if y.o.Keep != "" {
		o.SealAfter = time.Duration(y.o.Years+1) * 365 * dayOfStore
		o.Archive = nil
	}
	return chat.Open(vfs.Default, y.dir, chat.Options{Engine: o})
}

func (y *years) run(ctx context.Context, r *Report) error {
	s, err := y.open(0)
	if err != nil {
		return err
	}
	began := time.Now()
	err = y.play(ctx, s)
	if err == nil {
		err = y.change(ctx, s)
	}
	if err == nil {
		err = settle(ctx, s.Engine())
	}
	if err != nil {
		return errors.Join(err, s.Close())
	}
	r.Metrics["played_s"] = time.Since(began).Seconds()
	r.Rows = tiersOf(s.Engine().Stats())
	if err := s.Close(); err != nil || y.o.Keep != "" {
		return err
	}
	if s, err = y.open(1); err != nil { // nothing stays in memory
		return err
	}
	if err := y.pages(ctx, s, r, false); err != nil {
		return errors.Join(err, s.Close())
	}
	if err := s.Close(); err != nil {
		return err
	}
	if s, err = y.open(0); err != nil {
		return err
	}
	err = y.pages(ctx, s, r, true)
	if err == nil {
		err = y.scroll(ctx, s, r)
	}
	return errors.Join(err, s.Close())
}

// tiersOf is a row for each place where messages lie.
func tiersOf(s engine.Stats) []Row {
	row := func(name string, segments int, messages uint64, size int64) Row {
		return Row{name, map[string]float64{
			"segments": float64(segments), "messages": float64(messages), "stored_bytes_per_msg": float64(size) / max(float64(messages), 1),
		}}
	}
	return []Row{
		row("segments", s.Segments, s.SegmentMessages, s.SegmentBytes),
		row("pages", s.Pages, s.PageMessages, s.PageBytes),
		row("archive", s.Archive.Segments, s.Archive.Messages, s.Archive.Bytes),
	}
}

// writer of a conversation, and its reader.
func (y *years) ends(c int) (writer, reader parley.UserID, id parley.ConversationID) {
	writer, reader = other(0, c), userOf(c)
	return writer, reader, parley.DirectConversation(parley.DefaultTenant, writer, reader)
}

// play sends the messages of all days, and has the store settle each week.
func (y *years) play(ctx context.Context, s *chat.Service) error {
	var pairs [][2]parley.UserID
	for c := range y.o.Conversations {
		writer, reader, _ := y.ends(c)
		pairs = append(pairs, [2]parley.UserID{writer, reader})
	}
	for some := range slices.Chunk(pairs, 10_000) {
		if err := insist(ctx, func() error { return s.CreateDirects(ctx, parley.DefaultTenant, some...) }); err != nil {
			return err
		}
	}
	counts := make([]uint32, y.o.Conversations)
	for c := range counts {
		if !timed(c) {
			continue
		}
		writer, _, id := y.ends(c)
		if err := insist(ctx, func() error { return s.SetTimer(ctx, parley.Identity{User: writer}, id, timedDays*dayOfStore) }); err != nil {
			return err
		}
		counts[c] = 1
	}
	days, quiet := y.o.Years*365, y.o.Conversations/10
	bar := newProgress(y.o.Progress, "days", days)
	defer bar.end()
	x := sender{s: s, bodies: y.bodies}
	for day := range days {
		if day%monthDays == 0 {
			y.months = append(y.months, slices.Clone(counts))
			x.born = y.now.Load()
		}
		write := func(c int) error {
			counts[c]++
			writer, _, id := y.ends(c)
			x.by = writer
			return x.add(ctx, id, uint32(c), parley.Number(counts[c]-y.months[len(y.months)-1][c]))
		}
		for c := day % monthDays; c < quiet; c += monthDays {
			if err := write(c); err != nil {
				return err
			}
		}
		for range y.o.Messages / days {
			if err := write(quiet + int(float64(y.o.Conversations-quiet)*math.Pow(y.random.Float64(), 3))); err != nil {
				return err
			}
		}
		if err := x.flush(ctx); err != nil {
			return err
		}
		if day == days-timedDays {
			y.expired = slices.Clone(counts)
		}
		y.now.Add(dayOfStore.Microseconds())
		if day%7 == 6 {
			if err := errors.Join(expire(ctx, s), settle(ctx, s.Engine())); err != nil {
				return err
			}
		}
		bar.set(day + 1)
	}
	y.months = append(y.months, counts)
	y.now.Add(time.Hour.Microseconds())
	return expire(ctx, s)
}

// expire takes away all whose time is over.
func expire(ctx context.Context, s *chat.Service) error {
	for more := true; more; {
		err := insist(ctx, func() error {
			n, err := s.Expire(ctx, 10_000, func([]parley.MediaID) {})
			more = n > 0
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (y *years) last(c int) parley.Seq { return parley.Seq(y.months[len(y.months)-1][c]) }

// change has some messages deleted for everyone, and some by their reader for himself.
func (y *years) change(ctx context.Context, s *chat.Service) error {
	for c := 0; c < y.o.Conversations; c += deletedEach {
		if y.last(c) == 0 {
			continue
		}
		writer, reader, id := y.ends(c)
		one := 1 + parley.Seq(y.random.Uint64N(uint64(y.last(c))))
		if err := s.Delete(ctx, parley.Identity{User: writer}, id, one); err != nil {
			return err
		}
		y.gone[message{c, one}] = true
		to := min(one+5, y.last(c))
		if err := s.Acknowledge(ctx, parley.Identity{User: reader}, chat.Acknowledgement{Conversation: id, Watermarks: parley.Watermarks{Delivered: to, Read: to}}); err != nil {
			return err
		}
		if err := s.Hide(ctx, parley.Identity{User: reader}, id, parley.SeqRange{From: one + 1, To: to}); one < to && err != nil {
			return err
		}
		for seq := one + 1; seq <= to; seq++ {
			y.hidden[message{c, seq}] = true
		}
	}
	return nil
}

// pages reads some of any conversation, from anywhere. Nothing that was read stays in memory, unless they are opened:
// as clients do it, who ask for the newest page first. Then the server keeps what it does.
func (y *years) pages(ctx context.Context, s *chat.Service, r *Report, opened bool) error {
	name, reads := "page", y.o.Reads
	if opened {
		name, reads = "old_page", max(reads/openedEach, 1)
	}
	bar := newProgress(y.o.Progress, strings.ReplaceAll(name, "_", " ")+"s", reads)
	defer bar.end()
	took := make([]*hdrhistogram.Histogram, len(r.Rows))
	ranges, pages := make([]uint64, len(r.Rows)), make([]uint64, len(r.Rows))
	most := uint64(0)
	for i := range took {
		took[i] = newHistogram()
	}
	for n := range reads {
		backward := n%2 == 1
		c, want := y.draw(backward)
		if opened {
			if _, err := y.read(ctx, s, c, parley.SeqRange{From: max(y.last(c), yearsPage) - yearsPage + 1, To: y.last(c)}, true); err != nil {
				return err
			}
		}
		before, began := s.Engine().Stats().Archive.Reads, time.Now()
		page, err := y.read(ctx, s, c, want, backward)
		if err != nil {
			return err
		}
		passed, asked := time.Since(began), s.Engine().Stats().Archive.Reads-before
		if wrong := y.judge(c, want, &page); wrong != "" {
			r.Violations = append(r.Violations, wrong)
		}
		tier := y.tier(c, want.To)
		if asked > 0 {
			tier = 2
		}
		recordLatency(took[tier], passed)
		ranges[tier] += asked
		pages[tier]++
		most = max(most, asked)
		bar.set(n + 1)
	}
	for i := range took {
		addPercentiles(r.Rows[i].Metrics, name, took[i])
	}
	if !opened {
		r.Rows[2].Metrics["ranges_per_page"], r.Rows[2].Metrics["ranges_most"] = float64(ranges[2])/max(float64(pages[2]), 1), float64(most)
	}
	return nil
}

// draw is a conversation, and the page that begins, or backwards ends, with one of its messages.
func (y *years) draw(backward bool) (c int, want parley.SeqRange) {
	for c = y.random.IntN(y.o.Conversations); y.last(c) == 0; {
		c = y.random.IntN(y.o.Conversations)
	}
	at := 1 + parley.Seq(y.random.Uint64N(uint64(y.last(c))))
	if backward {
		return c, parley.SeqRange{From: max(at, yearsPage) - yearsPage + 1, To: at}
	}
	return c, parley.SeqRange{From: at, To: at + yearsPage - 1}
}

// tier is where a message should lie, as far as its age tells: 0 or 1.
func (y *years) tier(c int, seq parley.Seq) int {
	month := sort.Search(len(y.months), func(m int) bool { return parley.Seq(y.months[m][c]) >= seq }) - 1
	if month >= y.o.Years*365/monthDays-2 {
		return 0
	}
	return 1
}

func (y *years) read(ctx context.Context, s *chat.Service, c int, want parley.SeqRange, backward bool) (chat.Page, error) {
	_, reader, id := y.ends(c)
	return s.History(ctx, parley.Identity{User: reader}, id, want, backward)
}

// judge holds a page to what was sent.
func (y *years) judge(c int, want parley.SeqRange, page *chat.Page) string {
	want.To = min(want.To, y.last(c))
	due := want.From
	for i := range page.Items {
		it := &page.Items[i]
		if it.Withheld != 0 {
			for seq := it.Range.From; seq <= it.Range.To; seq++ {
				if seq != due || it.Withheld != y.withheld(c, seq) {
					return fmt.Sprintf("conversation %d: message %d is withheld with reason %d, expected message %d", c, seq, it.Withheld, due)
				}
				due++
			}
			continue
		}
		if wrong := y.judgeMessage(c, due, &it.Message); wrong != "" {
			return fmt.Sprintf("conversation %d: message %d (expected %d) %s", c, it.Message.Seq, due, wrong)
		}
		due++
	}
	if page.Range != want || due != want.To+1 {
		return fmt.Sprintf("conversation %d: requested range %v, got %v ending before %d", c, want, page.Range, due)
	}
	return ""
}

// withheld is why a message is not to be shown, 0 if it is.
func (y *years) withheld(c int, seq parley.Seq) chat.Withheld {
	switch {
	case timed(c) && seq > 1 && uint32(seq) <= y.expired[c]:
		return chat.Expired
	case y.hidden[message{c, seq}]:
		return chat.Hidden
	}
	return 0
}

func (y *years) judgeMessage(c int, due parley.Seq, m *parley.Message) string {
	if timed(c) && due == 1 && m.Seq == 1 && m.Kind == parley.KindSystem {
		return ""
	}
	month := sort.Search(len(y.months), func(m int) bool { return parley.Seq(y.months[m][c]) >= due }) - 1
	number := parley.Number(due) - parley.Number(y.months[month][c])
	body, kind := y.bodies.of(uint32(c), 0, m.Stream, uint32(m.Number))
	deleted := y.gone[message{c, due}]
	if deleted {
		body = nil
	}
	switch {
	case m.Seq != due || y.withheld(c, due) != 0:
		return "should not be in the page"
	case m.Number != number || m.Stream != y.stream(month):
		return fmt.Sprintf("is number %d of %x, not %d", m.Number, m.Stream, number)
	case m.Deleted != deleted || m.Kind != kind || !bytes.Equal(m.Body, body):
		return "differs from what was sent"
	}
	return ""
}

func (y *years) stream(month int) parley.StreamID {
	x := sender{born: y.began + int64(month)*monthDays*dayOfStore.Microseconds()}
	return x.stream()
}

// scroll reads the busiest conversation from the end of its first year backwards, as a
// thumb does.
func (y *years) scroll(ctx context.Context, s *chat.Service, r *Report) error {
	c := y.o.Conversations / 10
	to := parley.Seq(y.months[365/monthDays][c])
	read, began, asked := 0, time.Time{}, s.Engine().Stats().Archive.Reads
	for ; to > yearsPage && read < scrollLong; to -= yearsPage {
		want := parley.SeqRange{From: to - yearsPage + 1, To: to}
		page, err := y.read(ctx, s, c, want, true)
		if err != nil {
			return err
		}
		if began.IsZero() {
			began = time.Now()
			continue
		}
		if wrong := y.judge(c, want, &page); wrong != "" {
			r.Violations = append(r.Violations, wrong)
		}
		read += yearsPage
	}
	r.Rows = append(r.Rows, Row{"scrolled in it", map[string]float64{
		"messages": float64(read), "read_msgs_per_s": float64(read) / time.Since(began).Seconds(),
		"ranges_per_page": float64(s.Engine().Stats().Archive.Reads-asked) / float64(read/yearsPage+1),
	}})
	return nil
}
