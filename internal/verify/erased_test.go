package verify_test

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
)

// segmentsWith counts the segments that have some bytes.
func segmentsWith(t *testing.T, fs vfs.FS, part string) (n int) {
	t.Helper()
	for _, folder := range []string{"segments", "rest", "pages"} {
		for _, path := range files(t, fs, folder, "") {
			f, err := fs.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			b, err := io.ReadAll(f)
			if err != nil {
				t.Fatal(err)
			}
			_ = f.Close()
			if bytes.Contains(b, []byte(part)) {
				n++
			}
		}
	}
	return n
}

// A message that was deleted for everyone loses all bodies that it had, and what it named;
// its neighbours keep theirs. Everybody sees the same before and after, a folder is sound,
// and who sends it again gets its receipt.
func TestErasedMessage(t *testing.T) {
	disk, clock := vfs.NewCrashableMem(), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	s, err := chat.Open(disk, dir, chat.Options{Engine: engine.Options{
		Partitions: 4, HeadSize: 192 << 10, Manual: true, MergeRaw: true, ScrubEvery: -1, Now: func() time.Time { return clock }, Logger: slog.New(slog.DiscardHandler),
	}})
	if err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	ann, err := s.Login(ctx, parley.DefaultTenant, "ann", chat.Device{})
	if err != nil {
		t.Fatal(err)
	}
	bob, err := s.Login(ctx, parley.DefaultTenant, "bob", chat.Device{})
	if err != nil {
		t.Fatal(err)
	}
	c, err := s.CreateDirect(ctx, ann.Identity, bob.User)
	if err != nil {
		t.Fatal(err)
	}
	draft := func(n parley.Number) parley.Draft {
		d := parley.Draft{Conversation: c, Stream: ann.Stream, Number: n, Kind: parley.KindText, Body: fmt.Appendf(nil, "secret %d", n)}
		d.Mentions = []parley.UserID{bob.User}
		return d
	}
	for n := range parley.Number(9) {
		insist(t, func() error { _, err := s.Send(ctx, ann.Identity, draft(n+1)); return err })
		for i := range 3 {
			insist(t, func() error {
				return s.Edit(ctx, ann.Identity, c, parley.Seq(n+1), fmt.Appendf(nil, "secret %d, edit %d", n+1, i))
			})
		}
	}
	insist(t, func() error { return s.Engine().Settle(ctx) })
	for _, seq := range []parley.Seq{2, 3, 9} {
		insist(t, func() error { return s.Delete(ctx, ann.Identity, c, seq) })
	}
	look := func() string {
		t.Helper()
		page, err := s.History(ctx, bob.Identity, c, parley.SeqRange{From: 1, To: 9}, false)
		if err != nil {
			t.Fatal(err)
		}
		st, err := s.State(ctx, bob.Identity, c)
		if err != nil {
			t.Fatal(err)
		}
		out := fmt.Sprint(st.Unread(), " ")
		for _, item := range page.Items {
			out += fmt.Sprintf("%+v ", item.Message)
		}
		for _, seq := range []parley.Seq{1, 4} {
			_, edits, err := s.Edits(ctx, bob.Identity, c, seq)
			out += fmt.Sprint(edits, err, " ")
		}
		r, err := verify.Folder(disk.CrashClone(vfs.CrashCloneCfg{}), dir, nil)
		if err != nil || len(r.Flaws) > 0 {
			t.Errorf("%v, %v", err, r.Flaws)
		}
		return out
	}
	before := look()
	if segmentsWith(t, disk, "secret 3") == 0 {
		t.Error("nothing is to be erased")
	}
	for range 2 {
		clock = clock.Add(4 * 24 * time.Hour)
		insist(t, func() error { return s.Engine().Settle(ctx) })
	}
	if after := look(); after != before {
		t.Errorf("bob sees %s\nand saw %s", after, before)
	}
	for _, n := range []int{2, 3, 9} {
		if segmentsWith(t, disk, fmt.Sprint("secret ", n)) > 0 {
			t.Errorf("message %d is deleted, and on the disk", n)
		}
	}
	for n := range parley.Number(9) { // the newest is known by its sum, the others are read
		if r, err := s.Send(ctx, ann.Identity, draft(n+1)); err != nil || r.Seq != parley.Seq(n+1) {
			t.Errorf("message %d sent again: %+v, %v", n+1, r, err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
