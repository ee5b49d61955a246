package e2ee

import (
	"net/http"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/node"
)

func (w *world) deleteConversation(key string, id parley.ConversationID) {
	w.t.Helper()
	check(w.t, server.Request(w.ctx, http.DefaultClient, http.MethodDelete, w.node.URL()+"/v1/admin/conversations/"+id.String(), key, "", nil))
}

func TestDeletedConversation(t *testing.T) {
	w := newWorld(t)
	keys, err := node.OpenAPIKeyClient(w.ctx, w.config.Data)
	check(t, err)
	key, err := keys.Create(w.ctx, "test", 0, auth.Scopes...)
	check(t, err)
	ann, bob, away := w.device("ann"), w.device("bob"), w.device("bob")
	direct, group := ann.direct("bob"), ann.group("bob")
	for _, id := range []parley.ConversationID{direct, group} {
		ann.say(id, "old secret")
		bob.reads(id, "old secret")
		away.reads(id, "old secret")
	}
	away.stop()
	w.deleteConversation(key, direct)
	w.deleteConversation(key, group)
	ann.forgets("old secret")
	bob.forgets("old secret")

	bob.direct("ann")
	bob.say(direct, "new")
	ann.reads(direct, "new")
	away.online()
	away.forgets("old secret")
	agree(direct, ann, bob, away)
	ann.say(direct, "reply")
	bob.reads(direct, "new", "reply")
	away.reads(direct, "new", "reply")
}
