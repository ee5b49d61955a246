package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/routing/route"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/redistest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// registryWorld is a node with four shards of two partitions each, and separate gateways.
type registryWorld struct {
	*trio
	redis  *redistest.Cluster
	idle   time.Duration
	sender *device
}

// registryRoom is a group whose first entry is its creation.
type registryRoom struct {
	id      parley.ConversationID
	sent    uint32
	readers []*client.Client
}

func (w *registryWorld) gateway(redis []string) *Gateway {
	c := GatewayConfig{
		Peers: w.configs[0].Peers, Listen: "127.0.0.1:0", AdminListen: "127.0.0.1:0", Logger: quiet(), DrainTimeout: 1, registryIdle: w.idle,
	}
	c.Redis.Addresses, c.Gateway.SyncSpread = redis, testenv.Size(time.Millisecond, time.Millisecond, 0)
	g, err := OpenGateway(c)
	w.check(err)
	w.t.Cleanup(func() { w.check(g.Close()) })
	<-g.Joined()
	return g
}

func (w *registryWorld) open(g *Gateway, user string) *client.Client {
	_, token := askToken(w.t, g, "application/json", `{"user":"`+user+`"}`)
	c, err := client.Open(client.Options{
		URL: "ws" + strings.TrimPrefix(g.URL(), "http") + "/ws", Store: client.NewMemoryStore(), Logger: quiet(), CatchUpMax: 1 << 20,
		Token: func(context.Context) (string, error) { return token, nil },
	})
	w.check(err)
	w.t.Cleanup(func() { _ = c.Close() }) // it may be closed already
	testenv.Eventually(w.t, "a login", func() bool { return c.User() != "" })
	return c
}

func shardOfConversation(id parley.ConversationID) shard.ID {
	return shard.Partition(parley.DefaultTenant, id, 8) / 2 * 2
}

func shardOfUser(user string) shard.ID {
	return chat.HomePartition(parley.DefaultTenant, user, 8) / 2 * 2
}

// room creates a group on a shard.
func (w *registryWorld) room(on shard.ID, members []string, readers ...*client.Client) *registryRoom {
	for {
		m := w.sender.persist(&wire.Request{Create: &wire.Create{Title: "garden"}})
		wantCode(w.t, m, parley.OK)
		if id := parley.ConversationID(m.State.Conversation); shardOfConversation(id) == on {
			wantCode(w.t, w.sender.persist(&wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: id[:], Add: members}}), parley.OK)
			return &registryRoom{id: id, readers: readers}
		}
	}
}

// send sends a message to each room, without a retry. It returns a function that reports whether
// every reader holds every message up to these.
func (w *registryWorld) send(rooms ...*registryRoom) (delivered func() bool) {
	w.t.Helper()
	last := make([]parley.Seq, len(rooms))
	for i, r := range rooms {
		r.sent++
		m := w.sender.askOnce(w.sender.text(r.id[:], r.sent, "hello"))
		last[i] = parley.Seq(m.GetSent().GetSeq())
		if last[i] == 0 {
			w.t.Fatalf("a send failed: %v", m)
		}
		w.sender.told = nil
	}
	return func() bool {
		for i, r := range rooms {
			for _, c := range r.readers {
				v, _ := c.Conversation(r.id) // it holds nothing of an unknown one
				if !slices.ContainsFunc(v.Held, func(h parley.SeqRange) bool { return h.From <= 3 && h.To >= last[i] }) {
					return false
				}
			}
		}
		return true
	}
}

// attached returns the number of shards to which a user is attached.
func (w *registryWorld) attached(user string) (n int) {
	for id := shard.ID(0); id < 8; id += 2 {
		_, l := w.shardLeader(id)
		ids, err := chat.DirectoryOf(l.service).Find(w.t.Context(), parley.DefaultTenant, user)
		w.check(err)
		n += truth(l.hub.Online(ids[0], 0))
	}
	return n
}

func (w *registryWorld) awaitDetached(users ...string) {
	w.t.Helper()
	for _, user := range users {
		testenv.Eventually(w.t, user+" to be attached only to their home", func() bool { return w.attached(user) == 1 })
	}
}

func registryStatsOf(g *Gateway) route.RegistryStats {
	s, _ := g.registryStats()
	return s
}

// The long form keeps Redis down for 60 seconds, and logs how long the delivery took after that.
func TestConnectionRegistry(t *testing.T) {
	testenv.Require(t, "redis-server", "redis-cli")
	t.Parallel()
	redis, err := redistest.Start()
	if err != nil {
		t.Fatal(err)
	}
	w := &registryWorld{redis: redis, idle: testenv.Size(300*time.Millisecond, 300*time.Millisecond, 2*time.Second)}
	t.Cleanup(func() { _ = redis.Close() }) // it only removes a directory
	w.trio = startShards(t, 1, 4, func(_ int, c *ReplicaConfig) { c.Presence.Addresses, c.registryIdle = redis.Addresses(), w.idle })
	gateways := []*Gateway{w.gateway(redis.Addresses()), w.gateway(redis.Addresses())}
	aside, plain := w.gateway(redis.Addresses()), w.gateway(nil)
	w.sender = connect(t, w.nodes[0], "sender", wire.Binary)

	var users []string
	readers := []*client.Client{w.open(plain, "plain")}
	for i := range testenv.Size(2, 2, 40) {
		users = append(users, fmt.Sprint("user", i))
		readers = append(readers, w.open(gateways[i%2], users[i]))
	}
	var rooms []*registryRoom
	for id := shard.ID(0); id < 8; id += 2 {
		rooms = append(rooms, w.room(id, append(users, "plain"), readers...))
	}

	// Pushes reach detached sessions, and no gateway without a recipient.
	raw := connect(t, aside, "raw", wire.Binary) // it never syncs
	w.awaitDetached(users...)
	testenv.Eventually(t, strict.Marker+"the first messages", w.send(rooms...))
	if n, s := w.attached("plain"), registryStatsOf(aside); n != 4 || s.Pushes != 0 {
		t.Errorf("a gateway without Redis is attached to %d shards; one without recipients has %+v", n, s)
	}

	// A conversation on a shard that the session has never used arrives live.
	testenv.Eventually(t, "the entry", func() bool { s := registryStatsOf(aside); return s.Written > 0 && s.Impaired == 0 })
	w.awaitDetached("raw") // it was attached if Redis was slow at first
	fresh := w.room((shardOfUser("raw")+2)%8, []string{"raw"})
	before := registryStatsOf(aside).Pushes
	w.send(fresh)
	w.send(fresh)
	for _, seq := range []uint64{2, 3, 4} {
		if m := raw.await("a push", func(m *wire.ServerMessage) bool { return m.Message != nil }); m.Message.Seq != seq {
			t.Fatalf("got %v, want message %d", m, seq)
		}
	}
	if n, s := w.attached("raw"), registryStatsOf(aside); n != 1 || s.Pushes > before+4 { // with one state
		t.Errorf("attached to %d shards, with %+v", n, s)
	}

	// A flush makes detached sessions sync.
	w.awaitDetached(users...)
	prompts := registryStatsOf(gateways[0]).Prompts
	for i := range redistest.Masters {
		_, err := redis.AskMaster(i, "FLUSHALL")
		w.check(err)
	}
	testenv.Eventually(t, strict.Marker+"the messages after a flush", w.send(rooms...))
	testenv.Eventually(t, "a rewrite", func() bool { s := registryStatsOf(gateways[0]); return s.Rewrites >= 256 && s.Prompts > prompts })

	w.awaitDetached(users...)
	w.outage(gateways[0], rooms)
	w.awaitDetached(users...)
	w.follow(gateways)

	// A node without Redis has all sessions attached.
	raw = connect(t, aside, "raw", wire.Binary) // the first answers no pings, so a long outage closes it
	w.stop(0)
	w.configs[0].Presence.Addresses = nil
	w.start(0)
	w.awaitShards(4)
	testenv.Eventually(t, "all attachments", func() bool { return w.attached("raw") == 4 })
	w.sender, fresh.sent = connect(t, w.nodes[0], "sender", wire.Binary), 0
	w.send(fresh)
	raw.await("a push", func(m *wire.ServerMessage) bool { return m.GetMessage().GetSeq() == 5 })
}

// outage stops Redis and starts it empty, while messages are sent.
func (w *registryWorld) outage(g *Gateway, rooms []*registryRoom) {
	t, prompts := w.t, registryStatsOf(g).Prompts
	for i := range redistest.Masters {
		w.check(w.redis.Kill(i))
	}
	until, delivered := time.Now().Add(testenv.Size(0, 0, time.Minute)), w.send(rooms...)
	testenv.Eventually(t, "delivery without Redis", delivered)
	testenv.Eventually(t, "the health line", func() bool {
		_, body := get(t, g.URL()+"/readyz")
		return strings.Contains(body, `"degraded"`) && strings.Contains(body, "registry_unreachable")
	})
	if _, body := get(t, g.AdminURL()+"/metrics"); !strings.Contains(body, "parley_registry_unreachable_buckets") {
		t.Errorf("metrics:\n%s", body)
	}

	// A user logs in and syncs. Their only conversation is made afterwards, and stays quiet.
	newcomer := w.open(g, "newcomer")
	load := func(done func() bool) {
		for tick := time.Tick(20 * time.Millisecond); !done(); <-tick {
			delivered = w.send(rooms...)
		}
	}
	load(func() bool { return time.Now().After(until) })
	back := make(chan error, 1)
	go func() {
		var err error
		for i := range redistest.Masters {
			err = errors.Join(err, w.redis.Restart(i))
		}
		back <- errors.Join(err, w.redis.WaitReady())
	}()
	first := time.Now().Add(time.Second) // a restarted master serves nothing for two seconds
	load(func() bool { return time.Now().After(first) })
	lone := w.send(w.room((shardOfUser("newcomer")+2)%8, []string{"newcomer"}, newcomer))
	load(func() bool { return len(back) > 0 })
	w.check(<-back)
	returned, all := time.Now(), delivered
	load(func() bool { return (all() && lone()) || time.Since(returned) > late })
	if !all() || !lone() {
		t.Fatalf(strict.Marker+"messages are missing: the groups are complete: %v, the newcomer's: %v", all(), lone())
	}
	prompts = registryStatsOf(g).Prompts - prompts
	t.Logf("%d messages to %d readers; all had everything %v after Redis returned; one gateway prompted %d syncs",
		int(rooms[0].sent)*len(rooms), len(rooms[0].readers), time.Since(returned).Round(time.Millisecond), prompts)
	if limit := 12 * len(rooms[0].readers); prompts > uint64(limit) { // a session can hear of it from each shard
		t.Errorf("%d prompts to sync, more than %d", prompts, limit)
	}
	testenv.Eventually(t, strict.Marker+"the last messages", delivered)
	testenv.Eventually(t, "health", func() bool { return g.health().Status == "ok" })
}

// follow checks that a device gets a channel's posts after another device of its user has joined.
func (w *registryWorld) follow(gateways []*Gateway) {
	ctx, owner := w.t.Context(), w.open(gateways[0], "owner")
	joining, other := w.open(gateways[0], "follower"), w.open(gateways[1], "follower")
	channel, err := owner.CreateChannel(ctx, "news")
	for err == nil && shardOfConversation(channel.ID) == shardOfUser("follower") {
		channel, err = owner.CreateChannel(ctx, "news")
	}
	w.check(err)
	invitation, err := owner.Invite(ctx, channel.ID, time.Time{}, 0)
	w.check(err)
	_, err = joining.Join(ctx, invitation.Code)
	w.check(errors.Join(err, joining.Close()))
	testenv.Eventually(w.t, "the other device to attach", func() bool {
		_, err := other.Conversation(channel.ID)
		return err == nil && w.attached("follower") == 2 && registryStatsOf(gateways[0]).Pending == 0
	})
	time.Sleep(2 * w.idle) // in which it must not be detached
	_, err = owner.SendText(channel.ID, "post")
	w.check(err)
	testenv.Eventually(w.t, strict.Marker+"the post", func() bool {
		messages, _, _ := other.Messages(channel.ID, parley.SeqRange{From: 1}) // none after an error
		return slices.ContainsFunc(messages, func(m client.Message) bool { return string(m.Body) == "post" })
	})
}
