package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// TestErasureIsProven has a message of last year, which lies in the archive, in a backup and in the log that was sent,
// deleted, and lets the times pass that each of them may take. Then it is nowhere.
func TestErasureIsProven(t *testing.T) {
	const secret = "nobody is to read this"
	dir, archive, place := filepath.Join(t.TempDir(), "data"), t.TempDir(), t.TempDir()
	store, err := object.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	var now atomic.Int64
	now.Store(time.Now().Add(-460 * 24 * time.Hour).UnixMicro())
	writer, room := parley.Identity{User: parley.UserID{1}}, parley.DirectConversation(0, parley.UserID{1}, parley.UserID{2})
	// live opens the store, does something, and lets days pass.
	live := func(days int, do func(s *chat.Service) error) {
		t.Helper()
		s, err := chat.Open(vfs.Default, dir, chat.Options{Engine: engine.Options{
			Partitions: 8, HeadSize: 1 << 20, ScrubEvery: -1, Archive: store, Now: func() time.Time { return time.UnixMicro(now.Load()) },
		}})
		if err != nil {
			t.Fatal(err)
		}
		err = do(s)
		for range days {
			now.Add((24 * time.Hour).Microseconds())
			err = errors.Join(err, s.Engine().Settle(t.Context()))
		}
		for tries := 0; tries < 1000 && err == nil && !s.Engine().Stats().EraseOldest.IsZero(); tries++ {
			time.Sleep(10 * time.Millisecond) // files of the log take as long to make as ever
			now.Add(time.Hour.Microseconds())
			err = s.Engine().Settle(t.Context())
		}
		if err = errors.Join(err, s.Close()); err != nil {
			t.Fatal(err)
		}
	}
	search := func() (string, int) {
		return output(t, "tier", "verify", "--deep", secret, "--data", dir, "--archive", archive, "--backups", place)
	}
	cli := func(args ...string) {
		t.Helper()
		if out, code := output(t, args...); code != 0 {
			t.Fatalf("%q: %d, %q", args, code, out)
		}
	}
	live(400, func(s *chat.Service) error {
		err := s.CreateDirects(t.Context(), 0, [2]parley.UserID{{1}, {2}})
		stream := s.NewStream()
		for n := range 2 * segment.PageMessages {
			body := strings.Repeat("words that are packed ", 3)
			if n == 7 {
				body += secret
			}
			_, failed := s.Send(t.Context(), writer, parley.Draft{Conversation: room, Stream: stream, Number: parley.Number(n + 1), Kind: parley.KindText, Body: []byte(body)})
			err = errors.Join(err, failed)
		}
		return err
	})
	cli("backup", "create", place, "--data", dir)
	cli("backup", "log", place, "--data", dir, "--once")
	if out, code := search(); code != 1 || !strings.Contains(out, "found     archive pages/") || !strings.Contains(out, room.String()+"/8") {
		t.Errorf("before it was deleted: %d, %s", code, out)
	}
	live(10, func(s *chat.Service) error { return s.Delete(t.Context(), writer, room, 8) })
	if out, code := search(); code != 1 || strings.Contains(out, "found     data") || !strings.Contains(out, "found     archive") {
		t.Errorf("after ten days: %d, %s", code, out)
	}
	live(40, func(*chat.Service) error { return nil })
	cli("backup", "create", place, "--data", dir)
	backups, err := object.Open(place)
	if err != nil {
		t.Fatal(err)
	}
	later := func() time.Time { return time.Now().Add(48 * time.Hour) }
	if _, err := backup.Prune(t.Context(), backups, backup.Keep{Last: 1}, backup.PruneOptions{Now: later}); err != nil {
		t.Fatal(err)
	}
	if out, code := search(); code != 0 || !strings.Contains(out, "gone") || strings.Contains(out, secret) {
		t.Errorf("at the end: %d, %s", code, out)
	}
}

// looked is a context that has something done when it is first asked whether it has ended.
type looked struct {
	context.Context
	do func()
}

func (l *looked) Err() error {
	if l.do != nil {
		l.do()
		l.do = nil
	}
	return l.Context.Err()
}

// A segment that a server is writing is searched when it is whole, for only then it can be unpacked.
func TestSearchBesideMerge(t *testing.T) {
	const secret = "nobody is to read this"
	dir := t.TempDir()
	path := filepath.Join(dir, segment.FileName(1, 1))
	w, err := segment.Create(vfs.Default, path, 1, 1, segment.WriterOptions{Compress: true})
	if err != nil {
		t.Fatal(err)
	}
	err = w.Run(segment.Run{Conversation: parley.ConversationID{1}, First: 1})
	for n := range 1000 {
		err = errors.Join(err, w.Add(segment.Message{Index: uint64(n + 1), Body: fmt.Appendf(nil, "%d: %s", n, secret)}))
	}
	_, failed := w.Finish()
	whole, unread := os.ReadFile(path)
	if err := errors.Join(err, failed, unread, os.WriteFile(path, whole[:4096], 0o600)); err != nil {
		t.Fatal(err)
	}
	x := search{out: io.Discard, text: "500: " + secret}
	if err := x.folder(&looked{t.Context(), func() { err = os.WriteFile(path, whole, 0o600) }}, dir); err != nil {
		t.Error(err)
	}
	if err != nil || x.found == 0 {
		t.Errorf("found %d times, %v", x.found, err)
	}
}
