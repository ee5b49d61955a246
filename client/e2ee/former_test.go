package e2ee

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// missedGroup returns a group of ann, cem and dora, and the recovery code with which dora has logged out.
func missedGroup(w *world) (ann, cem *device, id parley.ConversationID, code string) {
	ann, cem = w.device("ann"), w.device("cem")
	dora := w.device("dora")
	id = cem.group("ann", "dora")
	agree(id, ann, cem, dora)
	code = dora.enableBackup()
	check(w.t, dora.LogOut(w.ctx, client.LogOutOptions{}))
	return ann, cem, id, code
}

// hasDirectNotes waits until the server holds so many direct notes for the device.
func (d *device) hasDirectNotes(want int) {
	d.t.Helper()
	server := d.w.dial(d.user, d.id())
	eventually(d.t, func() string {
		page := server.ask(&wire.Request{DirectNotes: &wire.GetDirectNotes{}}).DirectNotes
		return unless(len(page.GetNotes()) == want, "%s has the direct notes %v, want %d", d.user, page, want)
	})
}

// The two devices are never online together, and a message that was deleted after its author left stays deleted.
func TestFormerMemberResends(t *testing.T) {
	w := newWorld(t)
	ann, cem, id, code := missedGroup(w)
	long := strings.Repeat("long ", 11_000) // it takes several notes
	ann.say(id, "one")
	deleted := ann.say(id, "deleted")
	ann.say(id, long)
	check(t, ann.Leave(w.ctx, id))
	cem.say(id, "later")
	ann.stop()

	dora := w.device("dora").restoreWith(code)
	dora.reads(id, "<waiting>", "<waiting>", "<waiting>", "later")
	ann.hasDirectNotes(1)
	// Her next session asks again with a new recipient, as after a change of her account, and must still take this answer.
	worker := dora.session().worker(id)
	check(t, worker.do(w.ctx, func() error {
		return errors.Join(worker.sendStatus(), worker.askFormerAuthors(), worker.set(func(st *state) { st.AskedAs = nil }))
	}))
	dora.stop()
	check(t, cem.Delete(w.ctx, id, deleted))
	ann.online().forgets("deleted")
	dora.hasDirectNotes(4)
	ann.stop()

	dora.online().reads(id, "one", "<deleted>", long, "later")
	dora.hasDirectNotes(0)
	ann.hasDirectNotes(0)
}

// An election loses a hint together with the pushes, and only those are counted.
func TestDirectNotesAreReadAfterLostPushes(t *testing.T) {
	w := newWorld(t)
	ann, cem, id, code := missedGroup(w)
	ann.say(id, "one")
	check(t, ann.Leave(w.ctx, id))
	ann.stop()
	var read, hinted, lose atomic.Bool
	ann.filtered(func(q *wire.Request, m *wire.ServerMessage) {
		switch {
		case q.GetDirectNotes() != nil:
			read.Store(true)
		case q == nil && m.DirectNotes != nil:
			m.DirectNotes = nil
			hinted.Store(true)
		case q == nil && lose.Load():
			m.Message, m.State = nil, nil
		}
	})
	testenv.Eventually(t, "the first reading", read.Load)
	dora := w.device("dora").restoreWith(code)
	testenv.Eventually(t, "the hint", hinted.Load)

	lose.Store(true)
	cem.direct("ann")
	dora.reads(id, "one")
}

// The author is removed while the request is open, and the member has replaced their account key meanwhile.
func TestAuthorRemovedWhileAsked(t *testing.T) {
	w := newWorld(t)
	ann, cem, lost := w.device("ann"), w.device("cem"), w.device("dora")
	id := cem.group("ann", "dora")
	agree(id, ann, cem, lost)
	code := lost.enableBackup()
	lost.stop()
	ann.say(id, "one")
	ann.stop()

	dora := w.device("dora").restoreWith(code)
	_, err := dora.enc.RevokeDevice(w.ctx, lost.id())
	check(t, err)
	dora.reads(id, "<waiting>")
	check(t, cem.RemoveMember(w.ctx, id, "ann"))
	ann.hasDirectNotes(1)
	ann.online()
	dora.reads(id, "one")
}

// Whoever has only the member's token gets nothing: neither unlinked, nor with an account key of their own.
func TestFormerMemberDeclinesANewIdentity(t *testing.T) {
	w := newWorld(t)
	ann, _, id, _ := missedGroup(w)
	ann.say(id, "secret")
	check(t, ann.Leave(w.ctx, id))

	thief := w.device("dora")
	thief.reads(id, "<waiting>")
	worker := thief.session().worker(id)
	check(t, worker.do(w.ctx, func() error {
		if err := errors.Join(worker.survey(), worker.sendStatus()); err != nil {
			return err
		}
		return worker.sendRequest(ann.session().hash, span(1, worker.state.Top))
	}))
	_, err := ann.session().readDirectNotes(0)
	check(t, err)
	if _, err := thief.session().readDirectNotes(0); err != nil || thief.stores("secret") {
		t.Fatalf("an unlinked device got the message, or %v", err)
	}

	check(t, thief.enc.ResetIdentity(w.ctx))
	thief.reads(id, "<history>")
	ann.asked(id, "dora")
}

// A device that has only the author's token cannot answer in their place.
func TestAnswerOfAnUnlistedDeviceIsIgnored(t *testing.T) {
	w := newWorld(t)
	ann, _, id, code := missedGroup(w)
	seq := ann.say(id, "one")
	check(t, ann.Leave(w.ctx, id))
	ann.stop()
	dora := w.device("dora").restoreWith(code)
	ann.hasDirectNotes(1)

	asker, forger := dora.session().worker(id), w.device("ann")
	var recipient string
	eventually(t, func() string { // it makes a new recipient when it learns that it is linked
		check(t, asker.do(w.ctx, func() error {
			if keys := asker.state.Asking; keys != nil {
				recipient = keys.Recipient
			}
			return nil
		}))
		return unless(recipient != "", "dora has no recipient")
	})
	forger.has(Account{State: AccountUnlinked})
	var notes [][]byte
	check(t, forger.enc.vault.update(id, func(t *txn) (err error) {
		notes, err = (&change{txn: t}).signAnswer(answer{user: dora.session().hash, recipient: recipient, declined: span(1, uint64(seq))})
		return err
	}))
	device := dora.id()
	check(t, forger.session().sendDirectNote(&wire.SendDirectNote{Conversation: id[:], User: "dora", Device: device[:], Data: notes[0]}))
	_, err := dora.session().readDirectNotes(0)
	check(t, err)

	ann.online()
	dora.reads(id, "one")
}

// The request waits on the server before the author's new device knows the group.
func TestRestoredFormerMemberResends(t *testing.T) {
	w := newWorld(t)
	ann, _, id, code := missedGroup(w)
	ann.say(id, "one")
	annsCode := ann.enableBackup()
	check(t, ann.Leave(w.ctx, id))
	ann.stop()
	dora := w.device("dora").restoreWith(code)
	ann.hasDirectNotes(1)

	w.device("ann").restoreWith(annsCode)
	dora.reads(id, "one")
}
