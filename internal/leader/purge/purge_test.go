package purge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/internal/verify"
)

const eraseWithin = 4 * time.Hour

// world is a store whose purges the test runs, with a plain record of what must be readable.
type world struct {
	*testing.T
	rng     *rand.Rand
	fs      vfs.FS
	s       *chat.Service
	purger  *Purger
	users   []chat.Login
	rooms   []*room
	numbers map[string]parley.Number
	marks   int
	deleted []string         // the markers that must leave the disk
	mu      sync.Mutex       // guards files while a round runs
	files   []parley.MediaID // of deleted conversations, until they are erased
}

// room is a conversation that the first user creates again after each deletion.
type room struct {
	chat.Creation
	id     parley.ConversationID // zero while it is deleted
	marker string                // is in all texts since its creation
	last   parley.Seq            // the newest message that was sent, also before a deletion
	files  []parley.MediaID
}

func (w *world) check(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// try accepts the refusals that random requests earn.
func (w *world) try(err error) {
	w.Helper()
	if code, ok := errors.AsType[parley.Code](err); !ok || code.Retry() {
		w.check(err)
	}
}

func (w *world) EraseDeleted(_ context.Context, _ map[parley.ConversationID]parley.TenantID, files []parley.MediaID) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.files = slices.DeleteFunc(w.files, func(id parley.MediaID) bool { return slices.Contains(files, id) })
	return nil
}

func (w *world) open() {
	var err error
	w.s, err = chat.Open(w.fs, "data", chat.Options{Rules: chat.NewestRules, ReportRate: 1 << 20, Engine: engine.Options{
		Partitions: 2, HeadSize: 1 << 20, MergeRaw: true, EraseWithin: eraseWithin, Logger: slog.New(slog.DiscardHandler),
	}})
	w.check(err)
	w.purger = &Purger{Service: w.s, Files: w}
}

// restart has verify judge the store.
func (w *world) restart() *verify.Report {
	w.Helper()
	defer strict.Check(w)
	w.check(w.s.Close())
	report, err := verify.Folder(w.fs, "data", nil)
	w.open()
	w.check(err)
	if len(report.Flaws) > 0 {
		w.Fatalf("verify:\n%s", strings.Join(report.Flaws, "\n"))
	}
	return report
}

func (w *world) create(r *room) {
	w.marks++
	r.marker = fmt.Sprintf("<marker %d>", w.marks)
	r.Metadata = fmt.Sprintf(`{"m":%q}`, r.marker)
	if r.Kind != parley.Direct {
		r.Title, r.last = r.marker, 0
	}
	var err error
	r.id, err = chat.Create(w.Context(), w.s, w.users[0].Identity, r.Creation)
	w.check(err)
	shown, err := w.s.Inspect(w.Context(), 0, r.id)
	if w.check(err); shown.Metadata != r.Metadata {
		w.Fatalf("a new conversation has metadata %q, want %q", shown.Metadata, r.Metadata)
	}
}

func (w *world) delete(r *room) {
	ctx, admin := w.Context(), chat.Admin{Service: w.s}
	w.check(admin.Delete(ctx, r.id))
	w.check(admin.Delete(ctx, r.id))
	for _, u := range w.users {
		if page, err := w.s.History(ctx, u.Identity, r.id, parley.SeqRange{From: 1, To: 1 << 30}, true); err == nil && r.Kind != parley.Direct {
			w.Fatalf("the history of a deleted conversation is %+v", page)
		}
	}
	w.deleted, w.files = append(w.deleted, r.marker), append(w.files, r.files...)
	w.checkReadable(r)
	r.id, r.files = parley.ConversationID{}, nil
}

// checkReadable checks that nobody reads a deleted text.
func (w *world) checkReadable(r *room) {
	defer strict.Check(w)
	all := parley.SeqRange{From: 1, To: 1 << 30}
	page, err := w.s.InspectMessages(w.Context(), 0, r.id, all, chat.PageMax, true)
	w.try(err)
	items := page.Items
	for _, u := range w.users {
		page, err = w.s.History(w.Context(), u.Identity, r.id, all, true)
		w.try(err)
		items = append(items, page.Items...)
	}
	for _, it := range items {
		if slices.ContainsFunc(w.deleted, func(marker string) bool { return bytes.Contains(it.Message.Body, []byte(marker)) }) {
			w.Fatalf("a deleted message is readable: %+v", it)
		}
	}
}

func (w *world) send(r *room, u chat.Login) {
	defer strict.Check(w)
	key := fmt.Sprint(r.id, u.Stream)
	d := parley.Draft{Conversation: r.id, Stream: u.Stream, Number: w.numbers[key] + 1, Kind: parley.KindText, Body: []byte(r.marker)}
	if w.rng.IntN(8) == 0 {
		w.marks++
		d.Media, d.Mentions = []parley.MediaID{{1, byte(w.marks), byte(w.marks >> 8)}}, []parley.UserID{w.users[1].User}
	} else if w.rng.IntN(30) == 0 {
		d.Streaming, d.Body = true, nil
	}
	if r.last > 0 && w.rng.IntN(6) == 0 {
		d.Thread, d.ThreadOnly = r.last, w.rng.IntN(2) == 0
	}
	receipt, err := w.s.Send(w.Context(), u.Identity, d)
	if w.try(err); err != nil {
		return
	}
	if receipt.Seq <= r.last {
		w.Fatalf("sequence %d follows %d", receipt.Seq, r.last)
	}
	w.numbers[key], r.last = d.Number, receipt.Seq
	if d.Media != nil && receipt.Seq%2 == 0 { // act deletes only odd ones
		r.files = append(r.files, d.Media...)
	}
}

func (w *world) act(r *room) {
	ctx, s, owner := w.Context(), w.s, w.users[0].Identity
	u, other := w.users[w.rng.IntN(len(w.users))], w.users[1+w.rng.IntN(len(w.users)-1)].User
	seq := r.last - min(r.last, parley.Seq(w.rng.IntN(6)))
	switch w.rng.IntN(20) {
	case 0, 1:
		w.try(s.Edit(ctx, u.Identity, r.id, seq, fmt.Append(nil, r.marker, w.rng.Int())))
	case 2, 3:
		w.try(s.React(ctx, u.Identity, r.id, seq, r.marker))
	case 4:
		w.try(s.DeleteAny(ctx, 0, r.id, seq|1))
	case 5:
		w.try(s.Hide(ctx, u.Identity, r.id, parley.SeqRange{From: seq, To: seq}))
	case 6:
		w.try(s.Acknowledge(ctx, u.Identity, chat.Acknowledgement{Conversation: r.id, Watermarks: parley.Watermarks{Delivered: seq, Read: seq}}))
	case 7, 8:
		w.try(s.Add(ctx, owner, r.id, other))
	case 9:
		w.try(s.Remove(ctx, owner, r.id, other))
	case 10:
		w.try(s.Describe(ctx, owner, r.id, fmt.Sprint(r.marker, w.rng.Int())))
	case 11:
		w.try(s.SetTimer(ctx, owner, r.id, time.Duration(w.rng.IntN(2))*200*24*time.Hour))
	case 12:
		w.try(s.Report(ctx, u.Identity, r.id, []parley.Seq{seq}, "a reason"))
	case 13:
		w.try(s.Pin(ctx, u.Identity, r.id, w.rng.IntN(2) == 0))
	case 14:
		if r.Kind == parley.Direct {
			w.try(s.Block(ctx, w.users[1].Identity, owner.User, w.rng.IntN(2) == 0))
		} else {
			w.try(s.SetRole(ctx, owner, r.id, other, parley.RoleMember+parley.Role(w.rng.IntN(2))))
		}
	case 15:
		w.try(s.FollowThread(ctx, u.Identity, r.id, seq, true))
		w.try(s.PinMessage(ctx, owner, r.id, seq, true))
	default:
		for range 1 + w.rng.IntN(3)*w.rng.IntN(12) {
			w.send(r, w.users[w.rng.IntN(2)])
		}
	}
}

func (w *world) filesWith(dir, text string) (found []string) {
	names, err := w.fs.List(dir)
	w.check(err)
	for _, name := range names {
		path := w.fs.PathJoin(dir, name)
		info, err := w.fs.Stat(path)
		if w.check(err); info.IsDir() {
			found = append(found, w.filesWith(path, text)...)
			continue
		}
		f, err := w.fs.Open(path)
		w.check(err)
		b, err := io.ReadAll(f)
		if w.check(errors.Join(err, f.Close())); bytes.Contains(b, []byte(text)) {
			found = append(found, path)
		}
	}
	return found
}

// TestRandomDeletions deletes and recreates conversations between other commands, flushes, restarts
// and unfinished purges. Set PARLEY_SEED to repeat a run.
func TestRandomDeletions(t *testing.T) {
	first, err := strconv.ParseUint(os.Getenv("PARLEY_SEED"), 10, 64)
	if err != nil {
		first = rand.Uint64()
	}
	for i := range uint64(testenv.Depth(2, 2, 100)) {
		t.Run(fmt.Sprint("seed ", first+i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { play(t, first+i) })
		})
	}
}

func play(t *testing.T, seed uint64) {
	w := &world{T: t, rng: rand.New(rand.NewPCG(seed, 0)), fs: vfs.NewMem(), numbers: map[string]parley.Number{}}
	w.open()
	defer func() { w.check(w.s.Close()) }()
	for i := range 4 {
		u, err := w.s.Login(t.Context(), 0, fmt.Sprint("user", i), chat.Device{})
		w.check(err)
		w.users = append(w.users, u)
	}
	peer := []parley.UserID{w.users[1].User}
	w.rooms = []*room{
		{Creation: chat.Creation{Kind: parley.Direct, Users: peer, Backend: true}},
		{Creation: chat.Creation{Kind: parley.Group, Users: []parley.UserID{w.users[2].User}, Backend: true, ExternalID: "ticket"}},
		{Creation: chat.Creation{Kind: parley.Channel, Backend: true, ExternalID: "news"}},
	}
	for range 500 {
		time.Sleep(time.Second)
		switch r, n := w.rooms[w.rng.IntN(len(w.rooms))], w.rng.IntN(100); {
		case n < 4:
			w.check(w.s.Engine().Checkpoint(t.Context()))
		case n < 7:
			w.restart()
		case n < 10:
			_, err := w.purger.Round(t.Context())
			w.check(err)
		case r.id.IsZero() && n < 40:
			w.create(r)
			w.checkReadable(r)
		case r.id.IsZero():
		case n < 15:
			w.delete(r)
		default:
			w.act(r)
		}
	}
	for len(w.purger.list()) > 0 {
		time.Sleep(time.Second)
		_, err := w.purger.Round(t.Context())
		w.check(err)
	}
	time.Sleep(eraseWithin)
	synctest.Wait()
	for _, marker := range w.deleted {
		if found := w.filesWith("data", marker); found != nil {
			t.Errorf("%v still have %s", found, marker)
		}
	}
	for _, r := range w.rooms {
		if shown, err := w.s.Inspect(t.Context(), 0, r.id); !r.id.IsZero() && (err != nil || shown.Metadata != r.Metadata) {
			t.Errorf("a conversation that was not deleted has metadata %q, %v", shown.Metadata, err)
		}
	}
	if purging := w.restart().Model.Purging(); len(purging) > 0 || len(w.files) > 0 {
		t.Errorf("purges of %v are unfinished, and files %v remain", purging, w.files)
	}
}
