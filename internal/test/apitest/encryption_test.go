package apitest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/wire"
)

func TestEncryptedConversationRefusesPlaintext(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	ann, bob, _ := b.trio()
	on := object{"encrypted": true}
	group, direct := ann.group(bob), ann.direct(bob)
	bob.call("PATCH "+group.path(), on).fails("not_allowed", "admin")
	b.call("PATCH "+ann.channel(bob).admin(), on).fails("not_allowed", "channel")

	for _, c := range []conversation{group, direct} {
		send := func() uint64 {
			return ann.must("POST "+c.path("messages"), object{"text": "before"}, "Idempotency-Key", "key").number("seq")
		}
		seq := send()
		ann.must("PUT "+c.path("messages", seq, "reaction"), object{"emoji": "👍"})
		equal(t, "encrypted at first", ann.get(c.path()).get("encrypted"), nil)
		b.must("PATCH "+c.admin(), on)
		ann.must("PATCH "+c.path(), on)
		b.call("PATCH "+c.admin(), object{"encrypted": false}).fails("bad_request", "cannot be turned off")
		equal(t, "encrypted", list{bob.get(c.path()).get("encrypted"), b.get(c.admin()).get("encrypted")}, list{true, true})
		equal(t, "a retry from before", send(), seq)

		for words, r := range map[string]*response{
			"end-to-end encrypted":     ann.call("POST "+c.path("messages"), object{"text": secret}),
			"an edit must be":          ann.call("PATCH "+c.path("messages", seq), object{"text": secret}),
			"a reaction must be":       ann.call("PUT "+c.path("messages", seq, "reaction"), object{"emoji": "🎉"}),
			"application/octet-stream": ann.call("POST "+c.path("media"), object{"size": 1, "type": "image/png", "sha256": strings.Repeat("0", 64)}),
		} {
			r.fails("encrypted", words)
			equal(t, "status", r.status, 409)
		}
		line := object{"from": ann.name, "at": "2020-01-01T00:00:00Z", "text": secret}
		imported := b.must("POST "+c.admin("messages"), object{"messages": list{line, line}}, "Idempotency-Key", "import")
		equal(t, "imports", imported.get("messages.problem.name"), list{"encrypted", "encrypted"})
		sent := b.must("POST /admin/messages", object{"from": ann.name, "conversation": c, "text": secret})
		equal(t, "the backend's send", sent.get("messages.0.problem.name"), "encrypted")
		ann.call("POST "+c.path("messages"), object{"kind": "ciphertext", "data": []byte(secret)}).fails("bad_request", "MLS private message")
		stale := mlstest.PrivateMessage(nil, 0, []byte{1})
		ann.call("POST "+c.path("messages"), object{"kind": "ciphertext", "data": stale}).fails("stale_epoch", "epoch")
		ann.must("DELETE "+c.path("messages", seq, "reaction"), nil)

		last := bob.get(c.path("messages") + "?limit=1")
		equal(t, "the last message", list{last.get("messages.0.event.type"), last.get("messages.0.event.by_operator")}, list{"encrypted", true})
	}
}

func TestEncryptedConversationInEventsAndExports(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	ann, bob, _ := b.trio()
	c := ann.group(bob)
	id, err := parley.ParseConversationID(string(c))
	check(t, err)
	device := parley.DeviceID{1}
	s, err := ann.dial(client.DialOptions{DeviceID: device})
	check(t, err)
	_, cursor := b.feed("now", "", "id")

	ann.must("PATCH "+c.path(), object{"encrypted": true})
	s.must(&wire.Request{PublishKeys: &wire.PublishKeys{Serial: 1, LastResort: mlstest.NewDevice(ann.name, device, 0).KeyPackage(time.Now())}})
	var group []byte
	for version := range uint64(2) {
		group = slices.Concat(id[:], []byte{15: byte(version)})
		s.must(&wire.Request{Commit: &wire.Commit{Conversation: id[:], Handshake: &wire.Handshake{
			Type: wire.HandshakeType_HANDSHAKE_CREATE, Version: version + 1, Group: group, Tree: &wire.Part{Data: []byte{1}}, GroupInfo: []byte{1},
		}}})
	}
	seal := func(n byte) []byte { return mlstest.PrivateMessage(group, 0, []byte{n}) }
	seq := ann.must("POST "+c.path("messages"), object{"kind": "ciphertext", "data": seal(1)}).number("seq")
	ann.must("PATCH "+c.path("messages", seq), object{"data": seal(2)})
	s.must(&wire.Request{React: &wire.React{Conversation: id[:], Seq: seq, Data: seal(3)}})

	for path, want := range map[string]list{
		"type": {
			"parley.conversation.updated.v1", "parley.conversation.updated.v1",
			"parley.message.created.v1", "parley.message.edited.v1", "parley.reaction.added.v1",
		},
		"data.changed":   {"encrypted", "encryption_reset"},
		"data.encrypted": {true, true},
		"data.kind":      {"ciphertext", "ciphertext"},
		"data.emoji":     {"🔒"},
	} {
		got, _ := b.feed(cursor, "", path)
		equal(t, path, got, want)
	}
	export := b.get("/admin/users/bob/export")
	marks := []string{`"encrypted":true`, `"type":"encrypted"`, `"type":"encryption_reset"`, `"kind":"ciphertext"`}
	if !containsAll(string(export.body), marks) {
		t.Errorf("the export is incomplete: %v", export)
	}
}
