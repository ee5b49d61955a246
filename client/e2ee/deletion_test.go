package e2ee

import (
	"net/http"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/node"
)

func (w *world) deleteConversation(key string, id parley.ConversationID) {
	w.t.Helper()
	check(w.t, server.Request(w.ctx, http.DefaultClient, http.MethodDelete, w.node.URL()+"/v1/admin/conversations/"+id.String(), key, "", nil))
}

func TestDeletedConversation(t *testing.T) {
	w := newWorld(t, func(c *node.Config) { c.Chat.Engine.EraseWithin = 500 * time.Millisecond })
	keys, err := apikeys.Open(w.ctx, w.config.Data)
	check(t, err)
	key, err := keys.Create(w.ctx, "test", 0, auth.Scopes...)
	check(t, err)
	ann, bob, away := w.device("ann"), w.device("bob"), w.device("bob")
	direct, group := ann.direct("bob"), ann.group("bob")
	for _, id := range []parley.ConversationID{direct, group} {
		seq := ann.say(id, "old secret")
		check(t, ann.React(w.ctx, id, seq, "👍"))
		bob.reads(id, "old secret 👍1")
		away.reads(id, "old secret 👍1")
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

	eventually(t, func() string { return unless(w.node.Stats().Engine.Erasing == 0, "messages wait for their erasure") })
	check(t, w.node.Close())
	report, err := verify.Folder(vfs.Default, w.config.Data, nil)
	if check(t, err); len(report.Flaws) > 0 {
		t.Errorf(strict.Marker+"verify: %q", report.Flaws)
	}
}
