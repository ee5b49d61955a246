package chat

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/mlstest"
)

func (r *sealedRoom) note(by Login, text string) {
	r.t.Helper()
	r.check(r.groups().SendNote(r.t.Context(), by.Identity, r.c, r.sealed(by, text)))
	r.check(r.groups().SweepNotes(r.t.Context(), 0, r.c))
}

func (r *sealedRoom) notes(by Login) (notes []GroupEntry, pages int) {
	r.t.Helper()
	for page := (GroupLog{More: true}); page.More; pages++ {
		var err error
		page, err = r.groups().ReadLog(r.t.Context(), by.Identity, groupDevice, r.c, LogQuery{From: page.Next, Notes: true})
		r.check(err)
		notes = append(notes, slices.DeleteFunc(page.Entries, func(e GroupEntry) bool { return !e.Note })...)
	}
	return notes, pages
}

func (r *sealedRoom) wantNotes(by Login, texts ...string) {
	r.t.Helper()
	notes, _ := r.notes(by)
	if !slices.EqualFunc(notes, texts, func(e GroupEntry, text string) bool { return bytes.HasSuffix(e.Data, []byte(text)) }) {
		r.t.Errorf("the notes are %+v, want %q", notes, texts)
	}
}

func TestNoteIsFoundBySyncAndChangesNothingElse(t *testing.T) {
	clock := newClock()
	w, ctx := open(t, Options{Engine: engine.Options{Now: clock.now}}), t.Context()
	ann, bob := w.keyedUser("ann"), w.keyedUser("bob")
	r := w.sealRoom(ann, w.group(ann, bob))
	seq := r.post(ann, "hello")
	w.mark(bob, r.c, seq, 0)
	r.post(ann, "not delivered")
	clock.pass(3 * time.Hour)
	synced, err := w.Sync(ctx, ann.Identity, nil, SyncMax)
	w.check(err)
	clock.pass(3 * time.Hour)
	before := w.state(ann, r.c)

	r.note(bob, "status")
	w.restart()
	page, err := w.Sync(ctx, ann.Identity, synced.Cursor, SyncMax)
	if w.check(err); len(page.Conversations) != 1 {
		t.Fatalf("sync returned %+v", page)
	}
	got := page.Conversations[0]
	before.Version, before.GroupEntries, before.Changed = before.Version+1, before.GroupEntries+1, got.Changed
	if got != before {
		t.Errorf("the state is\n%+v, want\n%+v", got, before)
	}
	notes, _ := r.notes(ann)
	if len(notes) != 1 || notes[0].From != bob.User || notes[0].Delivered != seq || notes[0].After != seq+1 || notes[0].Seq != 0 {
		t.Errorf("the notes are %+v", notes)
	}
	if all, _ := r.entries(ann); len(all) != 1 {
		t.Errorf("without notes, the log has %+v", all)
	}
}

func TestNoteAuthority(t *testing.T) {
	w, ctx := open(t, Options{RefuseBlocked: true}), t.Context()
	ann, bob, cem := w.keyedUser("ann"), w.keyedUser("bob"), w.keyedUser("cem")
	r := w.sealRoom(ann, w.group(ann, bob))
	send := func(by Login, data []byte) error { return r.groups().SendNote(ctx, by.Identity, r.c, data) }
	w.check(w.Govern(ctx, ann.Identity, r.c, parley.AdminsSend))
	r.note(bob, "before cem")
	old := r.sealed(ann, "old")
	want(t, send(cem, old), parley.NotMember)
	want(t, send(ann, []byte("plaintext")), parley.BadRequest)
	want(t, send(ann, r.sealed(ann, strings.Repeat("x", rules.NoteMax))), parley.TooLarge)
	want(t, r.groups().SendNote(ctx, ann.Identity, w.group(ann, bob), old), parley.BadRequest)
	r.post(ann, "hello")

	w.check(w.Add(ctx, ann.Identity, r.c, cem.User))
	want(t, send(ann, old), parley.StaleEpoch)
	r.commit(ann, r.next(ann, HandshakeCommit))
	want(t, send(ann, old), parley.StaleEpoch)
	r.note(ann, "all three")
	w.check(w.Remove(ctx, ann.Identity, r.c, bob.User))
	r.commit(ann, r.next(ann, HandshakeCommit))
	r.note(ann, "after bob")
	want(t, send(bob, r.sealed(ann, "removed")), parley.NotMember)
	r.wantNotes(bob, "before cem", "all three")
	r.wantNotes(cem, "all three", "after bob")

	r = w.sealRoom(ann, w.direct(ann, bob))
	r.note(bob, "before the block")
	w.check(w.Block(ctx, ann.Identity, bob.User, true))
	frozen := w.state(ann, r.c)
	r.note(bob, "blocked")
	want(t, send(ann, r.sealed(bob, "blocker")), parley.NotAllowed)
	r.wantNotes(bob, "before the block", "blocked")
	r.wantNotes(ann, "before the block")
	if st := w.state(ann, r.c); st != frozen {
		t.Errorf("the blocker's state changed to %+v", st)
	}
}

func TestNotesAndDeviceListsNeedRules5(t *testing.T) {
	w := open(t, Options{Rules: rules.Version4})
	ann, bob := w.keyedUser("ann"), w.keyedUser("bob")
	r := w.sealRoom(ann, w.direct(ann, bob))
	for kind := rules.KindWithdraw; kind <= rules.KindEraseDeviceLists; kind++ {
		if got := w.raw(r.groups().command(ann.Identity, r.c, kind, rules.AppendActor(nil, r.c, ann.User))); got.Code != parley.Unsupported {
			t.Errorf("command %d: %v", kind, got.Code)
		}
	}
}

func TestLongRunsOfNotes(t *testing.T) {
	clock := newClock()
	w, ctx := open(t, Options{Engine: engine.Options{Now: clock.now, HeadSize: 16 << 20}}), t.Context()
	ann, bob := w.keyedUser("ann"), w.keyedUser("bob")
	r := w.sealRoom(ann, w.group(ann, bob))
	for range 9 {
		r.note(ann, strings.Repeat("x", rules.NoteMax-256))
	}
	if notes, pages := r.notes(bob); len(notes) != 9 || pages != 3 {
		t.Errorf("%d large notes in %d pages", len(notes), pages)
	}
	n := rules.Note{Conversation: r.c, From: bob.User, Data: r.sealed(bob, "small")}
	w.check(w.appendSome(ctx, slices.Repeat([]engine.Command{r.groups().command(bob.Identity, r.c, rules.KindNote, n.AppendTo(nil))}, 5000)))
	r.commit(ann, r.next(ann, HandshakeCommit))
	if all, pages := r.entries(bob); len(all) != 2 || all[1].Number != 5011 || pages != 2 {
		t.Errorf("without notes, %d entries in %d pages", len(all), pages)
	}

	w.check(w.EraseAgain(ctx, []parley.Erasure{{User: bob.User, Messages: true}}, nil))
	if notes, _ := r.notes(ann); len(notes) != 9 {
		t.Errorf("%d notes are left after the erasure", len(notes))
	}
	r.commit(ann, r.next(ann, HandshakeCommit))
	clock.pass(2 * noteLife)
	for _, next := range []parley.Seq{logScanMax + 1, 5013} {
		r.note(ann, "new")
		if index, err := r.groups().noteIndex(ctx, 0, r.c); err != nil || index.Entry != next {
			t.Errorf("the sweep ended at %d, want %d: %v", index.Entry, next, err)
		}
	}
}

func TestNotesAndDeviceListsLeaveTheDisk(t *testing.T) {
	for _, retention := range []time.Duration{0, 24 * time.Hour} {
		t.Run(fmt.Sprint("retention ", retention), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkNotesLeaveTheDisk(t, retention) })
		})
	}
}

func checkNotesLeaveTheDisk(t *testing.T, retention time.Duration) {
	var skipped clock
	now := func() time.Time { return time.Now().Add(time.Duration(skipped.micros.Load()) * time.Microsecond) }
	w, ctx := open(t, Options{Retention: retention, Engine: engine.Options{Now: now, EraseWithin: 4 * time.Hour}}), t.Context()
	ann, bob, cem, dan := w.keyedUser("ann"), w.keyedUser("bob"), w.keyedUser("cem"), w.keyedUser("dan")
	r := w.sealRoom(ann, w.group(ann, bob, cem, dan))
	var gone []string
	mark := func() string { // random, so that no compression hides it
		var b [16]byte
		w.drawBytes(b[:])
		gone = append(gone, string(b[:]))
		return string(b[:])
	}
	life := time.Duration(r.groups().noteLife()) * time.Microsecond
	r.note(ann, mark())
	r.commit(ann, r.next(ann, HandshakeCommit))
	r.note(bob, mark())
	skipped.pass(life / 2)
	r.note(bob, "young")
	r.note(cem, mark())
	r.note(dan, "erased without messages")
	for version := range uint64(2) {
		w.check(KeysOf(w.Service).SetDeviceList(ctx, dan.Identity, []byte(mark()), version))
	}
	w.flush()
	for _, text := range gone {
		if w.filesWith("data", text) == nil {
			t.Fatalf("%x was never on the disk", text)
		}
	}

	w.check(w.EraseAgain(ctx, []parley.Erasure{{User: cem.User, Messages: true}, {User: dan.User}}, nil))
	skipped.pass(life/2 + life/50)
	r.wantNotes(ann, "young", "erased without messages") // by the clock alone
	renewed := KeyUpload{Serial: 2, LastResort: mlstest.NewDevice("ann", groupDevice, 0).KeyPackage(w.now())}
	w.check(KeysOf(w.Service).Publish(ctx, ann.Identity, groupDevice, renewed))
	r.commit(ann, r.next(ann, HandshakeCommit))
	r.note(ann, "new")
	w.restart()
	time.Sleep(5 * time.Hour)
	r.wantNotes(ann, "young", "erased without messages", "new")
	if all, _ := r.entries(ann); len(all) != 3 {
		t.Errorf("%d handshakes are left", len(all))
	}
	for i, text := range gone {
		if found := w.filesWith("data", text); found != nil {
			t.Errorf("%v have marker %d", found, i)
		}
	}
}
