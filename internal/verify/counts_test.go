package verify_test

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
)

// TestCounts has people talk in many conversations, change what was said, read some of it,
// and lose their server's power, PARLEY_CRASHES times in PARLEY_MESSAGES messages. Lists,
// unread counts and badges must be what a recount of the folder gives.
func TestCounts(t *testing.T) {
	messages, crashes := setting(t, "PARLEY_MESSAGES", 12_000), setting(t, "PARLEY_CRASHES", 5)
	x := newTown(t, max(messages/100, 800))
	for n := 1; n <= crashes; n++ {
		x.live(messages/crashes*n, uint64(n))
		if n%max(crashes/5, 1) == 0 {
			x.judge()
		} else {
			x.open()
		}
	}
	if x.changes.Load() < int64(messages/5) || x.lines == 0 {
		t.Errorf("%d changes of messages, %d lines compared", x.changes.Load(), x.lines)
	}
	if b, err := x.s.Engine().Summary(insider(0)); b == nil {
		t.Errorf("no badge was remembered: %v", err)
	}
	t.Logf("%d messages in %d conversations, %d edits, deletions and reactions, %d marks, %d power cuts: %d lines of lists are as counted again",
		x.sent.Load(), len(x.rooms), x.changes.Load(), x.marks.Load(), crashes, x.lines)
}

func setting(t *testing.T, name string, usual int) int {
	value := os.Getenv(name)
	if value == "" {
		return usual
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < 1 {
		t.Fatalf("%s=%q", name, value)
	}
	return n
}

// town is a store in which a few people know everybody.
type town struct {
	t     *testing.T
	fs    *vfs.MemFS
	s     *chat.Service
	now   atomic.Int64 // microseconds since 1970: time goes fast here
	rooms []townRoom

	outboxes             atomic.Int64
	sent, changes, marks atomic.Int64
	lines                int // that were compared
}

type townRoom struct {
	id      parley.ConversationID
	members []parley.UserID // of whom the first three write
	streams [3]parley.StreamID
	numbers [3]parley.Number
	said    [3]parley.Seq // the newest of each
}

// insiders are in every conversation but the direct ones, which the first has.
const insiders = 4

func insider(n int) parley.UserID { return parley.UserID{1, byte(n)} }

func (x *town) open() {
	x.t.Helper()
	s, err := chat.Open(x.fs, dir, chat.Options{FanoutMax: 20, Engine: engine.Options{
		Partitions: 16, HeadSize: 256 << 10, RowMemory: 8 << 20, Logger: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return time.UnixMicro(x.now.Load()) },
	}})
	if err != nil {
		x.t.Fatal(err)
	}
	x.s = s
}

func newTown(t *testing.T, rooms int) *town {
	x := &town{t: t, fs: vfs.NewCrashableMem(), rooms: make([]townRoom, rooms)}
	x.now.Store(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro())
	x.open()
	t.Cleanup(func() { _ = x.s.Close() })
	for i := range x.rooms {
		insist(t, func() error { return x.found(t.Context(), i) })
	}
	return x
}

// found makes a conversation: of ten one is a channel, one a large group and two are small
// ones.
func (x *town) found(ctx context.Context, i int) (err error) {
	r := &x.rooms[i]
	r.members = r.members[:0]
	for n := range insiders {
		r.members = append(r.members, insider(n))
	}
	by := parley.Identity{User: insider(0)}
	switch i % 10 {
	case 0:
		if r.id, err = x.s.CreateChannel(ctx, by, "channel"); err == nil {
			err = x.s.Add(ctx, by, r.id, r.members[1:]...)
		}
		r.members = r.members[:1] // nobody else may write
	case 1, 2, 3:
		for n := range 30 * (i % 10 / 3) {
			r.members = append(r.members, parley.UserID{2, byte(n)})
		}
		r.id, err = x.s.CreateGroup(ctx, by, "group", r.members[1:])
	default:
		r.members = []parley.UserID{insider(0), {3, byte(i), byte(i >> 8), byte(i >> 16)}}
		r.id, err = x.s.CreateDirect(ctx, by, r.members[1])
	}
	return err
}

// live has people talk until so many messages were sent, and cuts the power while they do.
func (x *town) live(until int, seed uint64) {
	const talkers = 8
	var over atomic.Bool
	var talking sync.WaitGroup
	enough := make(chan struct{})
	var once sync.Once
	for w := range talkers {
		rng := rand.New(rand.NewPCG(seed, uint64(w)))
		talking.Go(func() {
			for !over.Load() {
				if err := x.talk(rng, w, talkers); err != nil {
					x.t.Error(err)
					once.Do(func() { close(enough) })
					return
				}
				if x.sent.Load() >= int64(until) {
					once.Do(func() { close(enough) })
				}
			}
		})
	}
	<-enough
	left := x.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: int(seed*37) % 100, RNG: rand.New(rand.NewPCG(seed, 99))})
	over.Store(true)
	talking.Wait()
	if err := x.s.Close(); err != nil {
		x.t.Error(err)
	}
	if x.fs = left; x.t.Failed() {
		x.t.FailNow()
	}
	for i := range x.rooms { // whoever comes back has another outbox
		x.rooms[i].streams, x.rooms[i].numbers, x.rooms[i].said = [3]parley.StreamID{}, [3]parley.Number{}, [3]parley.Seq{}
	}
}

// talk sends some messages to conversations of which others keep away, and then changes and
// reads some.
func (x *town) talk(rng *rand.Rand, first, step int) error {
	const some = 50
	done := make(chan struct{}, 1)
	b := x.s.NewBatch(func(*chat.Batch) { done <- struct{}{} })
	born := x.now.Load() / 1e6
	var rooms [some]*townRoom
	var who [some]int
	for i := range rooms {
		r := &x.rooms[first+step*rng.IntN((len(x.rooms)-first+step-1)/step)]
		k := rng.IntN(min(3, len(r.members)))
		if r.streams[k] == 0 {
			r.streams[k], r.numbers[k] = parley.StreamID(born<<32|x.outboxes.Add(1)), 0
		}
		r.numbers[k]++
		rooms[i], who[i] = r, k
		d := parley.Draft{Conversation: r.id, Stream: r.streams[k], Number: r.numbers[k], Kind: parley.KindText, Body: []byte("something to say")}
		if rng.IntN(20) == 0 && len(r.members) > 3 {
			d.Mentions = []parley.UserID{insider(3)}
		}
		if rng.IntN(10) == 0 {
			d.Imported, d.Quiet, d.Metadata = time.Unix(-1, 0), rng.IntN(2) == 0, `{"source":"import"}`
		}
		if _, err := b.Send(parley.Identity{User: r.members[k]}, &d); err != nil {
			return err
		}
	}
	for err := b.Append(); err != nil; err = b.Append() {
		if !errors.Is(err, parley.Overloaded) {
			return err
		}
		time.Sleep(time.Millisecond)
	}
	<-done
	for i, r := range rooms {
		if o := b.Outcome(i); o.Code == parley.OK {
			r.said[who[i]] = o.Seq
			x.sent.Add(1)
		} else {
			r.streams[who[i]] = 0 // what was refused is given up
		}
	}
	x.now.Add(time.Minute.Microseconds())
	for i, r := range rooms {
		if err := x.change(rng, r, who[i]); err != nil {
			return err
		}
	}
	return nil
}

// change changes one of four messages, and has some of them read.
func (x *town) change(rng *rand.Rand, r *townRoom, k int) (err error) {
	ctx, by, seq := x.t.Context(), parley.Identity{User: r.members[k]}, r.said[k]
	if seq == 0 {
		return nil
	}
	count := &x.changes
	switch rng.IntN(40) {
	case 0, 1, 2:
		err = x.s.Edit(ctx, by, r.id, seq, []byte("something else to say"))
	case 3, 4:
		err = x.s.Delete(ctx, by, r.id, seq)
	case 5:
		err = x.s.DeleteAny(ctx, by.Tenant, r.id, seq)
	case 6, 7, 8, 9:
		err = x.s.React(ctx, parley.Identity{User: r.members[0]}, r.id, seq, []string{"👍", "🎉"}[rng.IntN(2)])
	case 10, 11:
		reader := r.members[rng.IntN(min(insiders, len(r.members)))]
		if r.id.IsChannel() {
			reader = insider(1 + rng.IntN(insiders-1))
		}
		read := seq - min(seq, parley.Seq(rng.IntN(5)))
		count, err = &x.marks, x.s.Acknowledge(ctx, parley.Identity{User: reader}, chat.Acknowledgement{Conversation: r.id, Watermarks: parley.Watermarks{Read: read}})
	default:
		return nil
	}
	switch code := parley.Code(0); {
	case err == nil:
		count.Add(1)
	case errors.Is(err, parley.TooLate), errors.As(err, &code) && code.Retry():
		return nil // it was deleted before, or the server has much to do
	}
	return err
}

// judge opens what the power cut left, and compares what the server shows with a recount. The
// server goes on then, with what it remembers.
func (x *town) judge() {
	x.t.Helper()
	defer strict.Check(x.t)
	r, err := verify.Folder(x.fs, dir, nil)
	if err != nil || len(r.Flaws) > 0 {
		x.t.Fatalf("%v, %q", err, r.Flaws)
	}
	x.open()
	// The hour is over, so that badges can be remembered.
	x.now.Add(time.Hour.Microseconds())
	insist(x.t, func() error {
		_, err := x.s.CreateDirect(x.t.Context(), parley.Identity{User: parley.UserID{4}}, parley.UserID{5, byte(x.outboxes.Add(1))})
		return err
	})
	for n := range insiders {
		if err := x.compare(r.Model, insider(n)); err != nil {
			x.t.Fatalf("insider %d after %d messages: %v", n, x.sent.Load(), err)
		}
	}
}

// compare goes through a user's list.
func (x *town) compare(m *verify.Model, u parley.UserID) error {
	ctx, by := x.t.Context(), parley.Identity{User: u}
	var due chat.Badge
	missing := make(map[parley.ConversationID]*verify.Conversation)
	for id, conv := range m.Conversations {
		if conv.Members[u] != nil || conv.Followers[u] != nil {
			missing[id] = conv
		}
	}
	last := time.UnixMicro(x.now.Load()).Add(time.Hour)
	for from, more := []byte(nil), true; more; more = from != nil {
		page, err := x.s.List(ctx, by, from, chat.ListMax, false)
		if err != nil {
			return err
		}
		from = page.Cursor
		for i := range page.Entries {
			e := &page.Entries[i]
			conv := missing[e.Conversation]
			if conv == nil {
				return strict.Errorf("%v is listed twice, or is not his", e.Conversation)
			}
			delete(missing, e.Conversation)
			unread, mentions := conv.CountUnread(u), len(conv.UnreadMentions(u))
			if e.Unread() != unread || e.Mentions != mentions || int(e.Last) != len(conv.Messages) || e.Active.After(last) || e.Preview.Seq != e.Last {
				return strict.Errorf("%v is listed behind %v as %+v, counted again: %d unread, %d mentions, %d messages", e.Conversation, last, e, unread, mentions, len(conv.Messages))
			}
			last = e.Active
			x.lines++
			due.Add(chat.Badge{Unread: unread, Mentions: mentions, Conversations: int(min(unread, 1))})
		}
	}
	if len(missing) > 0 {
		return strict.Errorf("%d conversations are not listed", len(missing))
	}
	sum, err := x.s.Badge(ctx, by)
	if err == nil && sum != due {
		err = strict.Errorf("the badge is %+v, counted again %+v", sum, due)
	}
	return err
}
