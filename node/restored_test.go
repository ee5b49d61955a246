package node

import (
	"bytes"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

// What a user had deleted with him is deleted again in a restored store, also if by then he could
// not delete it any more himself.
func TestErasedAgainAfterTheDeleteWindow(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	begun := time.Now()
	open := func() *chat.Service {
		s, err := chat.Open(vfs.Default, dir, chat.Options{DeleteWindow: time.Hour, Engine: engine.Options{
			ScrubEvery: -1, Logger: slog.New(slog.DiscardHandler), Now: func() time.Time { return time.Now().Add(-48 * time.Hour) },
		}})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := open()
	ann, err := s.Login(ctx, parley.DefaultTenant, "ann", chat.Device{})
	must(err)
	bob, err := s.Login(ctx, parley.DefaultTenant, "bob", chat.Device{})
	must(err)
	room, err := s.CreateDirect(ctx, ann.Identity, bob.User)
	must(err)
	_, err = s.Send(ctx, bob.Identity, parley.Draft{Conversation: room, Stream: bob.Stream, Number: 1, Kind: parley.KindText, Body: []byte("secret")})
	must(err)
	must(s.Close())

	must(Restored{Logger: slog.New(slog.DiscardHandler)}.EraseAgain(dir, []parley.Erasure{{At: begun, User: bob.User, Messages: true}}, nil))
	s = open()
	page, err := s.History(ctx, ann.Identity, room, parley.SeqRange{From: 1, To: 9}, false)
	if err != nil || len(page.Items) != 1 || !page.Items[0].Message.Deleted {
		t.Errorf("Ann reads %+v, %v", page.Items, err)
	}
	must(s.Close())
}

// A picture that was sent behind the newest backup is there in the restored store.
func TestPictureComesWithTheLog(t *testing.T) {
	dir, to, place := t.TempDir(), t.TempDir(), object.NewMemory(time.Now)
	n := start(t, dir, nil)
	taken, err := snapshot.Take(t.Context(), dir, quiet())
	if err != nil {
		t.Fatal(err)
	}
	from := backup.Source{FS: vfs.Default, Folder: taken.Folder, Snapshot: taken.Snapshot, Data: dir}
	if _, err := backup.Create(t.Context(), place, from, backup.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := taken.Close(); err != nil {
		t.Fatal(err)
	}
	room, picture := sendPicture(t, n, n)
	rules := Restored{Logger: quiet()}
	if err := backup.SendLog(t.Context(), place, vfs.Default, dir, backup.LogOptions{Once: true, Files: rules.Files, Logger: quiet()}); err != nil {
		t.Fatal(err)
	}
	if _, err := backup.Restore(t.Context(), place, "", vfs.Default, to, backup.RestoreOptions{Rules: rules}); err != nil {
		t.Fatal(err)
	}
	n = start(t, to, nil)
	down := connect(t, n, "bob", wire.Binary).ask(&wire.Request{Download: &wire.Download{Conversation: room, Media: picture}})
	if down.Ticket == nil {
		t.Fatalf("download: %v", down)
	}
	if status, _, b := do(t, "GET", n.URL()+down.Ticket.Url, nil, ""); status != http.StatusOK || !bytes.Equal(b, fileOver()) {
		t.Errorf("fetched: %d with %d bytes", status, len(b))
	}
}
