package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/kafkatest"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/redistest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// halfShards are the shards that a split in the middle leaves.
var halfShards = []shard.ID{0, 4}

// usersOfHalves returns a user whose home is in each half.
func usersOfHalves() []string {
	users := make([]string, 2)
	for n := 0; slices.Contains(users, ""); n++ {
		users[shardOfUser(fmt.Sprint("user", n))/4] = fmt.Sprint("user", n)
	}
	return users
}

// say sends a message, with retries.
func (w *registryWorld) say(r *registryRoom, text string) {
	w.t.Helper()
	r.sent++
	wantCode(w.t, w.sender.persist(w.sender.text(r.id[:], r.sent, text)), parley.OK)
}

func TestKafkaAcrossShards(t *testing.T) {
	testenv.LongOnly(t)
	broker, err := kafkatest.Start(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = broker.Close() })
	w := &registryWorld{trio: startShards(t, 3, 1, func(_ int, c *ReplicaConfig) {
		useKafka(c, broker)
	})}
	web, users := pushtest.NewWeb(t), usersOfHalves()
	addresses := []string{w.subscribe(2, users[0], web), w.subscribe(2, users[1], web)}
	w.sender = connect(t, w.nodes[2], "sender", wire.Binary)
	rooms, sent := []*registryRoom{w.room(0, users), w.room(4, users)}, map[string][]string{}
	say := func(r *registryRoom) (notice string) {
		text := fmt.Sprint(r.id, " ", r.sent)
		w.say(r, text)
		notice = "sender: " + text
		sent[r.id.String()] = append(sent[r.id.String()], notice)
		return notice
	}
	send := func() {
		for i := range 20 {
			say(rooms[i%2])
		}
	}
	notify := func() {
		for _, r := range rooms {
			notice := say(r)
			awaitNotice(web, addresses[0], notice)
			awaitNotice(web, addresses[1], notice)
		}
	}
	send()
	notify()

	// Both halves inherit events that wait for the broker.
	w.check(broker.Kill())
	send()
	w.split(4)
	send()
	w.check(broker.Restart())
	w.awaitShards(2)
	notify()

	for _, id := range halfShards {
		w.transferShard(id, 1)
	}
	send()
	w.kill(1)
	send()
	notify()

	published := map[string][]string{}
	testenv.Await(t, func() error {
		records, err := broker.Read("chat")
		w.check(err)
		clear(published)
		seen := map[string]bool{}
		for _, r := range records {
			var event struct {
				ID   string
				Data struct {
					Text  string
					Actor struct{ User string }
				}
			}
			if w.check(json.Unmarshal([]byte(r.Value), &event)); !seen[event.ID] {
				seen[event.ID], published[r.Key] = true, append(published[r.Key], event.Data.Actor.User+": "+event.Data.Text)
			}
		}
		if !maps.EqualFunc(published, sent, slices.Equal) {
			return fmt.Errorf("without repeated IDs, the topic has %q, want %q", published, sent)
		}
		return nil
	})

	// One leader reads the feedback topic, so one of these addresses is in another shard.
	for i, id := range halfShards {
		registered := func() bool {
			_, l := w.shardLeader(id)
			ids, err := chat.DirectoryOf(l.service).Find(t.Context(), parley.DefaultTenant, users[i])
			return err != nil || len(l.consumers.push.Of(ids[0])) > 0
		}
		if !registered() {
			t.Fatalf("shard %d does not have the push address of %s", id, users[i])
		}
		web.Script(addresses[i], pushtest.Reply{Status: http.StatusGone})
		say(rooms[0])
		testenv.Eventually(t, "the address to be dropped", func() bool { return !registered() })
	}
}

func TestHookAcrossShards(t *testing.T) {
	testenv.LongOnly(t)
	m := &moderator{t: t}
	endpoint := httptest.NewServer(m)
	t.Cleanup(endpoint.Close)
	w := &registryWorld{trio: startShards(t, 3, 2, func(_ int, c *ReplicaConfig) {
		c.Hook = HookConfig{URL: endpoint.URL, Secret: hookSecret, Timeout: HookTimeoutMax}
	})}
	users := usersOfHalves()
	devices := []*device{connect(t, w.nodes[0], users[0], wire.Binary), connect(t, w.nodes[0], users[1], wire.Binary)}
	w.sender = connect(t, w.nodes[0], "sender", wire.Binary)
	want := map[string]string{} // the conversation, actor and mentions of each text
	for _, id := range halfShards {
		room := w.room(id, users).id
		leader, _ := w.shardLeader(id)
		w.transferShard(id, (leader+1)%3) // the new leader has cached no names
		var allowed []string
		for i, d := range devices {
			send := func(verdict string, code parley.Code) (text string) {
				text = fmt.Sprint(verdict, " from ", users[i], " in ", id)
				q := d.text(room[:], 1, text)
				q.Send.Mentions, want[text] = []string{users[1-i]}, fmt.Sprint(room, []string{users[i], users[1-i]})
				wantCode(t, d.persist(q), code)
				return text
			}
			send("bad", parley.Rejected)
			allowed = append(allowed, send("good", parley.OK))
		}
		if got := storedTexts(devices[0], room[:]); len(got) < 2 || !slices.Equal(got[2:], allowed) { // after the creation and the members
			t.Errorf("the history in shard %d is %q, want %q", id, got, allowed)
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	got := map[string]string{} // a retry repeats a call
	for _, c := range m.calls {
		mentions, _ := c.Data["mentions"].([]any)
		var names []any
		for _, v := range append([]any{c.Data["actor"]}, mentions...) {
			user, _ := v.(map[string]any)
			names = append(names, user["user"])
		}
		got[fmt.Sprint(c.Data["text"])] = fmt.Sprintf("%v %v", c.Data["conversation"], names)
	}
	if !maps.Equal(got, want) {
		t.Errorf("the endpoint saw %q, want %q", got, want)
	}
}

func TestRegistryAcrossSplits(t *testing.T) {
	testenv.LongOnly(t)
	redis, err := redistest.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = redis.Close() }) // it only removes a directory
	w := &registryWorld{idle: 300 * time.Millisecond}
	w.trio = startShards(t, 1, 1, func(_ int, c *ReplicaConfig) { c.Presence.Addresses, c.registryIdle = redis.Addresses(), w.idle })
	g, users := w.gateway(redis.Addresses()), usersOfHalves()
	w.sender = connect(t, w.nodes[0], "sender", wire.Binary)
	first, second, raw := w.open(g, users[0]), w.open(g, users[1]), connect(t, g, "raw", wire.Binary) // raw never syncs
	users = append(users, "raw")
	var rooms []*registryRoom
	for id := shard.ID(0); id < 8; id += 2 {
		rooms = append(rooms, w.room(id, users, first, second))
	}
	testenv.Eventually(t, strict.Marker+"the messages before a split", w.send(rooms...))

	for i, at := range []parley.PartitionID{4, 2, 6} {
		w.split(at)
		for _, r := range rooms {
			w.say(r, "at once")
		}
		w.awaitShards(i + 2)
		testenv.Eventually(t, fmt.Sprint("the messages after the split at ", at), w.send(rooms...))
	}

	// Three of the four leaders can find a detached session only in Redis.
	w.awaitDetached(users...)
	testenv.Eventually(t, strict.Marker+"the messages to detached sessions", w.send(rooms...))
	for _, r := range rooms {
		raw.await("a push", func(m *wire.ServerMessage) bool {
			return bytes.Equal(m.GetMessage().GetConversation(), r.id[:]) && m.Message.Seq == uint64(r.sent)+2
		})
	}
}
