package apitest

import (
	"testing"

	"github.com/parleychat/parley/wire"
)

func TestMarkdown(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	c, live := ann.direct(bob), bob.connect(wire.Binary)
	ann.call("POST "+c.path("messages"), object{"kind": "image", "data": "e30=", "markdown": true}).fails("bad_request", "Markdown")
	old := object{"from": "ann", "at": "2019-05-01T12:00:00Z", "text": "# Old", "markdown": true}
	b.must("POST "+c.admin("messages"), object{"messages": list{old}, "after": 0})
	ann.must("POST "+c.path("messages"), object{"text": "# Sent", "markdown": true})
	ann.must("PATCH "+c.path("messages", 2), object{"text": "# Edited"})
	b.must("POST /admin/messages", object{"from": "ann", "users": names(bob), "text": "# Mailed", "markdown": true})
	b.must("POST "+c.admin("replies"), object{"from": "ann", "markdown": true})
	live.await("the placeholder", func(m *wire.ServerMessage) bool { return m.GetMessage().GetStreaming() && m.Message.Markdown })
	for range 2 {
		b.must("POST "+c.admin("replies", 4, "finish"), object{"text": "# Half", "failed": true})
	}
	live.await("the failure", func(m *wire.ServerMessage) bool { return m.GetAmendment().GetBody().GetFailed() })
	equal(t, "in the history", bob.get(c.path("messages")).get("messages.markdown"), list{true, true, true, true})
	page := bob.get("/conversations")
	equal(t, "Markdown in the preview", page.get("conversations.0.preview.markdown"), true)
	equal(t, "the failure in the preview", page.get("conversations.0.preview.failed"), true)
	b.must("DELETE "+c.admin("messages", 4), nil)
	equal(t, "after the deletion", bob.get(c.path("messages")).get("messages.failed"), list{})
}
