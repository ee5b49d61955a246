package leader

import (
	"bytes"
	"crypto/sha256"
	"io"
	"log/slog"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/attach"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

var photo = []byte("\x89PNG\r\n\x1a\n and so on")

// album is a house whose server keeps files. Its time, for files, is the test's.
type album struct {
	*house
	files *media.Folder
	now   atomic.Int64
}

func openAlbum(t *testing.T, names ...string) *album {
	t.Helper()
	a := &album{}
	a.now.Store(time.Now().Unix())
	a.files = media.New(vfs.NewMem(), "data/media", media.Options{
		Now: func() time.Time { return time.Unix(a.now.Load(), 0) }, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
	if err := a.files.Open(); err != nil {
		t.Fatal(err)
	}
	a.house = open(t, Options{Media: a.files}, chat.Options{}, names...)
	return a
}

// upload has a user put the photo, and returns its id.
func (a *album) upload(user int, room []byte) []byte {
	a.t.Helper()
	sum := sha256.Sum256(photo)
	m := a.ask(user, &wire.Request{Upload: &wire.Upload{Conversation: room, Size: uint64(len(photo)), Type: "image/png", Sha256: sum[:]}})
	if m.Ticket == nil {
		a.t.Fatalf("upload: %v", m)
	}
	w := httptest.NewRecorder()
	a.files.ServeHTTP(w, httptest.NewRequest("PUT", m.Ticket.Url, bytes.NewReader(photo)))
	if w.Code != 201 {
		a.t.Fatalf("put: %d %s", w.Code, w.Body)
	}
	return m.Ticket.Media
}

func (a *album) picture(user int, room []byte, number uint32, files ...[]byte) *wire.Request {
	return &wire.Request{Send: &wire.Send{
		Conversation: room, Stream: uint64(a.streams[user]), Number: number, Kind: wire.Kind_KIND_IMAGE, Data: []byte("{}"), Media: files,
	}}
}

func (a *album) download(user int, room, file []byte) *wire.ServerMessage {
	a.t.Helper()
	return a.ask(user, &wire.Request{Download: &wire.Download{Conversation: room, Media: file}})
}

func (a *album) sweepAfter(d time.Duration) {
	a.t.Helper()
	a.now.Add(int64(d / time.Second))
	if err := a.files.Sweep(a.t.Context(), a.router.files.Referenced); err != nil {
		a.t.Fatal(err)
	}
}

func TestFilesAreForReaders(t *testing.T) {
	strict.Test(t)
	a := openAlbum(t, "ann", "bob", "eve", "cem")
	group := a.ask(0, &wire.Request{Create: &wire.Create{Title: "lake", Members: []string{"bob"}}}).State.Conversation
	other := a.direct(0, "bob")
	file := a.upload(0, group)
	wantError(t, a.download(1, group, file), parley.NoMedia) // no message shows it
	wantError(t, a.ask(0, a.picture(0, other, 1, file)), parley.NoMedia)
	wantError(t, a.ask(2, a.picture(2, group, 1, file)), parley.NotMember)
	sent := a.ask(0, a.picture(0, group, 1, file))
	if sent.Sent == nil {
		t.Fatalf("send: %v", sent)
	}
	for user := range 2 {
		if m := a.download(user, group, file); m.Ticket == nil || !bytes.Equal(m.Ticket.Media, file) {
			t.Fatalf("download: %v", m)
		}
	}
	a.ask(0, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: group, Add: []string{"cem"}}})
	wantError(t, a.download(3, group, file), parley.NoMedia) // he came too late for it
	wantError(t, a.download(2, group, file), parley.NotMember)
	wantError(t, a.download(0, other, file), parley.NoMedia)
	wantError(t, a.download(0, group, make([]byte, 16)), parley.NoMedia)
	wantError(t, a.download(0, group, nil), parley.BadRequest)
	wantError(t, a.ask(2, &wire.Request{Upload: &wire.Upload{Conversation: group, Size: 1, Type: "a/b", Sha256: make([]byte, 32)}}), parley.NotMember)
	wantError(t, a.ask(0, &wire.Request{Upload: &wire.Upload{Conversation: group, Size: 1, Type: "a/b", Sha256: make([]byte, 31)}}), parley.BadRequest)

	a.ask(0, &wire.Request{Delete: &wire.Delete{Conversation: group, ForEveryone: true, Ranges: []*wire.SeqRange{{From: sent.Sent.Seq, To: sent.Sent.Seq}}}})
	wantError(t, a.download(1, group, file), parley.NoMedia)
	a.sweepAfter(49 * time.Hour)
	if n := a.files.Stats().Files; n != 0 {
		t.Errorf("%d files are left of a deleted message", n)
	}
}

// Sends that come with one that names a file stay in their order, also where it is refused.
func TestSendsBehindFiles(t *testing.T) {
	a := openAlbum(t, "ann", "bob")
	room := a.direct(0, "bob")
	file := a.upload(0, room)
	const count = 40
	var requests []*wire.Request
	for n := range uint32(count) {
		q := a.text(0, room, n+1, "hello")
		if n%7 == 3 {
			q = a.picture(0, room, n+1, file)
		}
		q.Id = 1000 + n
		requests = append(requests, q)
	}
	a.router.Submit(1, a.users[0], requests[:5])
	a.router.Submit(1, a.users[0], requests[5:])
	answers := func(from, to uint32) map[uint32]*wire.ServerMessage {
		got := map[uint32]*wire.ServerMessage{}
		a.sockets.await(t, 1, func(told []*wire.ServerMessage) bool {
			for _, m := range told {
				if m.ReplyTo >= from && m.ReplyTo < to {
					got[m.ReplyTo] = m
				}
			}
			return len(got) == int(to-from)
		})
		return got
	}
	for id, m := range answers(1000, 1000+count) {
		if m.Sent == nil || m.Sent.Seq != uint64(id-999) {
			t.Fatalf("send %d: %v", id-999, m)
		}
	}
	refused, behind := a.picture(0, room, count+1, make([]byte, 16)), a.text(0, room, count+2, "behind")
	refused.Id, behind.Id = 2000, 2001
	a.router.Submit(1, a.users[0], []*wire.Request{refused, behind})
	got := answers(2000, 2002)
	wantError(t, got[2000], parley.NoMedia)
	wantError(t, got[2001], parley.RetryInOrder)
	eventually(t, "the queue to end", func() bool { return a.router.sends.Stats().Held == 0 }) // that follows the replies
}

// busyFiles has somebody send the next picture whenever one is claimed.
type busyFiles struct {
	attach.Store
	next func(c media.Claim)
}

func (f *busyFiles) Claim(_ parley.MediaID, c media.Claim) error {
	f.next(c)
	return nil
}

// Who sends one file after the other does not keep a worker from others.
func TestFilesLeaveWorkersToOthers(t *testing.T) {
	var done atomic.Bool
	defer done.Store(true)
	files := &busyFiles{}
	h := open(t, Options{Media: files, Workers: 1}, chat.Options{}, "ann", "bob")
	a := &album{house: h}
	room := h.direct(0, "bob")
	send := func(number uint32) {
		h.router.Submit(1, h.users[0], []*wire.Request{a.picture(0, room, number, make([]byte, 16))})
	}
	files.next = func(c media.Claim) {
		if !done.Load() {
			send(uint32(c.Number) + 1)
		}
	}
	send(1)
	h.state(1, room)
}

// A file is claimed, and then the process ends before the message is stored; or after. Only
// the log says which.
func TestSweepAsksTheLog(t *testing.T) {
	a := openAlbum(t, "ann", "bob")
	room := a.direct(0, "bob")
	lost, kept := a.upload(0, room), a.upload(0, room)
	if err := a.router.Claim(t.Context(), a.users[0], &parley.Draft{
		Conversation: parley.ConversationID(room), Stream: a.streams[0], Number: 2, Extras: parley.Extras{Media: []parley.MediaID{parley.MediaID(lost)}},
	}); err != nil {
		t.Fatal(err)
	}
	if m := a.ask(0, a.picture(0, room, 1, kept)); m.Sent == nil {
		t.Fatalf("send: %v", m)
	}
	a.sweepAfter(49 * time.Hour)
	if _, err := a.files.Find(parley.MediaID(lost)); err == nil {
		t.Error("a file stays whose message was never stored")
	}
	if m := a.download(1, room, kept); m.Ticket == nil {
		t.Errorf("a file is gone that a message shows: %v", m)
	}
	if m := a.ask(0, a.picture(0, room, 1, kept)); m.Sent == nil || m.Sent.Seq != 1 {
		t.Errorf("the same again: %v", m)
	}
}

// The process ends behind a deletion, when its files are still there: who deletes again, since
// he had no answer, has them deleted.
func TestFilesOfWhatWasDeletedBefore(t *testing.T) {
	a := openAlbum(t, "ann", "bob")
	room := a.direct(0, "bob")
	if m := a.ask(0, a.picture(0, room, 1, a.upload(0, room))); m.Sent == nil {
		t.Fatalf("send: %v", m)
	}
	a.sweepAfter(49 * time.Hour) // and no more: every file of the day is shown
	if err := a.service.Delete(t.Context(), a.users[0], parley.ConversationID(room), 1); err != nil {
		t.Fatal(err)
	}
	if err := a.router.Delete(t.Context(), a.users[0], parley.ConversationID(room), 1); err != nil || a.files.Stats().Files != 0 {
		t.Errorf("%d files are left of a deleted message, %v", a.files.Stats().Files, err)
	}
}

// What the operator deletes goes with its files, and its readers hear of it: by nobody.
func TestOperatorDeletes(t *testing.T) {
	a := openAlbum(t, "ann", "bob")
	room := a.direct(0, "bob")
	if m := a.ask(0, a.picture(0, room, 1, a.upload(0, room))); m.Sent == nil {
		t.Fatalf("send: %v", m)
	}
	a.sweepAfter(49 * time.Hour)
	if err := a.router.DeleteAny(t.Context(), parley.DefaultTenant, parley.ConversationID(room), 1); err != nil || a.files.Stats().Files != 0 {
		t.Errorf("%d files are left of a deleted message, %v", a.files.Stats().Files, err)
	}
	for user := range 2 {
		if told := pushes(a.house, user, amendment); len(told) != 1 || told[0].Seq != 1 || !told[0].Deleted || told[0].By != "" {
			t.Errorf("user %d was told %v", user, told)
		}
	}
}

func TestServerWithoutFiles(t *testing.T) {
	h := open(t, Options{}, chat.Options{}, "ann", "bob")
	room := h.direct(0, "bob")
	wantError(t, h.ask(0, &wire.Request{Upload: &wire.Upload{Conversation: room}}), parley.Unsupported)
	wantError(t, h.ask(0, &wire.Request{Download: &wire.Download{Conversation: room}}), parley.Unsupported)
	q := h.text(0, room, 1, "look")
	q.Send.Media = [][]byte{make([]byte, 16)}
	wantError(t, h.ask(0, q), parley.Unsupported)
}

// A restore erases a user again without reaching their files.
func TestSweepDeletesTheUserFilesOfErasedUsers(t *testing.T) {
	a := openAlbum(t, "ann", "bob")
	sum := sha256.Sum256(photo)
	for user := range 2 {
		m := a.ask(user, &wire.Request{PutUserFile: &wire.PutUserFile{Name: "backup", Size: uint64(len(photo)), Sha256: sum[:]}})
		a.files.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("PUT", m.GetTicket().GetUrl(), bytes.NewReader(photo)))
	}
	a.sweepAfter(3 * 24 * time.Hour)
	if err := a.router.service.Erase(a.t.Context(), a.users[1], false); err != nil || a.files.Stats().Files != 2 {
		t.Fatal(err, a.files.Stats())
	}
	a.sweepAfter(24 * time.Hour)
	if m := a.ask(0, &wire.Request{GetUserFile: &wire.GetUserFile{Name: "backup"}}); m.Ticket == nil || a.files.Stats().Files != 1 {
		t.Errorf("ann gets %v, and %d files are left", m, a.files.Stats().Files)
	}
}
