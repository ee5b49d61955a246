package e2eetest

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// TestStolenToken has devices sign in with nothing but cat's token, and others join later. All of them ask
// for every earlier message of two authors, one with each SDK.
func TestStolenToken(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	d := deploy(t, 1)
	devices := d.signIn("ann go", "bob node", "cat go", "eve go")
	authors, cat, eve, server := devices[:2], devices[2], devices[3], d.observe("ann")
	c := authors[0].create(true, "bob", "cat")
	server.call(&wire.Request{Describe: &wire.Describe{Conversation: c[:], Policy: &wire.Policy{OpenHistory: true}}})
	speak := func() (sent []message) {
		for _, v := range authors {
			text := rand.Text()
			sent = append(sent, message{From: v.user, Text: text, Seq: v.say(c, text)})
		}
		return sent
	}
	read := speak()
	cat.awaitText(c, read[1].Text)
	cat.do(nil, "markRead", c, read[1].Seq)
	for i, v := range authors {
		await(t, func() error { return unless(v.readBy(c, read[i].Text, "cat"), "%s has no receipt from cat", v.name) })
		v.verify(c, "cat")
	}
	cat.stop()
	unread := speak()

	// eve joins later, and keeps her keys for the end. The server tells dan that he has always been a member.
	eve.stop()
	server.add(c, "eve")
	authors[0].say(c, "welcome, eve")
	eve.launch()
	eve.open()
	server.awaitEpoch(c, eve)
	eve.stop()
	dan := d.newDevice("dan", nodeJS)
	dan.network.setFilter(editing(func(e *wire.Event) {
		if slices.Contains(e.Users, "dan") {
			e.Type, e.Users = wire.EventType_EVENT_DESCRIBED, nil
		}
	}))
	dan.open()
	dan.identify()
	server.add(c, "dan")

	thieves := d.signIn("cat go", "cat node")
	expect := func() {
		t.Helper()
		for _, thief := range thieves {
			thief.awaitStates(c, read, "history", "history")
			thief.awaitStates(c, unread, "waiting", "waiting")
		}
		dan.awaitStates(c, slices.Concat(read, unread), "history", "history", "history", "history")
	}
	for i, v := range authors {
		await(t, func() error {
			requests, s := v.resendRequests(c), v.status(c)
			err := unless(len(requests) == 2 && slices.Contains(s.Notices, "cat"), "%s has the requests %+v and %+v", v.name, requests, s)
			for _, r := range requests {
				flagged := r.User == "cat" && slices.Contains(s.Unverified, r.Device) && !v.safety(c, "cat").Verified
				err = errors.Join(err, unless(flagged && slices.Min(r.Seqs) == unread[i].Seq, "%s has %+v and %+v", v.name, r, s))
			}
			return err
		})
	}
	expect()

	// A token is enough to publish another account key, which signs the thief's device.
	thieves[0].do(nil, "encryption.resetIdentity")
	for _, v := range authors {
		await(t, func() error {
			verified, s := v.safety(c, "cat").Verified, v.status(c)
			return unless(!verified && !slices.Contains(s.Unverified, thieves[0].id), "%s has not seen the new key: %+v", v.name, s)
		})
	}
	thieves[0].do(nil, "markRead", c, server.last(c))
	await(t, func() error {
		return unless(server.members(c)["cat"].Read >= unread[1].Seq, "the thief has sent no read mark")
	})
	speak()
	expect()

	for i, v := range authors {
		must(t, unless(!v.readBy(c, unread[i].Text, "cat"), "%s shows a message as read that cat lacks", v.name))
		v.do(nil, "encryption.approveResend", c, "dan")
		refusal, _ := errors.AsType[failure](v.try(nil, "encryption.approveResend", c, "cat"))
		must(t, unless(refusal.Code == "bad_request", "%s answers an approval that fits two devices with %v", v.name, refusal))
		approved, other := thieves[i], thieves[1-i]
		v.do(nil, "encryption.approveResend", c, "cat", approved.id)
		approved.awaitStates(c, unread[i:i+1], "readable")
		approved.do(nil, "markRead", c, server.last(c))
		await(t, func() error { return unless(v.readBy(c, unread[i].Text, "cat"), "%s has no receipt from cat", v.name) })
		must(t, unless(other.states(c, unread[i:i+1])[0] != "readable", "%s reads what was approved for %s", other.name, approved.name))
		for _, thief := range thieves {
			thief.awaitStates(c, read, "history", "history")
		}
	}
	dan.awaitStates(c, slices.Concat(read, unread), "history", "history", "history", "history")
	checkResendsAreOpaque(eve, c, server.entries(c), slices.Concat(read, unread))
}

// checkResendsAreOpaque decrypts the notes with the keys of a stopped member.
func checkResendsAreOpaque(v *device, c id, entries []*wire.Entry, earlier []message) {
	var notes [][]byte
	for _, e := range entries {
		if e.Note {
			notes = append(notes, e.Data)
		}
	}
	resent, asked := make(map[string]bool), make(map[string]bool)
	for _, m := range decryptAll(v.t, v.records(), c, entries, notes) {
		var content wire.Content
		must(v.t, content.UnmarshalVT(m.Plaintext))
		resend := content.Note.GetResend()
		for _, user := range []string{"ann", "bob", "cat", "dan"} {
			if bytes.HasPrefix(identity(user, id{}), m.User[:]) {
				resent[user] = resent[user] || bytes.HasPrefix(resend.GetData(), []byte(ageHeader))
				asked[user] = asked[user] || slices.ContainsFunc(content.Note.GetWant(), func(s *wire.Span) bool { return s.From <= earlier[0].Seq })
			}
		}
		var h haystack
		h.add(m.Plaintext)
		for _, x := range earlier {
			must(v.t, unless(!h.contains(x.Text), "%s finds message %d in a note", v.name, x.Seq))
		}
	}
	seen := resent["ann"] && resent["bob"] && asked["cat"] && asked["dan"]
	must(v.t, unless(seen, "%s sees resends by %v and requests by %v", v.name, resent, asked))
}

func (v *device) readBy(c id, text, user string) bool {
	receipts, err := v.tryReceiptsOf(c, func(m message) bool { return m.Text == text })
	must(v.t, err)
	return slices.ContainsFunc(receipts, func(r receipt) bool { return slices.Contains(r.ReadBy, user) })
}

// states returns how a device shows each message: readable, waiting, history, invalid or absent.
func (v *device) states(c id, messages []message) (states []string) {
	var history []message
	await(v.t, func() (err error) {
		history, err = v.tryMessages(c)
		return err
	})
	for _, want := range messages {
		state := "absent"
		for _, m := range history {
			switch {
			case m.Seq != want.Seq:
			case m.Waiting:
				state = "waiting"
			case m.Unreadable != "":
				state = m.Unreadable
			case m.Text == want.Text && m.From == want.From:
				state = "readable"
			default:
				state = fmt.Sprintf("%+v", m)
			}
		}
		states = append(states, state)
	}
	return states
}

func (v *device) awaitStates(c id, messages []message, want ...string) {
	v.t.Helper()
	await(v.t, func() error {
		got := v.states(c, messages)
		for i, state := range got {
			must(v.t, unless(state != "readable" || want[i] == state, "%s can read message %d", v.name, messages[i].Seq))
		}
		return unless(slices.Equal(got, want), "%s shows %v, want %v", v.name, got, want)
	})
}
