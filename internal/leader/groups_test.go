package leader

import (
	"bytes"
	"crypto/sha256"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestHandshakeFilesAreKeptWithTheirHandshake(t *testing.T) {
	a, device := openAlbum(t, "bob"), parley.DeviceID{1}
	ann := a.connect("ann", device)
	room := a.direct(ann, "bob")
	must := func(q *wire.Request) *wire.ServerMessage {
		t.Helper()
		m := a.ask(ann, q)
		if m.Error != nil {
			t.Fatal(m)
		}
		return m
	}
	must(&wire.Request{PublishKeys: &wire.PublishKeys{Serial: 1, LastResort: mlstest.NewDevice("ann", device, 0).KeyPackage(time.Now())}})
	must(&wire.Request{Describe: &wire.Describe{Conversation: room, Encrypt: true}})
	file := func() *wire.Part {
		sum := sha256.Sum256(photo)
		ticket := must(&wire.Request{
			Upload: &wire.Upload{Conversation: room, Size: uint64(len(photo)), Type: "application/octet-stream", Sha256: sum[:]},
		}).Ticket
		a.files.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("PUT", ticket.Url, bytes.NewReader(photo)))
		return &wire.Part{Media: ticket.Media}
	}
	wantFiles := func(want int) {
		t.Helper()
		if n := a.files.Stats().Files; int(n) != want {
			t.Fatalf("%d files, want %d", n, want)
		}
	}
	h := &wire.Handshake{
		Type:      wire.HandshakeType_HANDSHAKE_CREATE,
		Version:   1,
		Group:     slices.Concat(room, room),
		Tree:      file(),
		GroupInfo: []byte("info"),
	}
	commit := &wire.Request{Commit: &wire.Commit{Conversation: room, Handshake: h}}
	must(commit)

	// This one claims its commit, and then fails on its tree.
	inline := &wire.Part{Data: []byte("inline")}
	h.Type, h.Version, h.Epoch, h.Commit, h.Tree = wire.HandshakeType_HANDSHAKE_COMMIT, 2, 1, file(), &wire.Part{Media: room}
	wantError(t, a.ask(ann, commit), parley.NoMedia)
	refused := h.Commit
	h.Commit, h.Tree = inline, inline
	a.router.groups.LimitCommits(chat.HandshakesKept, time.Hour)
	for range chat.HandshakesKept - 1 {
		must(commit)
		h.Version, h.Epoch = h.Version+1, h.Epoch+1
	}
	wantError(t, a.download(ann, room, refused.Media), parley.NoMedia)
	wantFiles(2)
	a.sweepAfter(49 * time.Hour)
	wantFiles(1)

	must(commit)
	testenv.Eventually(t, "the release that follows the reply", func() bool { return a.files.Stats().Files == 0 })
	wantError(t, a.ask(ann, commit), parley.Overloaded)
}
