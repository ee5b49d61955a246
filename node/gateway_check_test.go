package node

import (
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/redistest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestSyncAttachesOnlyWhereNeeded(t *testing.T) {
	testenv.Require(t, "redis-server", "redis-cli")
	t.Parallel()
	redis, err := redistest.StartStandalone(false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = redis.Close() }) // it only removes a directory
	w := &registryWorld{redis: redis, idle: time.Hour}
	w.trio = startShards(t, 1, 4, func(_ int, c *ReplicaConfig) { c.Presence.Addresses, c.registryIdle = redis.Addresses(), w.idle })
	g, home := w.gateway(redis.Addresses()), shardOfUser("ann")
	w.sender = connect(t, w.nodes[0], "sender", wire.Binary)
	ann, _ := connect(t, g, "ann", wire.Binary), connect(t, w.nodes[0], "bob", wire.Binary)
	var rooms, others []*registryRoom
	for i := range shard.ID(3) {
		rooms = append(rooms, w.room((home+2+2*i)%8, []string{"ann"}))
		others = append(others, w.room((home+2+2*i)%8, []string{"bob"}))
	}
	var cursor []byte
	sync := func() []*wire.State {
		w.send(others...) // the next sync lists a shard's very last change again
		p := ann.persist(&wire.Request{Sync: &wire.Sync{Cursor: cursor}}).GetSyncPage()
		cursor = p.GetCursor()
		if p == nil || p.More || p.Unavailable {
			t.Fatalf("got %v", p)
		}
		return p.States
	}
	leave := func() {
		_ = ann.conn.Close() // the server's part is awaited
		testenv.Eventually(t, "the logout", func() bool { return w.attached("ann") == 0 && registryStatsOf(g).Users == 0 })
	}
	// A slow Redis or shard makes a sync attach the session, so this may take several attempts.
	returnUnattached := func() {
		testenv.Eventually(t, "a sync that attaches only to the home", func() bool {
			leave()
			ann = connect(t, g, "ann", wire.Binary)
			return len(sync()) == 0 && w.attached("ann") == 1
		})
	}
	isPush := func(m *wire.ServerMessage, r *registryRoom) bool {
		return string(m.GetMessage().GetConversation()) == string(r.id[:])
	}
	sync()
	// If a leader's lookup in Redis times out, the session gets a prompt to sync instead of the push.
	testenv.Eventually(t, "pushes to an unattached session", func() bool {
		prompts := registryStatsOf(g).Prompts
		returnUnattached()
		for _, r := range rooms {
			w.send(r)
			if m := ann.await("a push", func(m *wire.ServerMessage) bool {
				return isPush(m, r) || (m.Check != nil && registryStatsOf(g).Prompts > prompts)
			}); m.Check != nil {
				return false
			}
		}
		return true
	})
	sync()
	leave()
	w.send(rooms[1])
	ann = connect(t, g, "ann", wire.Binary)
	if states := sync(); len(states) != 1 || parley.ConversationID(states[0].Conversation) != rooms[1].id {
		t.Fatalf("after one change: %v", states)
	}

	// The entry cannot be written, while the leaders can read.
	returnUnattached()
	leave()
	_, err = redis.AskMaster(0, "CONFIG", "SET", "maxmemory", "1")
	w.check(err)
	ann = connect(t, g, "ann", wire.Binary)
	if sync(); w.attached("ann") != 4 {
		t.Errorf("attached to %d shards without an entry", w.attached("ann"))
	}
	_, err = redis.AskMaster(0, "CONFIG", "SET", "maxmemory", "0")
	w.check(err)
	returnUnattached()

	// The follower of a channel is attached although nothing has changed.
	var channel registryRoom
	for channel.id == (parley.ConversationID{}) || shardOfConversation(channel.id) == home {
		channel.id = parley.ConversationID(w.sender.persist(&wire.Request{Create: &wire.Create{Title: "news", Channel: true}}).State.Conversation)
	}
	code := w.sender.persist(&wire.Request{Invite: &wire.Invite{Conversation: channel.id[:]}}).Invites.Invites[0].Code
	wantCode(t, ann.persist(&wire.Request{Join: &wire.Join{Code: code}}), parley.OK)
	sync()
	leave()
	ann = connect(t, g, "ann", wire.Binary)
	sync()
	w.send(&channel)
	ann.await(strict.Marker+"the post", func(m *wire.ServerMessage) bool { return isPush(m, &channel) })
}
