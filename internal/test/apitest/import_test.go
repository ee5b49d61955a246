package apitest

import (
	"testing"

	"github.com/parleychat/parley/wire"
)

func TestQuietImportIsNeitherPushedNorUnread(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	c := ann.group(bob, cem)
	bob.must("PUT "+c.path("marks"), object{"read": ann.say(c, "unread for cem")})
	s := bob.connect(wire.Binary)
	imported := func(text string, quiet bool) {
		message := object{"from": ann.name, "at": "1969-07-20T20:17:00Z", "text": text}
		b.must("POST "+c.admin("messages"), object{"quiet": quiet, "messages": list{message}}, "Idempotency-Key", text)
	}
	imported("quiet", true)
	equal(t, "unread for a member who had read everything", bob.get(c.path()).number("unread"), uint64(0))
	equal(t, "unread for a member who had not", cem.get(c.path()).number("unread"), uint64(2))
	imported("loud", false)
	s.awaitText("loud")
	s.never("the quiet message", func(m *wire.ServerMessage) bool { return m.GetMessage().GetText() == "quiet" })
	equal(t, "unread after an ordinary import", bob.get(c.path()).number("unread"), uint64(1))
}
