package node

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestOneBlockSilencesAStranger(t *testing.T) {
	t.Parallel()
	for _, sharded := range []bool{false, true} {
		t.Run(fmt.Sprint("sharded=", sharded), func(t *testing.T) {
			w := &strangerWorld{iconWorld: newIconWorld(t, 1), reminded: newWebhookReceiver(t, http.StatusOK)}
			configure := func(c *Config) {
				w.configure(c)
				c.Events.RemindAfter, c.Webhooks = time.Millisecond, []Webhook{w.reminded.endpoint("", "conversation.unread")}
			}
			var n server
			if sharded {
				n = startShards(t, 1, 2, func(_ int, c *ReplicaConfig) { configure(&c.Config) }).nodes[0]
			} else {
				n = start(t, t.TempDir(), configure)
			}
			w.server = func() server { return n }
			w.play()
		})
	}
}

// strangerWorld has Eve add Bob and Cat to her groups and channels.
type strangerWorld struct {
	*iconWorld
	reminded      *webhookReceiver
	eve, bob, cat *iconUser
	phone         *iconPhone // Bob's
}

func (w *strangerWorld) do(u *iconUser, q *wire.Request) *wire.ServerMessage {
	w.t.Helper()
	m := u.desktop.persist(q)
	wantCode(w.t, m, parley.OK)
	return m
}

// create returns a conversation in each half of the partitions, which Eve has tried to keep everyone in.
func (w *strangerWorld) create(channel bool) (rooms [][]byte) {
	for len(rooms) < len(halfShards) {
		c := w.do(w.eve, &wire.Request{Create: &wire.Create{Title: "Offers", Channel: channel}}).State.Conversation
		if shardOfConversation(parley.ConversationID(c)) != halfShards[len(rooms)] {
			continue
		}
		stay := []*wire.Override{{Permission: wire.Permission_PERMISSION_LEAVE, Nobody: true}}
		w.do(w.eve, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c, Add: []string{"bob", "cat"}}})
		w.do(w.eve, &wire.Request{Control: &wire.Control{Conversation: c, Permissions: stay}})
		rooms = append(rooms, c)
	}
	return rooms
}

// mention sends a message that mentions Bob, by name or with everyone. With a root it is a thread-only reply.
func (w *strangerWorld) mention(u *iconUser, room []byte, root uint64, everyone bool) uint64 {
	u.numbers[string(room)]++
	q := u.desktop.text(room, u.numbers[string(room)], "look")
	q.Send.Thread, q.Send.ThreadOnly, q.Send.MentionsEveryone = root, root != 0, everyone
	if !everyone {
		q.Send.Mentions = []string{"bob"}
	}
	return w.do(u, q).Sent.Seq
}

// pester leaves two messages and two replies of Eve's in a group, and returns the root of the thread.
func (w *strangerWorld) pester(room []byte) (root uint64) {
	root = w.mention(w.eve, room, 0, false)
	w.mention(w.eve, room, 0, true)
	w.mention(w.eve, room, root, false)
	w.mention(w.eve, room, root, true)
	w.do(w.eve, streamed{room, w.mention(w.eve, room, 0, true)}.delete())
	return root
}

// wantBadge checks Bob's badge, and waits until his icon shows its total.
func (w *strangerWorld) wantBadge(when string, total uint64, mentions, threads uint32) {
	w.t.Helper()
	if b := w.do(w.bob, &wire.Request{Badge: &wire.GetBadge{}}).Badge; b.Total != total || b.Mentions != mentions || b.Threads != threads {
		w.t.Fatalf("%s: the badge is %v, want a total of %d with %d mentions and %d threads", when, b, total, mentions, threads)
	}
	testenv.Eventually(w.t, "the icon "+when, func() bool {
		all := w.phone.inbox.Messages(w.phone.Address)
		return len(all) > 0 && all[len(all)-1].Content.Badge == total
	})
}

func (w *strangerWorld) play() {
	w.eve, w.bob, w.cat = &iconUser{name: "eve"}, &iconUser{name: "bob"}, &iconUser{name: "cat"}
	w.users, w.courier = []*iconUser{w.eve, w.bob}, w.cat
	w.connect()
	w.phone = &iconPhone{PushAddress: w.apns.Device(parley.APNs), inbox: &w.apns.Inbox}
	w.register(w.phone, w.bob)
	earlier, groups, channels := w.create(false), w.create(false), w.create(true)
	roots := []uint64{w.pester(earlier[0]), w.pester(earlier[1])}
	w.wantBadge("before the block", 8, 8, 2)

	w.do(w.bob, &wire.Request{Block: &wire.Block{User: "eve"}})
	w.wantBadge("after the block", 0, 0, 0)
	for i := range groups {
		w.pester(groups[i])
		w.mention(w.eve, channels[i], 0, false)
	}
	w.wantBadge("after more of Eve's messages", 0, 0, 0)
	for i, room := range earlier {
		w.mention(w.cat, room, 0, false)
		reply := w.mention(w.cat, room, roots[i], false)
		w.pester(room)
		s := w.do(w.bob, &wire.Request{State: &wire.GetState{Conversation: room}}).State
		onlyCat := len(s.Threads) == 1 && s.Threads[0].First == reply && s.Threads[0].Unread == 1 && s.Threads[0].Mentions == 1
		if s.Unread != 5 || s.UnreadBlocked != 4 || s.Mentions != 2 || !onlyCat {
			w.t.Errorf("with Cat's message and reply among Eve's, the state is %v", s)
		}
	}
	w.wantBadge("after Cat's messages", 4, 4, 2)
	w.wantNoAlerts(groups, channels)

	w.do(w.bob, &wire.Request{Block: &wire.Block{User: "eve", Off: true}})
	w.wantBadge("after unblocking", 30, 28, 6)
	w.do(w.bob, &wire.Request{Block: &wire.Block{User: "eve"}})
	for _, room := range slices.Concat(earlier, groups, channels) {
		w.do(w.eve, &wire.Request{Control: &wire.Control{Conversation: room, Frozen: new(true)}})
		w.do(w.bob, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: room, Remove: []string{"bob"}}})
		again := &wire.ChangeMembers{Conversation: room, Add: []string{"bob"}}
		wantCode(w.t, w.eve.desktop.persist(&wire.Request{ChangeMembers: again}), parley.Blocked)
	}
}

// wantNoAlerts checks that Bob has had no notification or reminder of some conversations, once Cat has had her reminders.
func (w *strangerWorld) wantNoAlerts(groups, channels [][]byte) {
	reminded := func(room []byte, user string) bool {
		return slices.Contains(w.reminded.reminders(w.t), parley.ConversationID(room).String()+" "+user)
	}
	testenv.Eventually(w.t, "Cat's reminders", func() bool { return reminded(groups[0], "cat") && reminded(groups[1], "cat") })
	for _, room := range slices.Concat(groups, channels) {
		if reminded(room, "bob") {
			w.t.Errorf("Bob was reminded of %x", room)
		}
		for _, m := range w.phone.inbox.Messages(w.phone.Address) {
			if m.Content.Type == push.TypeMessage && m.Content.Conversation == parley.ConversationID(room).String() {
				w.t.Errorf("Bob was notified: %+v", m.Content)
			}
		}
	}
}
