package e2eetest

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// outline reduces a history to what a device without encryption can know.
func outline(history []message) (all []message) {
	for _, m := range history {
		next := message{Seq: m.Seq, System: m.System, Deleted: m.Deleted, Text: m.Text}
		if m.Kind == "ciphertext" && !m.Deleted {
			next.Text = fmt.Sprintf("ciphertext edited=%t reactions=%d", m.Edited, len(m.Reactions))
		}
		all = append(all, next)
	}
	return all
}

// TestReleasedClients has the SDKs of the latest release, without encryption, as members of a group that becomes encrypted.
func TestReleasedClients(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	must(t, buildRelease())
	d := deploy(t, 1)
	current, server := d.signIn("ann go", "bob go"), d.observe("ann")
	ann, bob, users := current[0], current[1], []string{"bob"}
	var old []*device
	oldUsers := []string{"go-proto", "go-json", "node-proto", "node-json"}
	start := func() {
		for _, user := range oldUsers {
			kind, subprotocol, _ := strings.Cut(user, "-")
			v := d.newDevice(user, platform("released-"+kind))
			v.options, v.pageSize = object{"encryption": false, "subprotocol": subprotocol}, 3
			v.open()
			old = append(old, v)
		}
	}
	for _, user := range oldUsers {
		d.observe(user)
		users = append(users, user)
	}
	start()
	c, plain := ann.create(false, users...), ann.create(false, users...)
	expect := func(unread uint64, want ...message) {
		t.Helper()
		for _, v := range old {
			await(t, func() error {
				s := v.progress(c)
				return unless(s.Last == want[len(want)-1].Seq && s.Unread == unread, "%s has %+v, want %d unread", v.name, s, unread)
			})
			await(t, func() error {
				messages, err := v.tryMessages(c)
				got := outline(messages)
				return errors.Join(err, unless(reflect.DeepEqual(got, want), "%s has %+v, want %+v", v.name, got, want))
			})
		}
	}
	history := []message{{Seq: 1, System: true}, {Seq: ann.say(c, "plain"), Text: "plain"}}
	expect(1, history...)

	server.call(&wire.Request{Describe: &wire.Describe{Conversation: c[:], Encrypt: true}})
	edited, deleted := ann.say(c, "one"), ann.say(c, "two")
	server.awaitEpoch(c, current...)
	ann.do(nil, "edit", c, edited, "edited")
	ann.do(nil, "react", c, edited, "👍")

	// An invalid commit from bob's device makes ann reset the group.
	bob.stop()
	faulty := d.observe("bob")
	faulty.disconnect()
	faulty.options.DeviceID = [16]byte(bob.id)
	g := faulty.group(c)
	h := g.Latest.Handshake
	faulty.call(&wire.Request{Commit: &wire.Commit{Conversation: c[:], Handshake: &wire.Handshake{
		Type: wire.HandshakeType_HANDSHAKE_COMMIT, Version: g.Version, Group: h.Group, Epoch: h.Epoch + 1,
		Commit: &wire.Part{Data: []byte("invalid")}, Tree: h.Tree, GroupInfo: h.GroupInfo,
	}}})
	last := ann.say(c, "three")
	must(t, unless(!slices.Equal(server.group(c).Latest.Handshake.Group, h.Group), "the group was not reset"))

	const ciphertext = "ciphertext edited=false reactions=0"
	history = append(history,
		message{Seq: edited - 1, System: true},
		message{Seq: edited, Text: "ciphertext edited=true reactions=1"},
		message{Seq: deleted, Text: ciphertext},
		message{Seq: last - 1, System: true},
		message{Seq: last, Text: ciphertext})
	expect(4, history...)
	start() // these sync from nothing
	expect(4, history...)

	ann.do(nil, "deleteForEveryone", c, []uint64{deleted})
	history[4] = message{Seq: deleted, Deleted: true}
	for _, v := range old[:len(oldUsers)] {
		v.do(nil, "markRead", c, deleted)
	}
	expect(1, history...)

	for _, v := range old {
		v.checkRefused(c)
		v.say(plain, v.name)
		ann.awaitText(plain, v.name)
	}
	ann.say(plain, "reply")
	for _, v := range old {
		v.awaitText(plain, "reply")
		v.network.mu.Lock()
		connections := len(v.network.conns) / 2
		v.network.mu.Unlock()
		must(t, unless(connections == 1, "%s has connected %d times", v.name, connections))
		v.mu.Lock()
		troubles := v.troubles
		v.mu.Unlock()
		must(t, unless(len(troubles) == 0, "%s has reported %v", v.name, troubles))
	}
	must(t, unless(server.last(c) == last, "the server has stored a plaintext message"))
}

// checkRefused has a device without encryption write to an encrypted conversation. Either its SDK refuses the call, or
// the server refuses the draft.
func (v *device) checkRefused(c id) {
	if err := v.trySend(post{Conversation: c, Text: "refused"}); err != nil {
		refusal, _ := errors.AsType[failure](err)
		must(v.t, unless(refusal.Code == "encrypted", "%w, want the code encrypted", err))
		return
	}
	await(v.t, func() error {
		s := v.progress(c)
		refused := s.Queued == 0 && len(s.Failed) == 1 && strings.Contains(s.Failed["refused"].Error(), "encrypted")
		return unless(refused, "%s has %+v, want one failed draft", v.name, s)
	})
}
