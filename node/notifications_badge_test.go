package node

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// iconWorld acts at random through sockets, and watches what mocks of APNs and FCM receive.
type iconWorld struct {
	t      *testing.T
	random *rand.Rand
	apns   *pushtest.APNs
	fcm    *pushtest.FCM

	server  func() server
	restart func()
	// sharded says that several dispatchers send, so a request can be in flight beside one that is held.
	sharded bool

	users   []*iconUser
	courier *iconUser // writes to every user, and is never muted or blocked
	rooms   [][]byte
	phones  []*iconPhone
	devices int
	steps   []string
}

type iconUser struct {
	name    string
	desktop *device
	inbox   []byte // the conversation with the courier
	numbers map[string]uint32
}

// iconPhone is a push address that changes hands.
type iconPhone struct {
	parley.PushAddress
	inbox   *pushtest.Inbox
	owner   *iconUser // nil while nobody is signed in
	device  string
	from    int // the first request that came after the last change of owner
	changed int // the step of that change
}

func newIconWorld(t *testing.T, seed uint64) *iconWorld {
	w := &iconWorld{t: t, random: rand.New(rand.NewPCG(seed, 0)), apns: pushtest.NewAPNs(t), fcm: pushtest.NewFCM(t)}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("PARLEY_SEED=%d, after:\n%s", seed, strings.Join(w.steps, "\n"))
		}
	})
	return w
}

func (w *iconWorld) configure(c *Config) {
	c.Push.APNs, c.Push.FCM = APNsConfig(w.apns.Options), FCMConfig(w.fcm.Options)
	c.Notify = NotifyConfig{After: 10 * time.Millisecond, Interval: 10 * time.Millisecond}
}

func (w *iconWorld) everyone() []*iconUser { return append(slices.Clone(w.users), w.courier) }

func (w *iconWorld) connect() {
	for _, u := range w.everyone() {
		u.desktop, u.numbers = connect(w.t, w.server(), u.name, wire.Binary), map[string]uint32{}
	}
}

func (w *iconWorld) populate() {
	w.users, w.courier = []*iconUser{{name: "ann"}, {name: "bob"}, {name: "cat"}}, &iconUser{name: "courier"}
	w.connect()
	ann := w.users[0].desktop
	for _, c := range []*wire.Create{
		{Peer: "bob"}, {Peer: "cat"}, {Title: "One", Members: []string{"bob", "cat"}}, {Title: "Two", Members: []string{"bob", "cat"}},
		{Title: "News", Channel: true},
	} {
		w.rooms = append(w.rooms, ann.persist(&wire.Request{Create: c}).GetState().GetConversation())
	}
	follow := &wire.ChangeMembers{Conversation: w.rooms[len(w.rooms)-1], Add: []string{"bob", "cat"}}
	wantCode(w.t, ann.persist(&wire.Request{ChangeMembers: follow}), parley.OK)
	for _, u := range w.users {
		u.inbox = w.courier.desktop.persist(&wire.Request{Create: &wire.Create{Peer: u.name}}).GetState().GetConversation()
	}
	for i := range 2 {
		w.phones = append(w.phones,
			&iconPhone{PushAddress: w.apns.Device(parley.APNs), inbox: &w.apns.Inbox},
			&iconPhone{PushAddress: w.fcm.Device(parley.FCM), inbox: &w.fcm.Inbox})
		w.register(w.phones[2*i], w.users[i])
		w.register(w.phones[2*i+1], w.users[i+1])
	}
}

// onPhone connects the app, and sends one request.
func (w *iconWorld) onPhone(p *iconPhone, q *wire.Request) {
	d := onDevice(w.t, w.server(), tokenOf(w.t, w.server(), fmt.Sprintf(`{"user":%q,"ttl":%d}`, p.owner.name, 9000+100*w.devices)), p.device)
	wantCode(w.t, d.persist(q), parley.OK)
	_ = d.conn.Close() // only so that a shutdown does not wait
}

func (w *iconWorld) register(p *iconPhone, u *iconUser) {
	w.devices++
	p.owner, p.device = u, fmt.Sprintf("%032x", w.devices)
	w.onPhone(p, &wire.Request{SetPush: &wire.SetPush{Provider: wire.PushProvider(p.Provider), Address: p.Address}})
}

func (w *iconWorld) say(u *iconUser, room []byte, mentions ...string) {
	q := u.desktop.text(room, u.numbers[string(room)]+1, fmt.Sprint("step ", len(w.steps)))
	q.Send.Mentions = mentions
	if u.desktop.persist(q).Sent != nil {
		u.numbers[string(room)]++
	}
}

// handOver ends a registration while the provider is refusing a notification, and may begin another.
func (w *iconWorld) handOver(p *iconPhone, to *iconUser, how int) {
	if p.owner == nil {
		w.register(p, to)
		return
	}
	if p.owner == to {
		return
	}
	w.checkOwner(p)
	hold := make(chan struct{})
	defer close(hold)
	p.inbox.Script(p.Address, pushtest.Reply{Status: http.StatusServiceUnavailable, RetryAfter: "0", Hold: hold})
	refused := func() int {
		return len(slices.DeleteFunc(p.inbox.Messages(p.Address), func(m pushtest.Message) bool {
			return m.Status != http.StatusServiceUnavailable
		}))
	}
	before := refused()
	w.say(w.courier, p.owner.inbox)
	testenv.Eventually(w.t, "a refused notification", func() bool { return refused() > before })
	p.from, p.changed = len(p.inbox.Messages(p.Address)), len(w.steps)
	switch how {
	case 0:
		w.onPhone(p, &wire.Request{SetPush: &wire.SetPush{}})
	case 1:
		w.onPhone(p, &wire.Request{WithdrawDevice: &wire.WithdrawDevice{}})
	default:
		w.register(p, to)
		return
	}
	p.owner = nil
}

// step does one thing. The server refuses some, such as a send by a user who has left.
func (w *iconWorld) step() {
	u, other := w.users[w.random.IntN(len(w.users))], w.users[w.random.IntN(len(w.users))]
	room, phone := w.random.IntN(len(w.rooms)), w.random.IntN(len(w.phones))
	c, p, on, back := w.rooms[room], w.phones[phone], w.random.IntN(2) == 0, uint64(w.random.IntN(2))
	do := func(q *wire.Request) { u.desktop.persist(q) }
	last := func(c []byte) uint64 {
		return u.desktop.persist(&wire.Request{State: &wire.GetState{Conversation: c}}).GetState().GetLast()
	}
	mark := func(m *wire.Mark) { do(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{m}}}) }
	prefer := func(x *wire.Prefer) { x.Conversation = c; do(&wire.Request{Prefer: x}) }
	mute := func(d time.Duration) { prefer(&wire.Prefer{MuteUntil: new(time.Now().Add(d).UnixMicro())}) }
	change := func(by *iconUser, x *wire.ChangeMembers) {
		x.Conversation = c
		by.desktop.persist(&wire.Request{ChangeMembers: x})
	}
	actions := []struct {
		name   string
		weight int
		do     func()
	}{
		{"send", 6, func() { w.say(u, c) }},
		{"send as the owner", 4, func() { w.say(w.users[0], c) }},
		{"mention", 1, func() { w.say(u, c, other.name) }},
		{"send and confirm", 3, func() { w.say(other, c); mark(&wire.Mark{Conversation: c, Delivered: last(c)}) }},
		{"read", 5, func() { mark(&wire.Mark{Conversation: c, Read: max(last(c), 1) - back}) }},
		{"read the courier's", 1, func() { mark(&wire.Mark{Conversation: u.inbox, Read: last(u.inbox)}) }},
		{"delete", 3, func() {
			seq := max(last(c), 2) - back
			do(&wire.Request{Delete: &wire.Delete{Conversation: c, Ranges: []*wire.SeqRange{{From: seq, To: seq}}, ForEveryone: true}})
		}},
		{"mute", 1, func() { mute(time.Hour) }},
		{"mute briefly", 2, func() { mute(100 * time.Millisecond) }},
		{"unmute", 1, func() { prefer(&wire.Prefer{MuteUntil: new(int64)}) }},
		{"archive", 2, func() { prefer(&wire.Prefer{Archive: &on}) }},
		{"block", 2, func() { do(&wire.Request{Block: &wire.Block{User: other.name, Off: on}}) }},
		{"leave", 1, func() { change(w.users[1+back], &wire.ChangeMembers{Remove: []string{w.users[1+back].name}}) }},
		{"remove", 1, func() { change(w.users[0], &wire.ChangeMembers{Remove: []string{w.users[1+back].name}}) }},
		{"add", 3, func() { change(w.users[0], &wire.ChangeMembers{Add: []string{"bob", "cat"}}) }},
		{"change a role", 1, func() {
			role := []wire.Role{wire.Role_ROLE_MEMBER, wire.Role_ROLE_ADMIN}[truth(on)]
			w.users[0].desktop.persist(&wire.Request{SetRole: &wire.SetRole{Conversation: c, User: w.users[1+back].name, Role: role}})
		}},
		{"throttle", 1, func() { p.inbox.Script(p.Address, pushtest.Reply{Status: http.StatusTooManyRequests, RetryAfter: "0"}) }},
		{"hand over", 1, func() { w.handOver(p, u, w.random.IntN(3)) }},
		{"restart", 1, w.restart},
	}
	total := 0
	for _, a := range actions {
		total += a.weight
	}
	n := w.random.IntN(total)
	for _, a := range actions {
		n -= a.weight
		if n < 0 {
			w.steps = append(w.steps, fmt.Sprintf("%s: %s, %s, room %d, phone %d, %v, %d",
				a.name, u.name, other.name, room, phone, on, back))
			a.do()
			return
		}
	}
}

// checkOwner fails if a former owner's notification came after their registration had ended.
func (w *iconWorld) checkOwner(p *iconPhone) {
	all := p.inbox.Messages(p.Address)
	for _, m := range all[p.from:] {
		c, sentAt := m.Content, 0
		if p.owner != nil && c.User == p.owner.name {
			continue
		}
		if _, step, ok := strings.Cut(c.Body, "step "); ok {
			sentAt, _ = strconv.Atoi(step)
		}
		retry := c.Type == push.TypeMessage && slices.ContainsFunc(all[:p.from], func(o pushtest.Message) bool {
			return o.Status == http.StatusServiceUnavailable && o.Content.Conversation == c.Conversation && o.Content.Seq == c.Seq
		})
		if !w.sharded || retry || sentAt > p.changed {
			w.t.Fatalf("a phone got %+v after that registration had ended in step %d", c, p.changed)
		}
	}
}

// wrongIcon describes a phone whose last accepted badge is not its owner's, if there is one.
func (w *iconWorld) wrongIcon() string {
	for i, p := range w.phones {
		if w.checkOwner(p); p.owner == nil {
			continue
		}
		var icon uint64
		for _, m := range p.inbox.Messages(p.Address)[p.from:] {
			if m.Status == http.StatusOK && m.Content.User == p.owner.name && !m.Content.BadgePartial {
				icon = m.Content.Badge
			}
		}
		badge := p.owner.desktop.persist(&wire.Request{Badge: &wire.GetBadge{}}).GetBadge().GetUnread()
		if icon != badge {
			return fmt.Sprintf("phone %d shows %d, and %s's badge is %d", i, icon, p.owner.name, badge)
		}
	}
	return ""
}

// settle waits until all icons are right, and have stayed so for a while.
func (w *iconWorld) settle(quiet time.Duration) {
	w.steps = append(w.steps, "settle")
	for _, u := range w.everyone() { // the server closes a socket that stays silent
		u.desktop.persist(&wire.Request{Badge: &wire.GetBadge{}})
	}
	deadline := time.Now().Add(late)
	for right := time.Now(); time.Since(right) < quiet; time.Sleep(quiet / 4) {
		if wrong := w.wrongIcon(); wrong != "" {
			right = time.Now().Add(quiet)
			if time.Now().After(deadline) {
				w.t.Fatal(wrong)
			}
		}
	}
}

func (w *iconWorld) run(rounds int) {
	w.populate()
	for range rounds {
		for range 1 + w.random.IntN(8) {
			w.step()
		}
		w.settle(60 * time.Millisecond)
	}
	w.steps = append(w.steps, "hand over")
	w.handOver(w.phones[1], w.users[0], 2)
	w.settle(1500 * time.Millisecond) // the first retry is due after a second
}

func iconSeeds(t *testing.T, count uint64, run func(*iconWorld)) {
	first, last := testenv.Seeds(t, count)
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { run(newIconWorld(t, seed)) })
	}
}

// Once all is quiet, the last badge sent to each address is its user's, and nothing has reached an
// address after its registration ended.
func TestIconsFollowTheBadge(t *testing.T) {
	t.Parallel()
	iconSeeds(t, testenv.Depth[uint64](1, 1, 20), func(w *iconWorld) {
		dir := w.t.TempDir()
		n := start(w.t, dir, w.configure)
		w.server = func() server { return n }
		w.restart = func() {
			for _, u := range w.everyone() {
				_ = u.desktop.conn.Close() // or the shutdown waits for them
			}
			if err := n.Close(); err != nil {
				w.t.Fatal(err)
			}
			n = start(w.t, dir, w.configure)
			w.connect()
		}
		w.run(testenv.Depth(10, 25, 40))
	})
}

// The same with two shards, whose leaders are killed.
func TestIconsFollowTheBadgeAcrossShards(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	iconSeeds(t, testenv.Depth[uint64](1, 1, 3), func(w *iconWorld) {
		cluster := startShards(w.t, 3, 2, func(_ int, c *ReplicaConfig) { w.configure(&c.Config) })
		w.server, w.sharded = func() server { return cluster.nodes[0] }, true
		w.restart = func() {
			victim := 1 + w.random.IntN(2)
			cluster.transferShard(shard.ID(4*w.random.IntN(2)), victim)
			cluster.kill(victim)
			cluster.start(victim)
			cluster.awaitShards(2)
		}
		w.run(30)
	})
}
