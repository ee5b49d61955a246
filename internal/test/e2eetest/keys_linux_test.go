package e2eetest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// TestFormerDevicesDecryptNothing copies the key stores of four devices, and then removes or
// revokes one after the other. Given the whole conversation, each copy must decrypt exactly what
// was sent until then. Each SDK makes the commit after a removal and after a revocation.
func TestFormerDevicesDecryptNothing(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	d := deploy(t, 1)
	devices := d.signIn("ann go", "bob node", "cat node", "dan go", "bob node", "ann go")
	senders, victims := devices[:2], devices[2:]
	ann := d.observe("ann")
	c := senders[0].create(true, "bob", "cat", "dan")
	ann.awaitKeys(c, devices...)
	senders[0].say(c, "hello")
	ann.awaitEpoch(c, devices...)
	for _, v := range victims {
		v.stop()
	}
	start := ann.last(c)

	var sent []string
	speak := func(first int) {
		for _, v := range []*device{senders[first], senders[1-first]} {
			text := fmt.Sprint("secret ", len(sent))
			seq := v.say(c, text)
			v.do(nil, "edit", c, seq, text+" edit")
			v.do(nil, "react", c, seq, text+" reaction")
			sent = append(sent, text, text+" edit", text+" reaction")
		}
	}
	speak(0)
	readable := make(map[*device][]string)
	for i, v := range victims {
		readable[v] = slices.Sorted(slices.Values(sent))
		if i < 2 {
			ann.remove(c, v.user)
		} else {
			d.observe(v.user).revoke(v.id)
		}
		speak(i % 2)
	}
	newcomer := d.signIn("eve go")[0] // for a later welcome
	newcomer.stop()
	ann.add(c, "eve")
	speak(0)

	// Everything that the server has, including the welcome, which only its device may fetch.
	eve := d.observe("eve")
	eve.disconnect()
	eve.options.DeviceID = parley.DeviceID(newcomer.id)
	entries := slices.Concat(ann.entries(c), eve.entries(c))
	welcomed := slices.ContainsFunc(entries, func(e *wire.Entry) bool { return e.Handshake.GetWelcome() != nil })
	must(t, unless(welcomed, "no welcome was collected"))
	var ciphertexts [][]byte
	for _, m := range ann.messages(c) {
		if m.Seq > start && m.Event == nil {
			edits := ann.call(&wire.Request{Edits: &wire.GetEdits{Conversation: c[:], Seq: m.Seq}}).Edits
			ciphertexts = append(ciphertexts, edits.Bodies[0].Data)
		}
	}
	for _, e := range ann.entries(c) {
		if e.Handshake == nil && !e.Note {
			ciphertexts = append(ciphertexts, e.Data)
		}
	}
	must(t, unless(len(ciphertexts) == len(sent), "collected %d of %d ciphertexts", len(ciphertexts), len(sent)))

	for _, v := range victims {
		var got []string
		for _, m := range decryptAll(t, v.records(), c, entries, ciphertexts) {
			var content wire.Content
			must(t, content.UnmarshalVT(m.Plaintext))
			got = append(got, content.Text)
		}
		if slices.Sort(got); !slices.Equal(got, readable[v]) {
			t.Errorf("the keys of %s decrypt\n%q, want\n%q", v.name, got, readable[v])
		}
	}
}

// decryptAll tries every ciphertext in every state that some keys can reach with the handshakes.
func decryptAll(t *testing.T, records []record, c id, entries []*wire.Entry, ciphertexts [][]byte) (messages []mls.Message) {
	conversation := parley.ConversationID(c)
	module := loadModule(t, records, mls.DeviceScope, conversation)
	decrypt := func() {
		for _, ciphertext := range ciphertexts {
			if m, err := module.Decrypt(conversation, ciphertext); err == nil {
				messages = append(messages, m)
			}
		}
	}
	decrypt()
	for _, e := range entries {
		if h := e.Handshake; h != nil { // only what can be decrypted afterwards counts
			_, _ = module.Process(conversation, h.Commit.GetData(), h.Roster, time.UnixMicro(e.At))
			decrypt()
			_, _ = module.Welcome(conversation, h.Welcome.GetData(), h.Tree.GetData(), h.Roster, time.UnixMicro(e.At))
			decrypt()
		}
	}
	must(t, module.Close())
	return messages
}

// TestSubstitutedKeysAreNoticed plays an operator who can issue tokens. It replaces the key of
// cat's device under the same device ID, and then adds another device.
func TestSubstitutedKeysAreNoticed(t *testing.T) {
	t.Parallel()
	d := deploy(t, 1)
	devices := d.signIn("ann go", "bob node", "cat go")
	contacts, cat, server := devices[:2], devices[2], d.observe("ann")
	c := contacts[0].create(true, "bob", "cat")
	server.awaitKeys(c, devices...)
	contacts[0].say(c, "hello")
	server.awaitEpoch(c, devices...)
	for _, v := range devices { // a device pins the members' account keys after it joins, and before it shows a message
		v.awaitText(c, "hello")
	}
	for _, v := range contacts {
		ours, theirs, notices := v.safety(c, "cat"), cat.safety(c, v.user), v.status(c).Notices
		agreed := len(ours.Number) == 60 && ours == theirs && len(notices) == 0
		must(t, unless(agreed, "%s has %v and the notices %v; cat has %v", v.name, ours, notices, theirs))
	}
	cat.stop()

	for i, claimed := range []id{cat.id, {}} {
		before, notices := make(map[*device]safety), make(map[*device]int)
		for _, v := range contacts {
			err := v.try(nil, "encryption.verify", c, "cat", v.safety(c, "cat").Number)
			before[v], notices[v] = v.safety(c, "cat"), len(v.status(c).Notices)
			signed := i == 0 // the first impostor is not
			must(t, unless((err == nil) == signed && before[v].Verified == signed, "%s has %v after verifying cat: %v", v.name, before[v], err))
		}
		impostor := d.newDevice("cat", goSDK)
		if claimed != (id{}) {
			impostor.claim(claimed)
		}
		impostor.open()
		impostor.identify()
		must(t, unless((impostor.id == cat.id) == (i == 0), "the impostor has the ID %x", impostor.id))
		await(t, func() error { return unless(impostor.status(c).Authenticator != "", "the impostor has not joined") })
		text := fmt.Sprint("intercepted ", i)
		contacts[i].say(c, text)
		impostor.awaitText(c, text)
		server.awaitEpoch(c, contacts...)
		for _, v := range contacts {
			if now := v.safety(c, "cat"); len(now.Number) != 60 || now.Number == before[v].Number || now.Verified {
				t.Errorf("%s had %v, and has %v with impostor %d", v.name, before[v], now, i)
			}
			await(t, func() error {
				added := v.status(c).Notices[notices[v]:]
				return unless(slices.Equal(slices.Compact(added), []string{"cat"}), "%s has the new notices %v", v.name, added)
			})
		}
	}
}
