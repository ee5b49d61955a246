package e2ee

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func TestRecoveryCodeAwaitsConfirmation(t *testing.T) {
	for name, renew := range map[string]func(phone *device) string{
		"revoke": func(phone *device) string { return phone.revoke(phone.link(phone.w.device("ann"))) },
		"enable": (*device).enableBackup,
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			phone, old := w.backedUp()
			check(t, phone.enc.RequireCodeConfirmation())
			neverShown := renew(phone)
			phone.restart().gets(Account{State: AccountLinked, CanLink: true, Backup: true, UnconfirmedCode: true})
			fails(t, "logging out", phone.logOut(), ErrBackupMissing)
			other := w.device("ann").restoreWith(old)

			check(t, phone.enc.RequireCodeConfirmation())
			code := phone.enableBackup()
			fails(t, "confirming an earlier code", phone.enc.ConfirmRecoveryCode(w.ctx, neverShown), ErrNoBackup)
			check(t, phone.enc.ConfirmRecoveryCode(w.ctx, code))
			phone.has(Account{State: AccountLinked, CanLink: true, Backup: true})
			for _, ended := range []string{old, neverShown} {
				fails(t, "a replaced code", other.enc.Restore(w.ctx, ended, nil), ErrNoBackup)
			}
			other.stop()
			code = phone.enableBackup() // which needs no confirmation
			check(t, phone.logOut())
			w.restores(code)
		})
	}
}

func (d *device) showsReactions(id parley.ConversationID, seq parley.Seq, want ...string) {
	d.t.Helper()
	eventually(d.t, func() string {
		var got []string
		for _, r := range d.awaitMessage(id, seq).Reactions {
			got = append(got, fmt.Sprint(r.Emoji, r.Users))
		}
		return unless(slices.Equal(got, want), "%s shows the reactions %q, want %q", d.user, got, want)
	})
}

func TestVotesAndReactionsAreResent(t *testing.T) {
	// Each case has cem respond, and returns the device that is left to answer.
	for name, answerer := range map[string]func(cem *device, id parley.ConversationID, respond func()) *device{
		"by the sender": func(cem *device, _ parley.ConversationID, respond func()) *device {
			respond()
			return cem
		},
		"by a device that was linked before": func(cem *device, id parley.ConversationID, respond func()) *device {
			laptop := cem.link(cem.w.device("cem"))
			agree(id, cem, laptop)
			respond()
			return laptop
		},
		"by a device that was linked later": func(cem *device, _ parley.ConversationID, respond func()) *device {
			respond()
			return cem.link(cem.w.device("cem"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			ann, lost, cem := w.device("ann"), w.device("bob"), w.device("cem")
			id := ann.group("bob", "cem")
			saved := ann.poll(id)
			lost.showsTotals(id, saved, "0 0 of 0")
			cem.say(id, "hello")
			code := lost.enableBackup()
			lost.stop()
			polls := []parley.Seq{saved, ann.poll(id)}
			left := answerer(cem, id, func() {
				for _, seq := range polls {
					for option, emoji := range []string{"👎", "👍"} {
						check(t, cem.Vote(w.ctx, id, seq, option))
						check(t, cem.React(w.ctx, id, seq, emoji))
					}
					check(t, ann.Vote(w.ctx, id, seq, 0))
				}
			})
			if left != cem {
				cem.stop()
			}
			phone := w.device("bob").restoreWith(code)
			for _, seq := range polls {
				phone.showsTotals(id, seq, "1 1 of 2")
				phone.showsReactions(id, seq, "👍[cem]")
			}
		})
	}
}

func TestLinkedDeviceResendsResponsesThatCameBeforeItsHistory(t *testing.T) {
	w := newWorld(t)
	ann, lost, cem := w.device("ann"), w.device("bob"), w.device("cem")
	id := ann.group("bob", "cem")
	agree(id, ann, lost, cem)
	code := lost.enableBackup()
	lost.stop()
	seq := ann.poll(id)
	cem.showsTotals(id, seq, "0 0 of 0")
	check(t, cem.Vote(w.ctx, id, seq, 1))
	check(t, cem.React(w.ctx, id, seq, "👍"))
	check(t, ann.Vote(w.ctx, id, seq, 0))

	laptop := w.device("cem")
	check(t, cem.enc.Link(w.ctx, laptop.linkCode(), nil))
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	fails(t, "the import", laptop.enc.AwaitLink(ctx, func(p Progress) {
		if p.Step == StepImport {
			cancel()
		}
	}), context.Canceled)
	laptop.showsTotals(id, seq, "1 1* of 2")
	laptop.showsReactions(id, seq, "👍[cem]")
	cem.stop()
	phone := w.device("bob").restoreWith(code)
	phone.showsTotals(id, seq, "1 0 of 1 incomplete")
	check(t, laptop.enc.AwaitLink(w.ctx, nil))
	phone.showsTotals(id, seq, "1 1 of 2")
	phone.showsReactions(id, seq, "👍[cem]")
}

func (d *device) inChange(id parley.ConversationID, f func(*change) error) {
	d.t.Helper()
	worker := d.session().worker(id)
	check(d.t, worker.do(d.w.ctx, func() error { return worker.update(f) }))
}

func TestWhoGetsAndGivesResponses(t *testing.T) {
	strict.Test(t)
	w := newWorld(t)
	ann, bob, late := w.device("ann"), w.device("bob"), w.device("cem")
	id := ann.group("bob")
	seq := uint64(ann.poll(id))
	check(t, ann.Vote(w.ctx, id, parley.Seq(seq), 0))
	check(t, ann.AddMembers(w.ctx, id, "cem"))
	allowed := map[*device]int{bob: 1, late: 0, w.device("bob"): 0, w.device("ann"): 0, ann.link(w.device("ann")): 1}
	for d, want := range allowed {
		agree(id, ann, d)
		ann.inChange(id, func(c *change) error {
			a, err := c.responseAnswer(d.session().key, &request{Todo: span(seq, seq), Responses: span(seq, seq)})
			if len(a.records) != want {
				t.Errorf("a device of %s gets %d votes, want %d", d.user, len(a.records), want)
			}
			return err
		})
	}

	ann.inChange(id, func(c *change) error {
		voter, d := mlswire.UserHash("bob"), digestOf([]byte("a vote"))
		c.put(c.key(tableMissed, seqField(seq), d[:]), missed{Sender: voter[:]})
		for _, x := range []struct{ from, named string }{{"cem", "cem"}, {"cem", "bob"}, {"bob", "cem"}, {"bob", "bob"}} {
			named := mlswire.UserHash(x.named)
			vote := &wire.Content{Type: wire.ContentType_CONTENT_VOTE, Data: []byte{1, 0}, Target: c.digestAt(seq)}
			votes := []*wire.ArchiveAmendment{{Sender: named[:], Digest: d[:], Content: vote}}
			c.takeResponses(mlswire.UserHash(x.from), &wire.ArchiveMessage{Seq: seq, Annotations: votes})
			if p, _ := c.plaintext(seq, d[:]); (p != nil) != (x.from == "bob" && x.named == "bob") {
				t.Errorf("bob's vote from %s in the name of %s is stored: %v", x.from, x.named, p != nil)
			}
		}
		return nil
	})
}

func TestOnlyTheUserSuppliesAnAudience(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	id := ann.group(w.device("bob").user)
	seq := uint64(ann.poll(id))
	ann.inChange(id, func(c *change) error {
		me, bob := mlswire.UserHash("ann"), mlswire.UserHash("bob")
		record := func(sender []byte, name string) *wire.ArchiveMessage {
			d := digestOf([]byte(name))
			vote := &wire.Content{Type: wire.ContentType_CONTENT_VOTE, Data: []byte{1, 0}, Target: c.digestAt(seq)}
			votes := []*wire.ArchiveAmendment{{Sender: sender, Digest: d[:], Content: vote, At: 1, Audience: d[:]}}
			return &wire.ArchiveMessage{Seq: seq, Annotations: votes}
		}
		for name, sender := range map[string][]byte{"own": me[:], "other": bob[:]} {
			d := digestOf([]byte(name))
			c.put(c.key(tableMissed, seqField(seq), d[:]), missed{Sender: sender})
			c.takeResponses([16]byte(sender), record(sender, name))
			c.importAudiences(record(bob[:], name))
			if p, _ := c.plaintext(seq, d[:]); p == nil || p.Audience != nil {
				t.Errorf("the %s vote is stored as %+v, want no audience", name, p)
			}
		}
		return nil
	})
}

func TestArchiveAfterAResendAddsTheAudience(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	id := ann.group(w.device("bob").user)
	seq := uint64(ann.say(id, "one"))
	ann.reads(id, "one")
	ann.inChange(id, func(c *change) error {
		m := c.record(seq, pinTimes{})
		p, _ := c.plaintext(seq, nil)
		p.Audience, p.Relayed = nil, true
		c.keep(seq, nil, p)
		c.importAudiences(m)
		p, _ = c.plaintext(seq, nil)
		if p.Audience == nil || p.Relayed {
			t.Errorf("the message has audience %x, and Relayed is %v", p.Audience, p.Relayed)
		}
		return nil
	})
}

// editedTwice returns a device with a message whose latest text is "three".
func editedTwice(t *testing.T) (*device, parley.ConversationID, parley.Seq) {
	w := newWorld(t)
	ann := w.device("ann")
	id := ann.group()
	seq := ann.say(id, "one")
	check(t, ann.EditText(w.ctx, id, seq, "two"))
	check(t, ann.EditText(w.ctx, id, seq, "three"))
	ann.reads(id, "three")
	ann.idle(id)
	return ann, id, seq
}

func TestArchiveAfterAResendKeepsTheLatestEdit(t *testing.T) {
	ann, id, seq := editedTwice(t)
	ann.inChange(id, func(c *change) error {
		m := c.record(uint64(seq), pinTimes{})
		c.remove(c.key(tableMessage, seqField(m.Seq), m.Amendments[0].Digest)) // a resend has only the latest
		c.fill(m)
		p, _ := c.plaintext(m.Seq, nil)
		if _, edit := c.plaintext(m.Seq, p.Edit); edit.GetText() != "three" {
			t.Errorf("the latest edit is %q", edit.GetText())
		}
		return nil
	})
}

// A hidden message may be an event about the members, so the laptop cannot tell whom an earlier one was for.
func TestTickBeforeHiddenMessage(t *testing.T) {
	w := newWorld(t)
	w.loggedOut("dora")
	ann := w.device("ann")
	laptop := ann.link(w.device("ann"))
	id := ann.group("dora")
	agree(id, ann, laptop)
	laptop.stop()
	one, two := ann.say(id, "one"), ann.say(id, "two")
	check(t, ann.MarkRead(id, two))
	check(t, ann.Hide(w.ctx, id, parley.SeqRange{From: two, To: two}))
	ann.stop()
	dora := w.device("dora")
	dora.readAll(id, "<waiting>", "<waiting>")
	laptop.online().reads(id, "one")
	others := []*device{laptop, laptop.link(w.device("ann"))}
	for _, d := range others {
		_, err := d.Members(w.ctx, id) // with their marks
		check(t, err)
		d.lacks(id, one, "dora")
		if users, err := d.enc.Excluded(id, one); len(users) > 0 || err != nil {
			t.Errorf("excluded: %q, %v", users, err)
		}
		d.ticks(id, one, client.Sent)
	}

	ann.enc.SetResendToUnverified(true)
	ann.online()
	dora.readAll(id, "one", "<waiting>")
	for _, d := range others {
		d.ticks(id, one, client.Read)
	}
}

func TestResentReplyIsUnreadInItsThread(t *testing.T) {
	for _, end := range []string{"thread mark", "conversation mark", "deletion"} {
		t.Run(end, func(t *testing.T) {
			w := newWorld(t)
			ann, lost := w.device("ann"), w.device("bob")
			id := ann.direct("bob")
			root := ann.say(id, "root")
			lost.readAll(id, "root")
			ann.ticks(id, root, client.Read)
			code := lost.enableBackup()
			lost.stop()
			reply := ann.sayWith(id, "reply", client.Extras{Thread: root, ThreadOnly: true})
			ann.stop()
			phone := w.device("bob").restoreWith(code)
			has := func(want ...parley.UnreadThread) {
				t.Helper()
				eventually(t, func() string {
					v, _ := phone.Conversation(id)
					return unless(v.Unread() == 0 && slices.Equal(v.UnreadThreads, want), "%d unread and %v, want %v", v.Unread(), v.UnreadThreads, want)
				})
			}
			mark := func() error { return phone.MarkRead(id, 0) }
			if end == "thread mark" {
				mark = func() error { return phone.MarkThreadRead(id, root, 0) }
			}
			phone.reads(id, "root", "<waiting>")
			check(t, mark())
			has()

			ann.online()
			phone.reads(id, "root", "reply")
			check(t, phone.MarkTimelineRead(id, 0))
			phone.restart()
			has(parley.UnreadThread{Root: root, First: reply, Newest: reply, Count: 1})
			if end == "deletion" {
				check(t, ann.Delete(w.ctx, id, reply))
			} else {
				check(t, mark())
			}
			has()
			ann.lacks(id, reply)
		})
	}
}

// An exporter that has not read its own last edit from the log yet lists it before the one that it shows.
func TestArchiveDoesNotUndoAnEdit(t *testing.T) {
	ann, id, seq := editedTwice(t)
	ann.inChange(id, func(c *change) error {
		m := c.record(uint64(seq), pinTimes{})
		slices.Reverse(m.Amendments)
		c.fill(m)
		c.state.Imported = true
		return nil
	})
	eventually(t, func() (fault string) {
		ann.inChange(id, func(c *change) error {
			p, _ := c.plaintext(uint64(seq), nil)
			if _, edit := c.plaintext(uint64(seq), p.Edit); edit.GetText() != "three" {
				fault = "the latest edit is " + edit.GetText()
			}
			return nil
		})
		return fault
	})
}

func TestImportKeepsTheAudienceOfEarlierCopies(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	laptop := ann.link(w.device("ann"))
	id := ann.group("bob")
	agree(id, ann, laptop, bob)
	check(t, laptop.enc.Wait(w.ctx, id))
	seq := uint64(ann.say(id, "one"))
	laptop.reads(id, "one")
	ann.link(laptop)
	laptop.inChange(id, func(c *change) error {
		if m := c.record(seq, pinTimes{}); m.Audience == nil || len(m.LateUsers) > 0 {
			t.Errorf("the message has audience %x and %d late users", m.Audience, len(m.LateUsers))
		}
		return nil
	})
}

func TestImportedMessageWithoutAudienceIsNotDeclined(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.group("bob")
	agree(id, ann, bob)
	seq := uint64(ann.say(id, "one"))
	ann.reads(id, "one")
	ann.inChange(id, func(c *change) error { // as after a resend from another device
		p, _ := c.plaintext(seq, nil)
		p.Audience, p.Relayed = nil, true
		c.keep(seq, nil, p)
		return nil
	})
	laptop := ann.link(w.device("ann"))
	laptop.reads(id, "one")
	laptop.inChange(id, func(c *change) error {
		if p, _ := c.plaintext(seq, nil); p.Audience != nil || !p.Relayed {
			t.Errorf("the message has audience %x, and Relayed is %v", p.Audience, p.Relayed)
		}
		return nil
	})
}
