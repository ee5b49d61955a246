package chat

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Ids of rows that are no conversation's can be worked out by anybody. To clients there is
// nothing behind them.
func TestOtherRowsAreNoConversations(t *testing.T) {
	w := open(t, Options{Engine: engine.Options{Partitions: 1}}) // all rows lie together
	ann, bob := w.user("ann"), w.user("bob")
	room := w.direct(ann, bob)
	seq := w.say(ann, room, "hello").Seq
	w.check(w.Report(t.Context(), bob.Identity, room, []parley.Seq{seq}, "spam"))
	w.check(w.React(t.Context(), ann.Identity, room, seq, "👋"))
	w.mark(bob, room, 0, seq)
	w.check(w.Hide(t.Context(), bob.Identity, room, parley.SeqRange{From: seq, To: seq}))
	for _, id := range []parley.ConversationID{rules.ReportsOf(parley.DefaultTenant), rules.AmendmentsOf(room, seq), rules.HiddenOf(room, bob.User)} {
		_, err := w.History(t.Context(), bob.Identity, id, parley.SeqRange{From: 1, To: 1}, false)
		want(t, err, parley.NotMember)
		_, err = w.Service.Send(t.Context(), bob.Identity, w.draft(bob, id, "hello"))
		want(t, err, parley.NotMember)
		_, err = w.State(t.Context(), bob.Identity, id)
		want(t, err, parley.NotMember)
		_, err = w.Members(t.Context(), bob.Identity, id)
		want(t, err, parley.NotMember)
		want(t, w.Acknowledge(t.Context(), bob.Identity, acknowledgement(id, 1, 1)), parley.NotMember)
		want(t, w.Rename(t.Context(), bob.Identity, id, "mine"), parley.NotMember)
		want(t, w.Leave(t.Context(), bob.Identity, id), parley.NotMember)
		want(t, w.Archive(t.Context(), bob.Identity, id, true), parley.NotMember)
		_, err = w.LookAt(t.Context(), bob.Identity, codeOf(id, [16]byte{1}))
		want(t, err, parley.BadInvite)
		_, err = w.Join(t.Context(), bob.Identity, codeOf(id, [16]byte{1}))
		want(t, err, parley.BadInvite)
	}
}

// Reports stand in their order, page by page, and outlive a restart.
func TestReportsStay(t *testing.T) {
	w := open(t, Options{})
	ann, bob := w.user("ann"), w.user("bob")
	room := w.direct(ann, bob)
	for range 5 {
		seq := w.say(ann, room, "hello").Seq
		w.check(w.Report(t.Context(), bob.Identity, room, []parley.Seq{seq}, "spam"))
	}
	w.flush()
	w.restart()
	next := parley.Seq(1)
	for {
		page, err := w.Reports(t.Context(), parley.DefaultTenant, next, 2)
		w.check(err)
		if len(page) == 0 {
			break
		}
		for _, r := range page {
			if r.Seq != next || r.Messages[0] != next || r.By != bob.User || r.Conversation != room || r.Reason != "spam" {
				t.Errorf("report %d = %+v", next, r)
			}
			next++
		}
	}
	if next != 6 {
		t.Errorf("%d reports", next-1)
	}
	if other, err := w.Reports(t.Context(), 7, 1, 10); err != nil || len(other) > 0 {
		t.Errorf("another tenant has %v, %v", other, err)
	}
}
