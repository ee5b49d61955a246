package verify_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// timed is a store on a clock that a test moves.
type timed struct {
	t     *testing.T
	disk  *vfs.MemFS
	clock atomic.Int64
	s     *chat.Service
	users []chat.Login
	sent  map[parley.ConversationID]parley.Number

	archive func(name string) segment.Source // if it has one
}

func newTimed(t *testing.T, opts engine.Options) *timed {
	x := &timed{t: t, disk: vfs.NewCrashableMem(), sent: make(map[parley.ConversationID]parley.Number)}
	x.clock.Store(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro())
	opts.Partitions, opts.HeadSize, opts.Logger = 4, 192<<10, slog.New(slog.DiscardHandler)
	opts.Now = func() time.Time { return time.UnixMicro(x.clock.Add(1000)) }
	var err error
	x.s, err = chat.Open(x.disk, dir, chat.Options{Engine: opts})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := x.s.Close(); err != nil {
			t.Error(err)
		}
	})
	for i := range 3 {
		x.do(func() error {
			l, err := x.s.Login(t.Context(), parley.DefaultTenant, fmt.Sprint("user-", i), chat.Device{})
			x.users = append(x.users[:i], l)
			return err
		})
	}
	return x
}

func (x *timed) do(f func() error) {
	x.t.Helper()
	insist(x.t, f)
}

// say sends so many messages of the first two users in turn.
func (x *timed) say(c parley.ConversationID, n int) { x.tell(c, n, "x") }

func (x *timed) tell(c parley.ConversationID, n int, body string) {
	for range n {
		x.sent[c]++
		u, number := x.users[x.sent[c]%2], (x.sent[c]+1)/2
		x.do(func() error {
			_, err := x.s.Send(x.t.Context(), u.Identity, parley.Draft{Conversation: c, Stream: u.Stream, Number: number, Kind: parley.KindText, Body: []byte(body)})
			return err
		})
	}
}

func (x *timed) pass(d time.Duration) {
	x.clock.Add((d + time.Minute).Microseconds())
	x.do(func() error {
		_, err := x.s.Expire(x.t.Context(), 100, func([]parley.MediaID) {})
		return err
	})
}

func (x *timed) check(when string) *verify.Report {
	x.t.Helper()
	defer strict.Check(x.t)
	r, err := verify.Folder(x.disk.CrashClone(vfs.CrashCloneCfg{}), dir, x.archive)
	if err != nil || len(r.Flaws) > 0 {
		x.t.Errorf("%s: %v, %v", when, err, r.Flaws)
	}
	return r
}

// What has expired is counted again, in the log and in segments, and whatever of it is
// changed is named.
func TestExpired(t *testing.T) {
	x := newTimed(t, engine.Options{})
	ctx, ann, bob := t.Context(), x.users[0].Identity, x.users[1].Identity
	var group parley.ConversationID
	x.do(func() (err error) {
		group, err = x.s.CreateGroup(ctx, ann, "group", []parley.UserID{bob.User, x.users[2].User})
		return err
	})
	timer := func(d time.Duration) { x.do(func() error { return x.s.SetTimer(ctx, ann, group, d) }) }
	x.say(group, 4)
	timer(time.Hour)
	x.say(group, 70)
	x.do(func() error { return x.s.Edit(ctx, ann, group, 8, []byte("edited")) })
	x.do(func() error { return x.s.React(ctx, ann, group, 9, "👍") })
	x.do(func() error { return x.s.Delete(ctx, ann, group, 10) })
	x.do(func() error { return x.s.Delete(ctx, ann, group, 2) })
	timer(24 * time.Hour)
	x.say(group, 3)
	x.check("before anything has expired")
	x.pass(time.Hour)
	r := x.check("once an hour has passed")
	if conv := r.Model.Conversations[group]; conv == nil || !conv.IsGone(8) || !conv.IsGone(75) || conv.IsGone(5) || conv.IsGone(77) || conv.CountUnread(x.users[2].User) != 3+3 {
		t.Errorf("what has expired is another, and %d are unread", conv.CountUnread(x.users[2].User))
	}
	x.do(func() error { return x.s.Engine().Checkpoint(ctx) })
	x.check("in segments")
	folder := x.disk.CrashClone(vfs.CrashCloneCfg{})
	timer(0)
	x.say(group, 3)
	x.pass(24 * time.Hour)
	x.do(func() error { return x.s.Engine().Checkpoint(ctx) })
	if r := x.check("at the end"); r.Model.Conversations[group].CountUnread(x.users[2].User) != 3+3 {
		t.Errorf("%d are unread at the end", r.Model.Conversations[group].CountUnread(x.users[2].User))
	}

	row := func(id parley.ConversationID, change func(v []byte) []byte) func(fs vfs.FS) {
		return func(fs vfs.FS) {
			forge(t, fs, -1, func(k *segment.Key, v []byte) []byte {
				if k.Conversation == id {
					return change(v)
				}
				return v
			}, nil)
		}
	}
	block := [16]byte{}
	for _, c := range []struct {
		what   string
		damage func(fs vfs.FS)
		named  string
	}{
		{"a line of the agenda is gone", func(fs vfs.FS) { edit(t, fs, "d", func(_, _ []byte) ([]byte, bool) { return nil, true }) }, "the expiry index has 0"},
		{"a line of the agenda is short", func(fs vfs.FS) {
			catalogue(t, fs, func(db *pebble.DB) { _ = db.Set([]byte("dx"), nil, pebble.Sync) })
		}, "invalid expiry index entry"},
		{"a message expires no longer", row(companion('a', group, block), func(v []byte) []byte {
			which := binary.LittleEndian.Uint64(v[len(v)-8:])
			binary.LittleEndian.PutUint64(v[len(v)-8:], which&(which-1))
			return v
		}), "not scheduled to expire"},
		{"a message of no timer has expired", row(companion('a', group, block), func(v []byte) []byte { v[len(v)-8] |= 1 << 3; return v }), "expired"},
		{"the timer is another", row(group, func(v []byte) []byte { v[rowAt+71+2+4+14+10]++; return v }), "row has timer"},
		{"the terms begin later", row(group, func(v []byte) []byte {
			at := rowAt + 71 + 2 + 4 + 14
			binary.LittleEndian.PutUint32(v[at:], binary.LittleEndian.Uint32(v[at:])+1)
			return v
		}), "not scheduled to expire"},
	} {
		fs := folder.CrashClone(vfs.CrashCloneCfg{})
		c.damage(fs)
		if got := judge(fs); !strings.Contains(got, c.named) {
			t.Errorf("%s: want %q in:\n%.600s", c.what, c.named, got)
		}
	}
}

// Of a message that has expired no body is left on the disk when the time for that is over, and
// none in the archive when that of its objects is: neither the first one nor those of edits. What
// does not expire stays, beside it in the same segments.
func TestExpiredLeavesTheDisk(t *testing.T) {
	const (
		day    = 24 * time.Hour
		secret = "nobody is to read this"
	)
	store := object.NewMemory(time.Now)
	x := newTimed(t, engine.Options{
		Manual: true, ScrubEvery: -1, SealAfter: 10 * day, SealEvery: 5 * day, EraseWithin: 4 * day,
		Archive: store, ArchiveAfter: 20 * day, ArchiveKeep: 3 * day,
	})
	x.archive = func(name string) segment.Source { return archived{store, name} }
	ann, bob := x.users[0].Identity, x.users[1].Identity
	var stays, goes parley.ConversationID
	x.do(func() (err error) { stays, err = x.s.CreateDirect(t.Context(), ann, x.users[2].User); return err })
	x.do(func() (err error) { goes, err = x.s.CreateDirect(t.Context(), ann, bob.User); return err })
	x.do(func() error { return x.s.SetTimer(t.Context(), ann, goes, 40*day-time.Hour) })
	x.tell(goes, 2*segment.PageMessages, secret)
	for n := range 2 * segment.PageMessages {
		x.do(func() error {
			_, err := x.s.Send(t.Context(), ann, parley.Draft{
				Conversation: stays, Stream: x.users[0].Stream, Number: parley.Number(n + 1), Kind: parley.KindText, Body: []byte("stays"),
			})
			return err
		})
	}
	for n := range 2 * segment.PageMessages { // as many, so that edits are in the archive, too
		x.do(func() error { return x.s.Edit(t.Context(), bob, goes, 2, fmt.Appendf(nil, "%s: %d", secret, n)) })
	}
	live := func(days int) {
		t.Helper()
		for range 4 * days {
			x.pass(day/4 - time.Minute)
			x.do(func() error { return x.s.Engine().Settle(t.Context()) })
			for e := x.s.Engine(); e.Step(engine.PieceLog) || e.Step(engine.PieceApply) || e.Step(engine.PieceFlush); {
			}
		}
	}
	check := func(when string, here, away bool) {
		t.Helper()
		x.check(when)
		if got := x.foundHere(secret); (got != nil) != here {
			t.Errorf("%s, on the disk: %v", when, got[:min(len(got), 3)])
		}
		if got := foundIn(t, store, secret); (got != nil) != away {
			t.Errorf("%s, in the archive: %v", when, got[:min(len(got), 3)])
		}
	}
	live(39)
	check("before it has expired", true, true)
	live(1 + 4)
	check("when it is to have left the disk", false, true)
	live(3)
	check("when it is to have left the archive", false, false)
	if len(foundIn(t, store, "stays")) == 0 {
		t.Error("what does not expire is gone from the archive")
	}
	if page, err := x.s.History(t.Context(), ann, stays, parley.SeqRange{From: 1, To: 9}, false); err != nil || len(page.Items) != 9 || string(page.Items[8].Message.Body) != "stays" {
		t.Errorf("what does not expire: %+v, %v", page.Items, err)
	}
}

// foundHere is where the store has a text on its disk.
func (x *timed) foundHere(text string) []verify.Found {
	x.t.Helper()
	s := verify.Search{Text: []byte(text)}
	for _, folder := range []string{"wal", "segments", "rest", "pages", "catalogue"} {
		for _, path := range files(x.t, x.disk, folder, "") {
			b := read(x.t, x.disk, path)
			if err := s.File(x.t.Context(), path, inMemory(b), int64(len(b))); err != nil {
				x.t.Fatal(err)
			}
		}
	}
	return s.Found
}

// foundIn is where a store of objects has a text.
func foundIn(t *testing.T, store object.Store, text string) []verify.Found {
	t.Helper()
	s := verify.Search{Text: []byte(text)}
	for info, err := range store.List(t.Context(), "") {
		if err == nil {
			err = s.File(t.Context(), info.Name, archived{store, info.Name}, info.Size)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return s.Found
}

type inMemory []byte

// ReadAt implements segment.Source.
func (m inMemory) ReadAt(_ context.Context, b []byte, off int64) error {
	copy(b, m[off:])
	return nil
}
