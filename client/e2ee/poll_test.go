package e2ee

import (
	"fmt"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func (d *device) poll(id parley.ConversationID) parley.Seq {
	d.t.Helper()
	text, extras, err := client.PollMessage(client.NewPoll{Question: "Lunch?", Options: []string{"Soup", "Rice"}})
	check(d.t, err)
	return d.sayWith(id, text, extras)
}

// showsTotals waits for a poll's counts, with a star for the user's choice.
func (d *device) showsTotals(id parley.ConversationID, seq parley.Seq, want string) {
	d.t.Helper()
	eventually(d.t, func() string {
		p := d.awaitMessage(id, seq).Poll()
		if p == nil {
			return d.user + " shows no poll"
		}
		got := ""
		for _, o := range p.Options {
			got += fmt.Sprintf("%d%s ", o.Count, unless(!o.Mine, "*"))
		}
		got += fmt.Sprint("of ", p.Voters) + unless(!p.Closed, " closed") + unless(!p.Incomplete, " incomplete")
		return unless(got == want, "%s counts %q, want %q", d.user, got, want)
	})
}

func TestPolls(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	for _, encrypted := range []bool{true, false} {
		id := ann.newGroup(encrypted, "bob")
		seq := ann.poll(id)
		bob.showsTotals(id, seq, "0 0 of 0")
		for _, options := range [][]int{{0}, {}, {0}, {1}} {
			check(t, bob.Vote(w.ctx, id, seq, options...))
		}
		check(t, ann.Vote(w.ctx, id, seq, 0))
		ann.showsTotals(id, seq, "1* 1 of 2")
		bob.showsTotals(id, seq, "1 1* of 2")
		if users, _, err := ann.Voters(w.ctx, id, seq, 1, nil); !slices.Equal(users, []string{"bob"}) {
			t.Errorf("voters %q, %v", users, err)
		}
		fails(t, "a vote for no option", bob.Vote(w.ctx, id, seq, 2), parley.BadRequest)
		fails(t, "too many choices", bob.Vote(w.ctx, id, seq, 0, 1), parley.BadRequest)
		fails(t, "an edit", ann.EditText(w.ctx, id, seq, "Dinner?"), parley.NotAllowed)
		fails(t, "closing as a member", bob.ClosePoll(w.ctx, id, seq), parley.NotAllowed)

		bob.stop()
		check(t, ann.Vote(w.ctx, id, seq))
		check(t, ann.ClosePoll(w.ctx, id, seq))
		bob.online().showsTotals(id, seq, "0 1* of 1 closed")
		fails(t, "a late vote", bob.Vote(w.ctx, id, seq, 0), parley.TooLate)

		text, extras, err := client.PollMessage(client.NewPoll{Question: "Soup?", Options: []string{"Yes", "No"}, Anonymous: true})
		check(t, err)
		draft, err := ann.SendWith(id, parley.KindText, []byte(text), extras)
		check(t, err)
		if refused := ann.outcome(draft).Code == parley.Encrypted; refused != encrypted || ann.line.carried("Soup") == encrypted {
			t.Errorf("encrypted: %v; anonymous poll refused: %v; sent in the clear: %v", encrypted, refused, ann.line.carried("Soup"))
		}
	}
}

func TestVotesAndThreadsSurviveBackupLinkAndResend(t *testing.T) {
	testenv.LongOnly(t)
	w := newWorld(t)
	ann, lost := w.device("ann"), w.device("bob")
	id := ann.group("bob")
	saved, outdated, closed := ann.poll(id), ann.poll(id), ann.poll(id)
	ann.sayWith(id, "saved", client.Extras{Thread: saved, ThreadOnly: true})
	check(t, ann.Vote(w.ctx, id, saved, 0))
	check(t, lost.Vote(w.ctx, id, saved, 1))
	code := lost.enableBackup()
	resent := ann.poll(id)
	for _, seq := range []parley.Seq{outdated, closed, resent} {
		check(t, lost.Vote(w.ctx, id, seq, 0))
	}
	lost.stop()
	check(t, ann.ClosePoll(w.ctx, id, closed))
	check(t, ann.ClosePoll(w.ctx, id, resent))
	ann.sayWith(id, "resent", client.Extras{Thread: saved, ThreadOnly: true})
	shows := func(d *device) {
		t.Helper()
		d.showsTotals(id, saved, "1 1* of 2")
		d.showsTotals(id, outdated, "0 0 of 0 incomplete")
		d.showsTotals(id, closed, "1 0 of 1 closed")
		d.showsTotals(id, resent, "1 0 of 1 closed")
		d.readsThread(id, saved, "saved", "resent")
	}
	restored := w.device("bob").restoreWith(code)
	shows(restored)
	ann.stop()
	shows(restored.link(w.device("bob")))
}

func TestMovedAndRepeatedVotesDoNotCount(t *testing.T) {
	testenv.LongOnly(t)
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.group("bob")
	bob.stop()
	repeated, one, two := ann.poll(id), ann.poll(id), ann.poll(id)
	for _, seq := range []parley.Seq{repeated, one} {
		check(t, ann.Vote(w.ctx, id, seq, 1))
	}
	moved := w.raw("ann", ann.id()).message(id, one).Annotations
	forge := func(seq uint64, all []*wire.Annotation) []*wire.Annotation {
		for _, a := range all {
			a.Encrypted, a.Count, a.Tallies = slices.Repeat(a.Encrypted, 2), 9, []*wire.Tally{{Count: 9}}
		}
		if seq == uint64(two) {
			return clone(&wire.ServerMessage{Message: &wire.Message{Annotations: moved}}).Message.Annotations
		}
		return all
	}
	bob.filtered(func(_ *wire.Request, m *wire.ServerMessage) {
		for message := range messagesOf(m) {
			message.Annotations = forge(message.Seq, message.Annotations)
		}
		for _, e := range m.GroupLog.GetEntries() {
			if e.Seq == uint64(one) {
				e.Seq = uint64(two)
			}
		}
	})
	bob.showsTotals(id, repeated, "0 1 of 1")
	bob.showsTotals(id, two, "0 0 of 0 incomplete")
}

func TestFinalCountsCannotOverruleKnownVotes(t *testing.T) {
	sum := func(voters, a, b uint32) *wire.Annotation {
		return &wire.Annotation{Count: voters, Tallies: []*wire.Tally{{Count: a}, {Count: b}}}
	}
	for final, want := range map[*wire.Annotation]bool{
		sum(2, 2, 0): true, sum(3, 2, 1): true,
		sum(3, 1, 1): false, sum(4, 2, 2): false, sum(3, 2, 3): false, sum(1, 2, 0): false,
	} {
		if got := canComplete(encodeCounts(final), sum(2, 2, 0), 1); got != want {
			t.Errorf("%v is accepted: %v", final, got)
		}
	}
}
