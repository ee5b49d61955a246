package e2eetest

import (
	"slices"
	"testing"

	"github.com/parleychat/parley/wire"
)

// TestIndependentImplementation has ts-mls publish keys, join by a welcome, and exchange messages
// with both SDKs across their commits and its own.
func TestIndependentImplementation(t *testing.T) {
	t.Parallel()
	d := deploy(t, 1)
	other, conn := d.newDevice("tim", tsMLS), d.observe("tim")
	sdks := d.signIn("ann go", "bob node")
	var packages []blob
	other.do(&packages, "packages", blob{identity("tim", id(conn.options.DeviceID))})
	conn.call(&wire.Request{PublishKeys: &wire.PublishKeys{Serial: 1, OneTime: [][]byte{packages[0].Data}, LastResort: packages[1].Data}})
	ann := d.observe("ann")
	c := sdks[0].create(true, "bob")
	ann.awaitKeys(c, sdks...)
	sdks[0].say(c, "before tim")
	ann.awaitEpoch(c, sdks...)
	ann.add(c, "tim")

	var entry uint64
	stream, number := conn.conn.Welcome().Stream, uint32(0)
	// exchange has an SDK send first, and so commit if that is due.
	exchange := func(first int, topic string) {
		for _, v := range []*device{sdks[first], sdks[1-first]} {
			text := topic + " from " + v.name
			seq := v.say(c, text)
			for _, e := range conn.entries(c) {
				if h := e.Handshake; e.Number <= entry || h == nil {
					continue
				} else if h.Welcome != nil {
					other.do(nil, "welcome", blob{h.Welcome.Data}, blob{h.Tree.Data})
				} else if entry > 0 {
					other.do(nil, "process", blob{h.Commit.Data})
				} else {
					continue // from before the welcome
				}
				entry = e.Number
			}
			messages := conn.messages(c)
			m := messages[slices.IndexFunc(messages, func(m *wire.Message) bool { return m.Seq == seq })]
			var plaintext blob
			other.do(&plaintext, "process", blob{m.Data})
			var content wire.Content
			must(t, content.UnmarshalVT(plaintext.Data))
			must(t, unless(content.Text == text, "ts-mls decrypts %q, want %q", content.Text, text))
		}

		text := topic + " from ts-mls"
		plaintext, err := (&wire.Content{Kind: wire.Kind_KIND_TEXT, Text: text}).MarshalVT()
		must(t, err)
		number++
		var ciphertext blob
		other.do(&ciphertext, "encrypt", blob{plaintext})
		send := &wire.Send{Conversation: c[:], Stream: stream, Number: number, Kind: wire.Kind_KIND_CIPHERTEXT, Data: ciphertext.Data}
		conn.call(&wire.Request{Send: send})
		var theirs status
		other.do(&theirs, "status")
		for _, v := range sdks {
			from, ours := v.awaitText(c, text).From, v.status(c)
			if from != "tim" || ours.Epoch != theirs.Epoch || ours.Authenticator != theirs.Authenticator {
				t.Fatalf("%s has a message from %s and %+v; ts-mls has %+v", v.name, from, ours, theirs)
			}
		}
	}
	exchange(0, "after the welcome")

	d.observe("cat")
	ann.add(c, "cat")
	exchange(1, "after a commit in Node.js")
	ann.remove(c, "cat")
	exchange(0, "after a commit in Go")

	var made struct{ Commit, Tree, GroupInfo blob }
	other.do(&made, "commit")
	g := conn.group(c)
	conn.call(&wire.Request{Commit: &wire.Commit{Conversation: c[:], Handshake: &wire.Handshake{
		Type: wire.HandshakeType_HANDSHAKE_COMMIT, Version: g.Version, Group: g.Latest.Handshake.Group, Epoch: g.Latest.Handshake.Epoch + 1,
		Commit: &wire.Part{Data: made.Commit.Data}, Tree: &wire.Part{Data: made.Tree.Data}, GroupInfo: made.GroupInfo.Data,
	}}})
	entry = conn.group(c).Latest.Number
	sdks = append(sdks, d.signIn("ann node")...) // it joins from the GroupInfo of ts-mls
	ann.awaitEpoch(c, sdks...)
	exchange(0, "after a commit in ts-mls")
	if group := conn.group(c).Latest.Handshake.Group; !slices.Equal(group, g.Latest.Handshake.Group) {
		t.Error("the group was replaced")
	}
}
