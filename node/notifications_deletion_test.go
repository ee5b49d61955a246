package node

import (
	"fmt"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestClusterClearsADeletedGroup(t *testing.T) {
	t.Parallel()
	w := newIconWorld(t, 0)
	cluster := startShards(t, 1, 2, func(_ int, c *ReplicaConfig) { w.configure(&c.Config) })
	w.server = func() server { return cluster.nodes[0] }
	w.populate()
	keys, err := apikeys.Open(t.Context(), cluster.configs[0].Data)
	if err != nil {
		t.Fatal(err)
	}
	key, err := keys.Create(t.Context(), "test", 0, "conversations")
	if err != nil {
		t.Fatal(err)
	}
	group, phone := parley.ConversationID(w.rooms[2]), w.phones[1] // bob's
	awaitPush := func(kind string, badge uint64) {
		t.Helper()
		testenv.Eventually(t, fmt.Sprint("a push of type ", kind), func() bool {
			return slices.ContainsFunc(phone.inbox.Messages(phone.Address), func(m pushtest.Message) bool {
				return m.Content.Type == kind && m.Content.Conversation == group.String() && m.Content.Badge == badge
			})
		})
	}
	w.say(w.users[0], group[:])
	awaitPush(push.TypeMessage, 1)

	backend := restoreWorld{t: t, server: w.server()}
	backend.must(key, "DELETE /admin/conversations/"+group.String(), "")
	awaitPush(push.TypeClear, 0)
}
