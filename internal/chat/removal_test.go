package chat

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// These tests follow annotations and threads through deletion, expiry and erasure.

func (w *world) sendExtras(from Login, c parley.ConversationID, x parley.Extras) parley.Seq {
	w.t.Helper()
	d := w.draft(from, c, "text")
	d.Extras = x
	receipt, err := w.Send(w.t.Context(), from.Identity, d)
	w.check(err)
	w.sent[sender{from.Stream, c}]++
	return receipt.Seq
}

// expectUnreadReplies checks that the summary, the page and the unread entry of a thread agree on a count.
func (w *world) expectUnreadReplies(u Login, c parley.ConversationID, root parley.Seq, count int) {
	w.t.Helper()
	page, err := w.Thread(w.t.Context(), u.Identity, c, root, parley.SeqRange{From: 1, To: rules.CountMax}, 0, false)
	w.check(err)
	st, unread := w.state(u, c), 0
	for _, e := range st.UnreadThreads() {
		if e.Root == root {
			unread = e.Count
		}
	}
	if page.Summary.Replies != count || len(page.Replies) != count || unread != count {
		w.t.Errorf("thread %d: summary %d, page %d, unread %d; want %d", root, page.Summary.Replies, len(page.Replies), unread, count)
	}
}

// The timer is on only for the middle of the conversation, so afterwards no term shows what has expired.
func TestInterleavedThreadsExpire(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	c := w.group(ann, bob)
	roots := []parley.Seq{w.say(ann, c, "first").Seq, w.say(ann, c, "second").Seq}
	reply := func(i int) parley.Seq {
		return w.sendExtras(bob, c, parley.Extras{Thread: roots[i%2], ThreadOnly: true})
	}
	kept := reply(0)
	w.check(w.PinMessage(ctx, ann.Identity, c, kept, true))
	w.check(w.SetTimer(ctx, ann.Identity, c, time.Hour))
	for i := range rules.AmendedTogether {
		reply(i)
	}
	w.check(w.Delete(ctx, bob.Identity, c, reply(0)))
	w.check(w.PinMessage(ctx, ann.Identity, c, reply(1), true))
	w.say(bob, c, "expires")
	w.check(w.SetTimer(ctx, ann.Identity, c, 0))
	w.say(bob, c, "stays")
	w.flush()
	w.restart()
	w.passed(2 * time.Hour)

	w.expectUnreadReplies(ann, c, roots[0], 1)
	w.expectUnreadReplies(ann, c, roots[1], 0)
	w.mark(ann, c, roots[1], roots[1]) // it recounts what is gone after it
	if st := w.state(ann, c); st.Unread() != 1 || !slices.Equal(st.Pins(), []parley.Seq{kept}) {
		t.Errorf("%d unread messages, and the pins %v", st.Unread(), st.Pins())
	}
}

func TestErasureRemovesVotesRepliesAndPins(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, cem := w.user("ann"), w.user("bob"), w.user("cem")
	group, polls := w.group(ann, bob, cem), make(map[parley.ConversationID]parley.Seq)
	for _, c := range []parley.ConversationID{group, w.channelOf(ann, bob, cem), w.direct(ann, bob)} {
		polls[c] = w.sendExtras(ann, c, parley.Extras{Card: `{"type":"poll","question":"Lunch?","options":["Yes","No"]}`})
		w.check(w.Vote(ctx, ann.Identity, c, polls[c], []int{0}))
		w.check(w.Vote(ctx, bob.Identity, c, polls[c], []int{1}))
	}
	inThread := parley.Extras{Thread: polls[group], ThreadOnly: true}
	w.check(w.PinMessage(ctx, ann.Identity, group, w.sendExtras(bob, group, inThread), true))
	w.sendExtras(cem, group, inThread)
	w.check(w.EraseAgain(ctx, []parley.Erasure{{User: bob.User, Messages: true}}, nil))

	for c, seq := range polls {
		f, err := w.targetOf(ctx, ann.Identity, c, seq)
		w.check(err)
		if votes := f.Annotations[0]; votes.Count != 1 || votes.Tallies[1].Count != 0 || votes.Tallies[1].Users != nil {
			t.Errorf("the %v has the votes %+v", w.state(ann, c).Kind, votes)
		}
	}
	w.expectUnreadReplies(ann, group, polls[group], 1)
	if st := w.state(ann, group); st.Unread() != 0 || len(st.Pins()) != 0 {
		t.Errorf("%d unread messages, and the pins %v", st.Unread(), st.Pins())
	}
}

func TestRestartedConversationHasNoEarlierThreadOrPin(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	c := w.direct(ann, bob)
	root := w.say(ann, c, "root").Seq
	w.check(w.PinMessage(ctx, ann.Identity, c, w.sendExtras(bob, c, parley.Extras{Thread: root, ThreadOnly: true}), true))
	w.check(Admin{Service: w.Service}.Delete(ctx, c))
	w.say(ann, w.direct(ann, bob), "again")

	w.expectUnreadReplies(ann, c, root, 0)
	if st := w.state(ann, c); len(st.Pins()) != 0 {
		t.Errorf("the pins are %v", st.Pins())
	}
	late := w.draft(bob, c, "late")
	late.Thread = root
	_, err := w.Send(ctx, bob.Identity, late)
	want(t, err, parley.BadRequest)
}

func TestEncryptedVotesLeaveTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := open(t, Options{Engine: engine.Options{Now: time.Now, EraseWithin: 4 * time.Hour}}), t.Context()
		ann, bob, cem := w.keyedUser("ann"), w.keyedUser("bob"), w.keyedUser("cem")
		r := w.sealRoom(ann, w.group(ann, bob, cem))
		vote := func(by Login, seq parley.Seq) string {
			marker := make([]byte, 16) // random, so that no compression hides it
			w.drawBytes(marker)
			w.check(r.groups().Annotate(ctx, by.Identity, r.c, seq, parley.AnnotationVote, r.sealed(by, string(marker))))
			return string(marker)
		}
		poll, deleted := r.post(ann, "poll"), r.post(ann, "deleted")
		w.check(w.SetTimer(ctx, ann.Identity, r.c, time.Hour))
		gone := map[string]string{
			"replaced": vote(bob, poll), "erased": vote(cem, poll), "deleted": vote(bob, deleted), "expired": vote(bob, r.post(ann, "expires")),
		}
		w.flush()
		for why, marker := range gone {
			if w.filesWith("data", marker) == nil {
				t.Fatalf("the %s vote was never on the disk", why)
			}
		}
		stays := vote(bob, poll)
		w.check(w.Delete(ctx, ann.Identity, r.c, deleted))
		w.check(w.EraseAgain(ctx, []parley.Erasure{{User: cem.User, Messages: true}}, nil))
		time.Sleep(2 * time.Hour)

		log, err := r.groups().ReadLog(ctx, ann.Identity, groupDevice, r.c, LogQuery{Annotations: true})
		if err != nil || len(log.Entries) != 2 || !bytes.HasSuffix(log.Entries[1].Data, []byte(stays)) {
			t.Errorf("the group log has %+v: %v", log.Entries, err)
		}
		if all, _ := r.entries(ann); len(all) != 1 {
			t.Errorf("a client that asks for no annotations gets %+v", all)
		}
		_, err = w.Expire(ctx, 100, func([]parley.MediaID) {})
		w.check(err)
		w.restart()
		time.Sleep(4 * time.Hour)
		for why, marker := range gone {
			if found := w.filesWith("data", marker); found != nil {
				t.Errorf("%v have the %s vote", found, why)
			}
		}
	})
}
